/**
 * Directed delivery: a router that holds only its own part of the model is sent only the changes of that part. The work
 * for a change depends on the routers that it concerns. Nothing is stored, and a controller that has never heard of a
 * directed router does no work at all.
 *
 * `tracker.ts` follows the journal, `effects.ts` works out what each change does to the parts in the `ModelGraph`,
 * `part-log.ts` remembers that, and `sender.ts` sends it.
 */
import { QuorateError, toQuorateError } from '../../../../../messaging/wire/errors.js';
import { comparable, isSamePosition, type Position } from '../../../../../messaging/wire/position.js';
import { protocolVersion } from '../../../../../messaging/wire/protocol.js';
import type { Broadcast, PartReply } from '../../../../../messaging/wire/schemas/directed.js';
import type { Heartbeat } from '../../../../../messaging/wire/schemas/router.js';
import type { TransitionRecord } from '../../../../model/store.js';
import type { Paced } from '../../../limits/answers.js';
import type { RouterServiceOptions } from '../contract.js';
import { serviceLimits as limits } from '../limits.js';
import type { Presence } from '../presence/presence.js';
import type { ReadGraph } from '../sync/model-copy.js';
import { checkReachable } from '../sync/shared-changes.js';
import { fitsMessage, StepEncoder } from './encoder.js';
import type { ChangeSet, PartLog } from './part-log.js';
import { PartSender } from './sender.js';
import { TestPacer } from './test-pacer.js';
import { PartTracker } from './tracker.js';

export interface DirectedOptions
  extends Pick<RouterServiceOptions, 'connection' | 'subjects' | 'nodeId' | 'model' | 'isLeader' | 'log'> {
  readonly presence: Pick<Presence, 'recipient' | 'directed'>;
  readonly now: () => number;
}

export class DirectedDelivery {
  readonly #options: DirectedOptions;
  readonly #encoder = new StepEncoder();
  readonly #sender: PartSender;
  readonly #tracker: PartTracker;
  #isUsed = false;
  /** Whether this controller has sent every change since it last reminded all routers. */
  #isSending = false;
  readonly #tests = new TestPacer();
  #transition: { readonly log: PartLog; readonly record: TransitionRecord | undefined } | undefined;

  constructor(options: DirectedOptions) {
    this.#options = options;
    this.#sender = new PartSender({ ...options, encoder: this.#encoder });
    this.#tracker = new PartTracker({
      model: options.model,
      onChange: (tracked, steps, disabled) => this.#sender.add(tracked, steps, disabled),
      onBuilt: () => this.#remindAll(),
      afterSlice: (tracked) => this.#sender.flush(tracked),
      onError: (error) =>
        options.log('router-unanswered', 'changes could not be sent to routers', {
          error: toQuorateError(error).message,
        }),
    });
  }

  /** Call this when a directed router has connected, or is heard again. Changes may not have been sent to it. */
  arrived(router: string, broadcasts?: Heartbeat['broadcasts']): void {
    if (broadcasts === 'untested') this.#tests.arrived();
    this.#isUsed = true;
    // The router usually fetches that change too, and a second copy of a large one would block a slow link.
    if (this.#options.isLeader()) this.#sender.remind(router, limits.reminderBytesMax);
    this.changed();
  }

  /** Call this with each heartbeat, before it is recorded. */
  hears({ router, directed, position }: Heartbeat): void {
    if (directed !== true) return;
    const before = this.#options.presence.recipient(router);
    if (!before?.directed || !before.online || before.position?.timeline.id !== position?.timeline.id)
      this.arrived(router);
  }

  /** Call this when the model has changed. */
  changed(): void {
    if (this.#isUsed) void this.#tracker.catchUp();
  }

  /** Call this when messages of this controller may have been lost. */
  interrupted(): void {
    this.#isSending = false;
  }

  /** Call this regularly, and when leadership has changed. */
  tick(): void {
    if (!this.#isUsed) return;
    const leads = this.#options.isLeader();
    if (leads && !this.#isSending) this.#remindAll();
    this.#isSending = leads;
    if (leads) this.#test();
    this.changed();
  }

  stop(): void {
    this.#tracker.stop();
  }

  /** The furthest position at which the router's part is known to be the same as at `held`. */
  reach(router: string, held: Position): Position {
    return this.#tracker.log?.reach(router, held) ?? held;
  }

  /** The index of {@link reach} for the router itself. Undefined if that is no news, or if its history is another one. */
  reachIndexOf({ router, position, history }: Pick<Heartbeat, 'router' | 'position' | 'history'>): number | undefined {
    if (position === null) return undefined;
    const { index } = this.reach(router, position);
    if (index === position.index) return undefined;
    return history === undefined || history.id === this.#options.model.historyAt(position.index)?.id
      ? index
      : undefined;
  }

  /**
   * The position for the answer to a hello. A router that has missed nothing is told its own, so that it does not sync.
   * It is moved on from time to time, because a controller that restarts knows only the newest changes of the parts.
   */
  targetOf(router: string, held: Position | null, newest: Position): Position {
    const isRecent = held !== null && newest.index - held.index < this.#tracker.rewoundChanges / 2;
    return isRecent && isSamePosition(this.reach(router, held), newest) ? held : newest;
  }

  /** Those of these routers that are directed, and that none of the changes concerned. */
  async untouchedBy(among: ReadonlySet<string>, changes: () => Promise<ChangeSet>): Promise<ReadonlySet<string>> {
    const untouched = new Set<string>();
    if (!this.#isUsed) return untouched;
    const set = await changes();
    const log = await this.#caughtUp();
    for (const id of among)
      if (this.#options.presence.recipient(id)?.directed && log?.isUntouched(id, set)) untouched.add(id);
    return untouched;
  }

  /**
   * The answer with the changes of a router's part after its position.
   * @throws QuorateError `behind`, `timeline-conflict` or `snapshot-required`
   */
  async changesAfter(router: string, after: Position, paced: Paced, bytesMax = Infinity): Promise<Uint8Array> {
    const log = await this.#currentLog();
    return paced(() => this.#encodeChanges(log, router, after, bytesMax));
  }

  #encodeChanges(log: PartLog, router: string, after: Position, bytesMax: number): Uint8Array {
    const { position } = log;
    checkReachable(after, position);
    if (after.index < log.floorOf(router)) throw new QuorateError('snapshot-required');
    // The part of a deleted router is empty, and it may not read what the part held before.
    const isDeleted = this.#options.model.entity('router', router) === undefined;
    if (isDeleted && log.reach(router, after).index < position.index) throw new QuorateError('snapshot-required');
    const { text, more } = this.#encoder.take(log.after(router, after.index), bytesMax);
    const history = this.#options.model.historyAt(position.index);
    const head = { v: protocolVersion, what: 'changes', controller: this.#options.nodeId, position, history, more };
    return Buffer.from(`${JSON.stringify(head).slice(0, -1)},"changes":[${text}]}`);
  }

  /** The answer for a router at the end of the previous timeline; null if it has to fetch its part. */
  async differenceFrom(router: string, from: Position): Promise<Uint8Array | null> {
    const { model, nodeId: controller } = this.#options;
    const log = await this.#currentLog();
    if (this.#transition?.log !== log) this.#transition = { log, record: model.transition() };
    const { record } = this.#transition;
    if (record === undefined || !comparable(record.to, log.position) || record.to.index < log.floorOf(router))
      return null;
    const isEmpty = record.changes.length === 0 && isSamePosition(record.from, from);
    const delta = isEmpty ? { put: [], removed: [] } : this.#tracker.restoredPartOf(router, from);
    if (delta === null || !fitsMessage(delta)) return null;
    const reply: PartReply = {
      v: protocolVersion,
      what: 'difference',
      controller,
      from,
      position: record.to,
      history: model.historyAt(record.to.index),
      ...delta,
    };
    return Buffer.from(JSON.stringify(reply));
  }

  /** Brings the graph up to date, and returns its position. Every router can continue from there with changes. */
  async position(): Promise<Position> {
    return (await this.#currentLog()).position;
  }

  readonly readGraph: ReadGraph = async (work) => {
    if (!this.#isUsed) return undefined;
    await this.#caughtUp();
    return this.#tracker.read(work);
  };

  async #currentLog(): Promise<PartLog> {
    this.#isUsed = true;
    const log = await this.#caughtUp();
    const newest = this.#options.model.position();
    if (log === undefined || newest === null || !comparable(log.position, newest))
      throw new QuorateError('behind', 'this controller has not read its model yet');
    return log;
  }

  async #caughtUp(): Promise<PartLog | undefined> {
    const known = this.#tracker.log?.position;
    const newest = this.#options.model.position();
    if (known === undefined || newest === null || !isSamePosition(known, newest)) await this.#tracker.catchUp();
    return this.#tracker.log;
  }

  #remindAll(): void {
    if (this.#options.isLeader()) for (const { id } of this.#options.presence.directed()) this.#sender.remind(id);
  }

  /** Publishes a broadcast without a change. The routers that receive it say so in their heartbeats. */
  #test(): void {
    const { connection, subjects, model, presence } = this.#options;
    const position = model.position();
    const online = () => [...presence.directed()].filter((each) => each.online);
    if (position === null || !this.#tests.isDue(() => online().length)) return;
    if (online().every((each) => each.hearsAll)) return;
    const test: Broadcast = { v: protocolVersion, position, except: [] };
    connection.publish(subjects.routerBroadcast(), JSON.stringify(test));
  }
}
