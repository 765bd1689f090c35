/**
 * Tracks which routers are online. Every member hears every heartbeat and keeps its own record, so that a new leader is up
 * to date at once. The record holds the *published* state beside the *seen* one: the leader publishes the differences, and
 * followers learn the published state from the leader's events. So after a change of leader only real changes are published.
 *
 * Silence is counted in time during which this member *listened*. While its process stands still, its connection is lost, or
 * messages wait in its queues, it hears no heartbeats, and that says nothing about the routers. Pure: the caller passes in
 * the time.
 */
import type { WireError } from '../../../messaging/errors.js';
import { comparable, type IndexType, type Position } from '../../../messaging/position.js';
import { type ApplyState, applyStateOf } from '../../../messaging/rollout.js';
import { type Applied, reasonCharactersMax } from '../../../messaging/schemas/rollout.js';
import type { Heartbeat, HelloRequest, RouterView } from '../../../messaging/schemas/router.js';
import type { ContentsReport } from './expected-contents.js';
import type { KnownRouter } from './known.js';
import type { Holding } from './objections.js';

export interface PresenceOptions {
  readonly heartbeatMs: number;
  /** Heartbeats that may be missing before a router counts as away. */
  readonly heartbeatsMissedMax: number;
  /** Time for routers to come back after this controller itself was cut off. */
  readonly reconnectGraceMs: number;
  /** Bound on remembered routers; the absent one that was silent longest is forgotten first. */
  readonly routersMax: number;
}

export interface Transition {
  readonly router: string;
  readonly online: boolean;
  readonly message: string;
}

interface Seen {
  readonly id: string;
  online: boolean;
  /** Known from before this controller started, and not heard since. */
  recalled: boolean;
  /** The state that readers of events know; null if this member knows of no event. */
  published: boolean | null;
  heardAt: number;
  /** The same moment on the clock of listening. */
  silentSince: number;
  incarnation: number;
  version: string;
  protocolVersion: number | null;
  controller: string | null;
  scope: 'whole' | 'own';
  position: Position | null;
  /** The first position that this controller heard from the router. */
  first?: Position | null;
  endpoints: Position | null;
  clusterId: string | null;
  entities: number | null;
  refused: WireError | null;
  left: boolean;
  counters: Readonly<Record<string, number>>;
  /** Positions of model and list at the last heartbeat, which the router should have reached by the next. */
  expected: { readonly model: Position | null; readonly endpoints: Position | null };
  /** Position of the model in the answer to the router's hello, and the time of that answer. */
  told: { readonly model: Position | null; readonly atMs: number } | null;
  /**
   * Whether the last heartbeat showed that the router keeps up. Under constant writes, no router ever holds the very newest
   * change.
   */
  follows: boolean;
  /** Whether a heartbeat is overdue, so that the last one says nothing about the present. */
  isOverdue: boolean;
  indexTypes: readonly IndexType[] | null;
  /** The router's last report of its contents. */
  report: ContentsReport | null;
  /** Absent if the router's program does not report. */
  applied?: Applied;
  /** The previous process of a router that was online when another said hello under its id, and how often it was heard since. */
  before: { readonly incarnation: number; heard: number } | null;
  /** The later of two processes with this id; it is refused while the first is online. */
  twin: number | null;
}

/** Routers vary the interval of their heartbeats by a tenth. */
const overdueHeartbeats = 1.3;

/** A router without a session sends only hellos, older ones at intervals of up to 15 s. */
const holdingKnownMs = 20_000;

/** Messages that prove that a process is alive; a single one may have been under way when the process ended. */
const heardToLive = 2;

/** Number of routers in each state: online and up to date, online and behind, refused, and away. */
export interface RouterStates {
  readonly 'in-sync': number;
  readonly behind: number;
  readonly refused: number;
  readonly away: number;
}

/** Present positions of the controllers. */
export interface Standing {
  readonly model: Position | null;
  readonly endpoints: Position | null;
  readonly contentsOf?: (claim: Claim) => RouterView['contents'];
}

/** The position that an online router names. */
export interface Claim {
  readonly id: string;
  readonly position: Position;
  /** The router was on this timeline before this controller first heard it, so it may hold changes that the cluster lost. */
  readonly isInherited: boolean;
}

/** How far one router has come with the changes. */
export interface Progress extends Pick<RouterView, 'id' | 'position' | 'applied'> {
  /** `unheard`: known from before this controller started, and its first heartbeat is not due yet. */
  readonly presence: 'online' | 'offline' | 'unheard';
}

/** A router that has not taken the new history after this many heartbeats is told again. */
const heartbeatsToComeOver = 6;

export class Presence {
  readonly #options: PresenceOptions;
  readonly #routers = new Map<string, Seen>();
  /** Sorted ids; null if they must be sorted again. */
  #ids: readonly string[] | null = null;
  /** Routers whose seen state differs from the published one. */
  readonly #differing = new Set<Seen>();
  /** Time for which this member has listened; it stops while the member does not listen. */
  #listenedMs = 0;
  /** Everything sent to this member before this moment has been heard. */
  #listenedUntil: number | null = null;
  /** Moment on the clock of listening from which silence counts. */
  #silenceCountsFrom = 0;

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  get known(): number {
    return this.#routers.size;
  }

  get online(): number {
    let count = 0;
    for (const seen of this.#routers.values()) if (seen.online) count += 1;
    return count;
  }

  /** How many there are in each state. */
  states(standing: Standing): RouterStates {
    const states = { 'in-sync': 0, behind: 0, refused: 0, away: 0 };
    for (const seen of this.#routers.values()) states[stateOf(seen, standing)] += 1;
    return states;
  }

  /** Records a hello to any controller; `refused` is the answer that this one would give, `model` its position. */
  hello(hello: HelloRequest, refused: WireError | null, nowMs: number, model: Position | null = null): void {
    const seen = this.#hear(hello.router, nowMs, false);
    if (seen === null) return;
    if (seen.first === undefined) seen.first = hello.position;
    if (seen.online && seen.incarnation !== hello.incarnation)
      seen.before = { incarnation: seen.incarnation, heard: 0 };
    Object.assign(seen, {
      incarnation: hello.incarnation,
      version: hello.version,
      position: hello.position,
      endpoints: hello.endpoints === undefined ? seen.endpoints : hello.endpoints,
      clusterId: hello.clusterId ?? null,
      entities: hello.entities ?? null,
      indexTypes: hello.indexTypes,
      applied: withShortReasons(hello.applied),
      refused,
      left: false,
      told: refused === null ? { model, atMs: nowMs } : null,
    });
    seen.online = refused === null;
    this.#compare(seen);
  }

  /** Whether the hello comes from a copy of an online router. Otherwise both would take turns under one id. */
  isTwin({ router, incarnation }: Pick<HelloRequest, 'router' | 'incarnation'>): boolean {
    const seen = this.#routers.get(router);
    return seen?.online === true && seen.twin === incarnation;
  }

  /**
   * A hello refused by this controller, which another one may accept. The router counts as online only after its own
   * heartbeat.
   */
  elsewhere(hello: HelloRequest, refusal: WireError, nowMs: number): void {
    const seen = this.#hear(hello.router, nowMs, false);
    if (seen !== null && !seen.online) Object.assign(seen, { version: hello.version, refused: refusal });
  }

  /** Marks the router as refused, whatever it sends, until it is accepted again. */
  refuse(router: string, refusal: WireError): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) return;
    Object.assign(seen, { online: false, refused: refusal });
    this.#compare(seen);
  }

  /** Drops the record of a retired router. */
  forget(router: string): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) return;
    this.#routers.delete(router);
    this.#differing.delete(seen);
    this.#ids = null;
  }

  /** The refusal of a router, whose heartbeats are then ignored. Null if it is accepted; undefined if it is unknown. */
  refusalOf(router: string): WireError | null | undefined {
    return this.#routers.get(router)?.refused;
  }

  /** Returns a reason for the router to say hello again, because it seems to miss something without knowing; or null. */
  heartbeat(heartbeat: Heartbeat, standing: Standing, nowMs: number): string | null {
    if (this.isTwin(heartbeat)) return twinSentence;
    const seen = this.#hear(heartbeat.router, nowMs, true);
    if (seen === null) return null;
    if (seen.first === undefined) seen.first = heartbeat.position;
    const { before } = seen;
    if (before?.incarnation === heartbeat.incarnation && seen.incarnation !== heartbeat.incarnation) {
      before.heard += 1;
      if (heartbeat.leaving === true || before.heard < heardToLive) return null;
      // The first process keeps the id; the second is told so at its next hello.
      Object.assign(seen, { twin: seen.incarnation, incarnation: heartbeat.incarnation, before: null });
      return twinSentence;
    }
    if (heartbeat.incarnation < seen.incarnation) return null;
    const { expected } = seen;
    const isLeaving = heartbeat.leaving === true;
    Object.assign(seen, {
      online: !isLeaving,
      left: isLeaving,
      refused: null,
      incarnation: heartbeat.incarnation,
      version: heartbeat.version,
      protocolVersion: heartbeat.protocolVersion,
      controller: heartbeat.controller,
      scope: heartbeat.scope ?? 'whole',
      position: heartbeat.position,
      endpoints: heartbeat.endpoints,
      clusterId: heartbeat.clusterId ?? null,
      entities: heartbeat.entities ?? null,
      counters: heartbeat.counters,
      indexTypes: heartbeat.indexTypes ?? seen.indexTypes,
      report: heartbeat.sum ?? heartbeat.report ?? seen.report,
      applied: withShortReasons(heartbeat.applied),
      expected: standing,
      follows:
        (!seen.isOverdue && keptUp(heartbeat.position, expected.model, standing.model)) ||
        !isBehind(heartbeat.position, standing.model),
      isOverdue: false,
    });
    this.#compare(seen);
    if (isLeaving) return null;
    if (isBehind(heartbeat.position, expected.model) && !this.#isComingOver(seen, expected.model, nowMs))
      return 'the model has changed since';
    return isBehind(heartbeat.endpoints, expected.endpoints) ? 'the list of controllers has changed since' : null;
  }

  /**
   * Whether the router was told of the model's present history and is still taking the whole model, which may take a while
   * for thousands of routers.
   */
  #isComingOver({ told, position }: Seen, model: Position | null, nowMs: number): boolean {
    if (told === null || told.model === null || model === null || position === null) return false;
    const isOfAnother = !comparable(position, model) && comparable(told.model, model);
    return isOfAnother && nowMs - told.atMs < this.#options.heartbeatMs * heartbeatsToComeOver;
  }

  /** The leader published this (or this member itself did). */
  published(router: string, online: boolean): void {
    const seen = this.#routers.get(router);
    // The next heartbeat of a recalled router tells whether it is there; until then, this member must not contradict.
    if (seen === undefined || seen.recalled) return;
    seen.published = online;
    this.#compare(seen);
  }

  /** This member was cut off, and routers may have been, too. The routers get time to come back. */
  listenAgain(): void {
    this.#silenceCountsFrom = this.#listenedMs + this.#options.reconnectGraceMs;
  }

  /**
   * Everything sent to this member before `untilMs` has been heard. Call this several times per heartbeat interval. After a
   * longer pause only a part of it counts as listening, and after a very long one, routers get time to come back.
   */
  listened(untilMs: number): void {
    const { heartbeatMs, heartbeatsMissedMax } = this.#options;
    const sinceMs = this.#listenedUntil === null ? 0 : untilMs - this.#listenedUntil;
    this.#listenedMs = this.#listeningAt(untilMs);
    this.#listenedUntil = Math.max(untilMs, this.#listenedUntil ?? untilMs);
    if (sinceMs > heartbeatMs * 2) this.listenAgain();
    for (const seen of this.#routers.values()) {
      const silentMs = this.#listenedMs - Math.max(seen.silentSince, this.#silenceCountsFrom);
      seen.isOverdue ||= this.#listenedMs - seen.silentSince > heartbeatMs * overdueHeartbeats;
      if (!seen.online || silentMs <= heartbeatMs * heartbeatsMissedMax) continue;
      seen.online = false;
      this.#compare(seen);
    }
  }

  /** Changes that the leader has to publish now. Call `published` for each afterwards. */
  unpublished(nowMs: number): readonly Transition[] {
    return [...this.#differing].map((seen) => ({
      router: seen.id,
      online: seen.online,
      message: seen.online ? `router ${seen.id} is online` : awaySentence(seen, nowMs),
    }));
  }

  reportOf(router: string): ContentsReport | null {
    return this.#routers.get(router)?.report ?? null;
  }

  /** The report of an online router's program. */
  appliedOf(router: string): Applied | undefined {
    const seen = this.#routers.get(router);
    return seen?.online === true ? seen.applied : undefined;
  }

  /** Number of online routers that reject an entity. */
  get rejecting(): number {
    let count = 0;
    for (const { online, applied } of this.#routers.values()) if (online && applied?.rejectedCount) count += 1;
    return count;
  }

  /** All known routers, by id. A router whose contents differ from the model has reached none of its positions. */
  *progress({ contentsOf }: Standing): Generator<Progress> {
    const isEarly = this.#listenedMs < this.#options.heartbeatMs * overdueHeartbeats;
    for (const seen of this.#sortedIds().flatMap((id) => this.#routers.get(id) ?? [])) {
      const { id, position, applied } = seen;
      const claim = claimOf(seen);
      const presence = seen.online ? 'online' : seen.recalled && isEarly ? 'unheard' : 'offline';
      yield { id, presence, applied, position: claim !== null && contentsOf?.(claim) === 'differs' ? null : position };
    }
  }

  /** Number of online routers in each state of applying the model. */
  applyStates(standing: Standing): Readonly<Record<ApplyState, number>> {
    const states = { applied: 0, pending: 0, rejected: 0, received: 0 };
    for (const seen of this.#routers.values()) {
      const { online, applied, position } = seen;
      if (online) states[applyStateOf({ applied, position, inSync: syncOf(seen, standing).inSync })] += 1;
    }
    return states;
  }

  /** Whether the router's last message was a goodbye. */
  hasLeft(router: string): boolean {
    return this.#routers.get(router)?.left ?? false;
  }

  /** Adds routers that were heard before this controller started; they count as away until they are heard again. */
  recall(known: readonly KnownRouter[], nowMs: number, now: number): void {
    for (const { id, version, heardAt } of known) {
      if (this.#routers.has(id)) continue;
      const seen = this.#hear(id, nowMs, false);
      if (seen !== null) Object.assign(seen, { recalled: true, version, heardAt: nowMs - Math.max(0, now - heardAt) });
    }
  }

  /** The last `limit` that were heard. */
  lastHeard(nowMs: number, now: number, limit: number): readonly KnownRouter[] {
    return [...this.#routers.values()]
      .sort((one, other) => other.heardAt - one.heardAt)
      .slice(0, limit)
      .map(({ id, version, heardAt }) => ({ id, version, heardAt: Math.round(now - (nowMs - heardAt)) }));
  }

  /** Positions of the online routers, by their last heartbeat. */
  *positions(): Generator<Claim> {
    for (const seen of this.#routers.values()) {
      const claim = claimOf(seen);
      if (claim !== null) yield claim;
    }
  }

  /** What the routers hold that were heard lately, and are neither refused nor stopped. */
  *holdings(nowMs: number): Generator<Holding> {
    for (const seen of this.#routers.values())
      if (seen.online || (seen.refused === null && !seen.left && nowMs - seen.heardAt < holdingKnownMs)) yield seen;
  }

  /**
   * Routers with ids after `after`, in the order of their ids, at most `limit`, so that a list of ten thousand can be read
   * in pages.
   */
  view(standing: Standing, nowMs: number, after = '', limit = Number.POSITIVE_INFINITY): readonly RouterView[] {
    const ids = this.#sortedIds();
    const from = firstAfter(ids, after);
    return ids
      .slice(from, from + limit)
      .flatMap((id) => this.#routers.get(id) ?? [])
      .map((seen) => ({
        id: seen.id,
        online: seen.online,
        version: seen.version,
        protocolVersion: seen.protocolVersion,
        position: seen.position,
        endpointsIndex: seen.endpoints?.index ?? 0,
        ...syncOf(seen, standing),
        applied: seen.applied,
        lastContactMs: Math.max(0, Math.round(nowMs - seen.heardAt)),
        connectedTo: seen.controller,
        scope: seen.scope,
        indexTypes: seen.indexTypes === null ? null : [...seen.indexTypes],
        refused: seen.refused,
        counters: { ...seen.counters },
      }));
  }

  /**
   * Finds or adds the record of a router. A router first heard by a heartbeat was online before this member listened, so its
   * presence is published already. A router first heard by a hello may be new: publishing it twice does no harm, but leaving
   * it out would.
   */
  #hear(id: string, nowMs: number, byHeartbeat: boolean): Seen | null {
    const known = this.#routers.get(id);
    if (known !== undefined) {
      if (known.recalled) Object.assign(known, { recalled: false, published: byHeartbeat ? true : null });
      known.heardAt = nowMs;
      known.silentSince = this.#listeningAt(nowMs);
      return known;
    }
    if (this.#routers.size >= this.#options.routersMax && !this.#forgetOne()) return null;
    const seen: Seen = {
      id,
      online: false,
      recalled: false,
      published: byHeartbeat ? true : null,
      heardAt: nowMs,
      silentSince: this.#listeningAt(nowMs),
      incarnation: 0,
      version: '',
      protocolVersion: null,
      controller: null,
      scope: 'whole',
      position: null,
      endpoints: null,
      clusterId: null,
      entities: null,
      refused: null,
      left: false,
      counters: {},
      expected: { model: null, endpoints: null },
      told: null,
      follows: false,
      isOverdue: false,
      indexTypes: null,
      report: null,
      before: null,
      twin: null,
    };
    this.#routers.set(id, seen);
    this.#ids = null;
    return seen;
  }

  /** The clock of listening at a moment not before it was set last. */
  #listeningAt(nowMs: number): number {
    const sinceMs = this.#listenedUntil === null ? 0 : nowMs - this.#listenedUntil;
    return this.#listenedMs + Math.min(Math.max(0, sinceMs), this.#options.heartbeatMs / 2);
  }

  #sortedIds(): readonly string[] {
    this.#ids ??= [...this.#routers.keys()].sort((one, other) => (one < other ? -1 : 1));
    return this.#ids;
  }

  /** An absent router that was never published as online needs no event. */
  #compare(seen: Seen): void {
    if (seen.online === (seen.published === true)) this.#differing.delete(seen);
    else this.#differing.add(seen);
  }

  #forgetOne(): boolean {
    let oldest: Seen | null = null;
    for (const seen of this.#routers.values()) {
      if (!seen.online && seen.published !== true && (oldest === null || seen.heardAt < oldest.heardAt)) oldest = seen;
    }
    if (oldest !== null) this.#ids = null;
    return oldest !== null && this.#routers.delete(oldest.id);
  }
}

const twinSentence = 'another process is connected under the same id';

function withShortReasons(applied: Applied | undefined): Applied | undefined {
  if (applied === undefined || applied.rejected.length === 0) return applied;
  const rejected = applied.rejected.map((each) => ({ ...each, reason: each.reason.slice(0, reasonCharactersMax) }));
  return { position: applied.position, rejected, rejectedCount: Math.max(applied.rejectedCount, rejected.length) };
}

function claimOf({ id, online, position, first }: Seen): Claim | null {
  if (!online || position === null) return null;
  return { id, position, isInherited: first?.timeline.id === position.timeline.id };
}

function syncOf(seen: Seen, { model, contentsOf }: Standing): Pick<RouterView, 'inSync' | 'contents'> {
  const claim = claimOf(seen);
  if (claim === null) return { inSync: false };
  const contents = contentsOf?.(claim);
  if (contents !== undefined) return { inSync: false, contents };
  // A router on another history holds another model, whatever its index.
  if (model !== null && !comparable(claim.position, model)) return { inSync: false };
  return { inSync: (seen.follows && !seen.isOverdue) || !isBehind(claim.position, model) };
}

function stateOf(seen: Seen, standing: Standing): keyof RouterStates {
  if (seen.refused !== null) return 'refused';
  if (!seen.online) return 'away';
  return syncOf(seen, standing).inSync ? 'in-sync' : 'behind';
}

/** Binary search for the first id after `after`. */
function firstAfter(ids: readonly string[], after: string): number {
  let [low, high] = [0, ids.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ids[middle] ?? '') > after) high = middle;
    else low = middle + 1;
  }
  return low;
}

function awaySentence(seen: Seen, nowMs: number): string {
  if (seen.left) return `router ${seen.id} has stopped`;
  if (seen.refused !== null) return `router ${seen.id} was refused: ${seen.refused.message}`;
  return `router ${seen.id} was last heard ${((nowMs - seen.heardAt) / 1000).toFixed(1)} s ago`;
}

/**
 * Whether a router at `held` has come at least half the way from the model's position at its last heartbeat to the present one.
 * Reaching the earlier position proves nothing: a router that was frozen there has reached it too. A router on an older history
 * has not kept up, because it must first learn of the new one.
 */
function keptUp(held: Position | null, before: Position | null, now: Position | null): boolean {
  if (held === null || before === null || isBehind(held, before)) return false;
  return now === null || !comparable(before, now) || 2 * held.index >= before.index + now.index;
}

function isBehind(held: Position | null, expected: Position | null): boolean {
  if (expected === null || held === null) return false;
  if (!comparable(held, expected)) return held.timeline.epoch <= expected.timeline.epoch;
  return held.index < expected.index;
}
