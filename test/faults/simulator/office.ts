/**
 * The parts of a controller that a recovery needs besides the member: it publishes its status, hears the others, knows which
 * log counts, and recovers on request. They are the production code of `node/server`; the office connects them to the
 * simulation.
 */

import type { Timeline } from '../../../messaging/position.js';
import type { NodeState, NodeStatus } from '../../../messaging/schemas/status.js';
import { subjectsOf } from '../../../messaging/subjects.js';
import type { Clock } from '../../../node/member/clock.js';
import type { Transport } from '../../../node/member/transport/index.js';
import type { OtherLog } from '../../../node/member/transport/other-log.js';
import type { NodeId } from '../../../node/raft/index.js';
import { Alarms } from '../../../node/server/publish/alarms.js';
import { Holdings } from '../../../node/server/publish/log-extent.js';
import { buildStatus } from '../../../node/server/publish/status.js';
import { Recovery } from '../../../node/server/start/recovery.js';
import { StatusBoard } from '../../../node/server/watch/status-board.js';
import { TimelineWatch } from '../../../node/server/watch/timelines.js';
import type { SimulatedController } from './controller.js';
import type { SimulatedStorage } from './disk.js';
import { clusterName } from './names.js';
import type { World } from './world.js';

/** In production once a second; a simulated second holds more. */
const publishEveryMs = 100;
const changeDelayMs = 5;
/** So long are the others listened to before one is judged to be a survivor. */
const listenMs = 40;

export const silentLog = { info: ignore, warn: ignore, error: ignore };
function ignore(): void {}

export interface OfficeSurroundings {
  readonly storage: SimulatedStorage;
  readonly transport: Transport;
  readonly clock: Clock;
}

export class Office {
  readonly #controller: SimulatedController;
  readonly #surroundings: OfficeSurroundings;
  readonly #watch: TimelineWatch;
  readonly #recovery: Recovery;
  readonly #startedAt: number;
  readonly alarms: Alarms;
  readonly board: StatusBoard;
  readonly #holdings: Holdings;
  #sequence = 0;
  #changePending = false;

  constructor(world: World, controller: SimulatedController, surroundings: OfficeSurroundings) {
    const { storage, transport, clock } = surroundings;
    this.#controller = controller;
    this.#surroundings = surroundings;
    this.#startedAt = clock.now();
    this.alarms = new Alarms(clock, () => this.changed());
    const nodeId = controller.id;
    // The simulation feeds the board, which never subscribes.
    this.board = new StatusBoard({
      clock,
      nodeId,
      subjects: subjectsOf(clusterName),
      onMismatch: () => undefined,
      onTwin: () => undefined,
      connection: undefined as never,
    });
    this.#holdings = new Holdings({ storage, clock, board: this.board });
    const events = { cluster: (eventType: string) => world.cover(`event: ${eventType}`) };
    this.#watch = new TimelineWatch({
      clock,
      nodeId,
      events,
      alarms: this.alarms,
      clusterId: () => storage.raft.identity()?.clusterId ?? null,
      logTimeline: () => controller.logTimeline,
      timeline: () => storage.model.meta()?.position.timeline ?? null,
      isLeader: () => controller.role === 'leader',
      onLeftBehind: (by, timeline) => controller.leaveBehind(by, timeline),
      isLeftBehind: () => controller.isLeftBehind,
      configuration: () => storage.model.meta()?.configuration,
      tell: (to, toGeneration) =>
        transport.send({
          type: 'removed',
          from: nodeId,
          to,
          term: 0,
          index: 0,
          generation: controller.generation,
          toGeneration,
        }),
    });
    this.#recovery = new Recovery({
      nodeId,
      clock,
      storage,
      transport,
      events,
      cluster: clusterName,
      log: silentLog,
      collect: () => controller.collect(listenMs),
      status: () => this.status(),
      pause: () => {
        controller.endMember('recovering');
        this.#publish();
      },
      fatal: (error) => controller.fatal(error),
      newId: () => world.newTimelineId(),
      resume: (outcome) => {
        controller.beginMember(outcome === 'recovered');
        this.#publish();
      },
    });
  }

  start(): void {
    this.#publish();
    this.#surroundings.clock.every(publishEveryMs, () => this.#publish());
  }

  /** Others are told soon. */
  changed(): void {
    if (this.#changePending) return;
    this.#changePending = true;
    this.#surroundings.clock.after(changeDelayMs, () => {
      this.#changePending = false;
      this.#publish();
    });
  }

  #publish(): void {
    this.#sequence += 1;
    const status = this.status();
    this.board.note(status);
    this.#controller.publish(status);
  }

  hear(status: NodeStatus): void {
    if (status.node !== this.#controller.id) this.board.note(status);
    this.#watch.heard(status);
  }

  otherLog(from: NodeId, theirs: Timeline, relation: OtherLog): void {
    this.#watch.otherLog(from, theirs, relation);
  }

  /** Another survivor asks to be the one that goes on. */
  promise(by: NodeId): void {
    this.#recovery.promise(by);
  }

  /** As an operator asks for it. */
  async recover(leaveBehind: readonly NodeId[]): Promise<void> {
    await this.#recovery.begin({ leaveBehind });
  }

  status(): NodeStatus {
    const { storage, clock } = this.#surroundings;
    const { id, member, logTimeline } = this.#controller;
    const state = this.#state();
    return buildStatus(
      {
        config: {
          cluster: clusterName,
          nodeId: id,
          name: id,
          dataDirectory: '',
          nats: { servers: [] },
          advertise: [],
          bootstrap: false,
          restoreFrom: null,
          logLevel: 'error',
        },
        version: 'simulated',
        clock,
        storage,
        startedAt: this.#startedAt,
        state,
        publishedIndex: 0,
        replica: state === 'member' ? member : undefined,
        log: state === 'member' ? member?.status() : undefined,
        holdings: this.#holdings,
        routers: { online: 0, known: 0 },
        counters: {},
        alarms: this.alarms.list(),
        ignoredSettings: [],
        operation: null,
        logTimeline,
        backup: null,
        tickMs: 10,
        httpAddress: null,
      },
      this.#sequence,
    );
  }

  #state(): NodeState {
    const { standing, knowsRemoved, disk } = this.#controller;
    if (standing === 'recovering') return 'starting';
    if (knowsRemoved || disk.removed !== null) return 'removed';
    return disk.model.meta() === undefined ? 'blank' : 'member';
  }
}
