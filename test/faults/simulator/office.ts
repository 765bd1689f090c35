/**
 * The parts of a controller that a recovery needs besides the member. They publish the status, receive the statuses of
 * other controllers, track which log is current, and recover on request. They are the production code of `node/server`,
 * and `Office` connects them to the simulation.
 */

import type { Timeline } from '../../../messaging/wire/position.js';
import type { NodeState, NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../../node/member/clock.js';
import type { Transport } from '../../../node/member/transport/index.js';
import type { OtherLog } from '../../../node/member/transport/other-log.js';
import type { NodeId } from '../../../node/raft/index.js';
import { Recovery } from '../../../node/server/cluster/start/recovery.js';
import { LogExtents } from '../../../node/server/cluster/watch/log-extent.js';
import { StatusBoard } from '../../../node/server/cluster/watch/status-board.js';
import { TimelineWatch } from '../../../node/server/cluster/watch/timelines.js';
import type { Context } from '../../../node/server/context/index.js';
import { Alarms } from '../../../node/server/publish/alarms.js';
import { buildStatus } from '../../../node/server/publish/status.js';
import { fakeContext, type Given } from '../../support/context.js';
import type { SimulatedController } from './controller.js';
import type { SimulatedStorage } from './disk.js';
import { clusterName } from './names.js';
import type { World } from './world.js';

/** Production publishes once a second, but simulated timeouts are much shorter. */
const publishEveryMs = 100;
const changeDelayMs = 5;
/** How long a recovery collects the statuses of other controllers to find the survivors. */
const listenMs = 40;

export interface OfficeSurroundings {
  readonly storage: SimulatedStorage;
  readonly transport: Transport;
  readonly clock: Clock;
}

function stateOf(controller: SimulatedController, storage: SimulatedStorage): Given<Context['state']> {
  return {
    clusterId: () => storage.raft.identity()?.clusterId ?? null,
    logTimeline: () => controller.logTimeline,
    timeline: () => storage.model.meta()?.position.timeline ?? null,
    generation: () => controller.generation,
    get isLeading() {
      return controller.role === 'leader';
    },
    get isLeftBehind() {
      return controller.isLeftBehind;
    },
  };
}

export class Office {
  readonly #controller: SimulatedController;
  readonly #surroundings: OfficeSurroundings;
  readonly #watch: TimelineWatch;
  readonly #recovery: Recovery;
  readonly #startedAt: number;
  readonly context: Context;
  readonly alarms: Alarms;
  readonly board: StatusBoard;
  readonly #logExtents: LogExtents;
  #sequence = 0;
  #changePending = false;

  constructor(world: World, controller: SimulatedController, surroundings: OfficeSurroundings) {
    const { storage, transport, clock } = surroundings;
    this.#controller = controller;
    this.#surroundings = surroundings;
    this.#startedAt = clock.now();
    const events = { alarm: () => undefined, cluster: (eventType: string) => world.cover(`event: ${eventType}`) };
    this.alarms = new Alarms(clock, () => this.changed(), { log: fakeContext().log, events });
    const context = fakeContext({
      cluster: clusterName,
      nodeId: controller.id,
      tickMs: world.plan.timing.tickMs,
      clock,
      storage,
      transport,
      alarms: this.alarms,
      events,
      connection: { publish: () => undefined },
      client: { collectStatus: async () => [...(await controller.collect(listenMs))] },
      onFatal: (error) => controller.fatal(error),
      state: stateOf(controller, storage),
    });
    this.context = context;
    context.signals
      .on('leftBehind', (by, timeline) => controller.leaveBehind(by, timeline))
      .on('statusChanged', () => this.changed());
    // The simulation passes statuses to the board directly, so the board never subscribes.
    this.board = new StatusBoard(context, { senders: { mismatch: () => undefined } });
    this.#logExtents = new LogExtents(context, { board: this.board });
    this.#watch = new TimelineWatch(context);
    this.#recovery = new Recovery(context, {
      report: this,
      pause: () => {
        controller.endMember('recovering');
        this.#publish();
      },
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

  /** Publishes the status after a short delay. */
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

  /** Handles the claim of another survivor that wants to be the one to recover. */
  promise(by: NodeId): void {
    this.#recovery.promise(by);
  }

  /** Starts a recovery, as an operator's request does. */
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
        logExtents: this.#logExtents,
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
