/** The simulated world of one plan: time, network, controllers, clients and checkers. */

import { promiseHooks } from 'node:v8';
import type { ModelMeta, ModelStore } from '../../../node/model/index.js';
import { initialConfiguration, type NodeId, type Term } from '../../../node/raft/index.js';
import { type Random, seededRandom } from '../../support/random.js';
import { Checker, type Violation } from './checker.js';
import { Client } from './client.js';
import { memberDescription, SimulatedController } from './controller.js';
import { type Coverage, count } from './coverage.js';
import { initialiseDisk, type LogBefore, SnapshotRegistry } from './disk.js';
import { EventQueue } from './event-queue.js';
import { beginFirstLog, beginRecoveredLog, type Log } from './logs.js';
import { clusterId, clusterName } from './names.js';
import { Network, placesMax } from './network.js';
import type { Plan } from './plan.js';
import { Uploader } from './uploader.js';

export const timeline = { id: 'simulated-timeline', epoch: 1 };

/** A schedule that exceeds this many events is considered stuck in a loop. */
const eventsMax = 300_000;

/** The maximum number of client operations that begin after the last fault. */
const lastOperations = 6;

/**
 * Set when a promise is created or settled. Its callbacks must then run before the next event, as in a real process.
 */
let promiseTouched = false;
const touch = (): void => {
  promiseTouched = true;
};
promiseHooks.createHook({ init: touch, settled: touch });

interface OpenPromise {
  readonly controller: SimulatedController;
  readonly incarnation: number;
  readonly since: number;
}

export interface WorldOptions {
  /** Called with each line of the trace. */
  readonly onTrace?: (line: string) => void;
}

export class World {
  readonly plan: Plan;
  readonly queue = new EventQueue();
  readonly coverage: Coverage = {};
  readonly random: Random;
  readonly network: Network;
  /** The cluster's logs, oldest first; a recovery begins another one. */
  readonly logs: Log[] = [];
  readonly snapshots = new SnapshotRegistry();
  readonly controllers: SimulatedController[] = [];
  /** The newest directory of each id. */
  readonly byId = new Map<NodeId, SimulatedController>();
  readonly clients: Client[] = [];
  /** The priorities of all controllers, including those added later. */
  readonly priorities = new Map<NodeId, number>();
  readonly trace: ((line: () => string) => void) | undefined;
  /** Whether faults may still happen. */
  isFaulty = true;
  onElected: (() => void) | undefined;
  onRestored: ((timelineId: string) => void) | undefined;
  /**
   * Called when `model` is the first to apply an entry that writes an operation's record. `term` is the entry's term.
   */
  onOperation: ((model: ModelStore, term: Term) => void) | undefined;
  onRecovered: ((by: SimulatedController) => void) | undefined;
  violation: Violation | undefined;
  /** Whether controllers publish their status. Only schedules with recoveries or operations need it. */
  readonly hasStatuses: boolean;
  readonly hasOperations: boolean;
  /** Whether an operation is still running after the last fault. */
  isOperating = false;
  onFetch: ((fetcher: SimulatedController) => void) | undefined;
  /** The controller whose event is running. */
  active: SimulatedController | undefined;
  readonly #soon: (() => void)[] = [];
  readonly #open = new Set<OpenPromise>();
  #operationsLeft: number;
  #value = 0;
  #timelines = 0;
  events = 0;

  constructor(plan: Plan, options: WorldOptions = {}) {
    this.plan = plan;
    this.random = seededRandom(plan.seed + 0x5eed);
    this.network = new Network(this.queue, this.random.fork(), plan.network, this.coverage);
    this.hasStatuses = plan.actions.some(({ type }) => type === 'recover' || type === 'operation');
    this.hasOperations = plan.actions.some(({ type }) => type === 'operation');
    this.#operationsLeft = plan.operationsMax;
    const { onTrace } = options;
    this.trace =
      onTrace === undefined ? undefined : (line) => onTrace(`${this.queue.now.toFixed(2).padStart(9)}  ${line()}`);
    this.#begin();
  }

  #begin(): void {
    const { voters, learners, clients } = this.plan;
    for (let made = 0; made < voters + learners; made += 1) this.addController();
    const ids = this.controllers.map((each) => each.id);
    const configuration = { ...initialConfiguration(ids.slice(0, voters)), learners: ids.slice(voters) };
    this.logs.push(beginFirstLog(this.#newChecker(timeline.epoch), timeline, configuration));
    for (const controller of this.controllers) {
      initialiseDisk(controller.disk, {
        identity: { clusterName, clusterId, nodeId: controller.id },
        timeline,
        snapshot: { index: 1, term: 1, configuration },
        hardState: { term: 1, vote: '', commit: 1 },
        members: ids.map(memberDescription),
      });
      controller.start();
    }
    for (let made = 1; made <= clients; made += 1) {
      const client = new Client(this, `c${made}`, this.random.fork());
      this.clients.push(client);
      client.begin();
    }
    if (this.plan.uploads) new Uploader(this, seededRandom(this.plan.seed + 0xb10c));
  }

  get traces(): boolean {
    return this.trace !== undefined;
  }

  #newChecker(epoch: number): Checker {
    const { coverage } = this;
    const { electionTimeoutTicks } = this.plan.timing;
    const surroundings = {
      coverage,
      electionTimeoutTicks,
      violate: (check: string, text: string) => this.violate(check, text),
      elected: () => this.onElected?.(),
      restored: (timelineId: string) => this.onRestored?.(timelineId),
      operationPut: (model: ModelStore, term: Term) => this.onOperation?.(model, term),
    };
    return new Checker(surroundings, epoch);
  }

  /** The current log, which is the newest one. */
  get log(): Log {
    return this.logs.at(-1) as Log;
  }

  get checker(): Checker {
    return this.log.checker;
  }

  /** Called when a survivor has committed a recovery. Begins the new log. */
  recovered(by: SimulatedController, meta: ModelMeta, model: ModelStore, before: LogBefore): void {
    const parent = this.logs.find(({ timeline: { id } }) => id === before.meta.logTimeline.id) ?? this.log;
    this.logs.push(
      beginRecoveredLog(this, {
        by,
        meta,
        model,
        before,
        parent,
        checker: this.#newChecker(meta.position.timeline.epoch),
      }),
    );
    this.cover('recovery: a survivor has gone on alone');
    this.onRecovered?.(by);
  }

  /** Adds a blank controller, by default with a new id. Returns undefined if there are too many controllers. */
  addController(id = `n${this.controllers.length + 1}`, generation = 0): SimulatedController | undefined {
    const place = this.controllers.length;
    if (place >= placesMax) return undefined;
    const controller = new SimulatedController(
      this,
      { id, generation },
      place,
      Math.floor(this.random.next() * 2 ** 32),
    );
    this.controllers.push(controller);
    this.byId.set(controller.id, controller);
    const { priorities } = this.plan;
    if (priorities.length > 0) this.priorities.set(controller.id, priorities[place % priorities.length] ?? 0);
    return controller;
  }

  /** All machines that use this id: NATS delivers a message for it to each of them. */
  allWithId(id: NodeId): readonly SimulatedController[] {
    return this.controllers.filter((each) => each.id === id);
  }

  /**
   * Returns the leader. If several members believe that they lead, prefers the newest log, and then the latest term.
   */
  leader(): SimulatedController | undefined {
    let found: SimulatedController | undefined;
    for (const each of this.controllers) {
      if (each.role !== 'leader') continue;
      const newer = found === undefined ? 1 : each.log.timeline.epoch - found.log.timeline.epoch;
      if (newer > 0 || (newer === 0 && each.term > (found?.term ?? 0))) found = each;
    }
    return found;
  }

  cover(what: string): void {
    count(this.coverage, what);
    this.trace?.(() => `   ${this.active?.id ?? ''} (${what})`);
  }

  violate(check: string, text: string): void {
    this.violation ??= { check, text, atMs: this.queue.now };
  }

  soon(call: () => void): void {
    this.#soon.push(call);
  }

  restartLater(controller: SimulatedController, delayMs: number): void {
    this.queue.schedule(delayMs, () => controller.start());
  }

  takeOperation(): boolean {
    if (this.#operationsLeft <= 0) return false;
    this.#operationsLeft -= 1;
    return true;
  }

  /** Limits the remaining client operations to `lastOperations`. */
  finishOperations(): void {
    this.#operationsLeft = Math.min(this.#operationsLeft, lastOperations);
  }

  /** All keys that clients write. */
  get keys(): readonly string[] {
    return [...Array.from({ length: this.plan.keys }, (_, at) => `k${at + 1}`), 'final'];
  }

  *requestIds(): Generator<string> {
    for (const each of this.clients) yield* each.requestIds();
  }

  /** An id for a timeline that a recovery begins. */
  newTimelineId(): string {
    this.#timelines += 1;
    return `recovered-${this.#timelines}`;
  }

  nextValue(): number {
    this.#value += 1;
    return this.#value;
  }

  /**
   * Tracks a request, which the member must answer exactly once unless its incarnation ends. `ask` sends the request,
   * and calls `kept` when it is answered.
   */
  promise(controller: SimulatedController, ask: (kept: () => void) => void): void {
    const open: OpenPromise = { controller, incarnation: controller.incarnation?.number ?? 0, since: this.queue.now };
    let isKept = false;
    this.#open.add(open);
    ask(() => {
      if (isKept) this.violate('answered twice', `${controller.id} answered one request twice`);
      isKept = true;
      this.#open.delete(open);
    });
  }

  /** Finds a living member that has not answered a request from before `since`. */
  unanswered(since: number): SimulatedController | undefined {
    for (const open of this.#open)
      if (open.since < since && open.controller.incarnation?.number === open.incarnation) return open.controller;
    return undefined;
  }

  /** Runs events until the time `until`, or until a check fails. */
  async run(until: number): Promise<void> {
    while (this.queue.nextAt <= until && this.violation === undefined) {
      this.active = undefined;
      const run = this.queue.take();
      if (run === undefined) continue;
      this.events += 1;
      if (this.events > eventsMax) this.violate('no end', `${eventsMax} events, and still no end`);
      promiseTouched = false;
      run();
      this.#settleSoon();
      while (promiseTouched) {
        await microtasksDone();
        promiseTouched = false;
        this.#settleSoon();
        for (const each of this.controllers) this.#observe(each);
      }
    }
    if (until < Number.POSITIVE_INFINITY && this.violation === undefined)
      this.queue.now = Math.max(this.queue.now, until);
  }

  #settleSoon(): void {
    if (this.active !== undefined) this.#observe(this.active);
    for (let at = 0; at < this.#soon.length; at += 1) {
      this.active = undefined;
      this.#soon[at]?.();
      if (this.active !== undefined) this.#observe(this.active);
    }
    this.#soon.length = 0;
  }

  #observe(controller: SimulatedController): void {
    if (controller.incarnation !== undefined) controller.log.checker.observe(controller.incarnation.watched);
  }
}

/** Resolves when all microtasks have run, including chained ones, because only then does the event loop continue. */
function microtasksDone(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
