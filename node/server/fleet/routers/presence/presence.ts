/**
 * Tracks which routers are online. Every member receives every heartbeat and keeps its own record, so a new leader is
 * up to date immediately. For each router, the record holds both the *seen* state and the *published* state. The leader
 * publishes the differences, and followers learn the published state from the leader's events. A new leader therefore
 * publishes only real changes.
 *
 * `liveness.ts` judges silence, `record-updates.ts` takes in what a message says, and `fleet-views.ts` shapes the records
 * for their readers. This module is pure: the caller passes in the time.
 */

import { type AppliedReport, unservedTypesOf } from '../../../../../messaging/rules/rollout/programs.js';
import { ignoresWindow } from '../../../../../messaging/rules/rollout/windows.js';
import { isInService } from '../../../../../messaging/rules/rollout-policy/allowance.js';
import type { WireError } from '../../../../../messaging/wire/errors.js';
import type { Position } from '../../../../../messaging/wire/position.js';
import type { Heartbeat, HelloRequest } from '../../../../../messaging/wire/schemas/router.js';
import { lifted } from '../directed/lifted.js';
import type { ContentsReport } from '../verification/expected-contents.js';
import { type Lineage, objectionOf } from '../verification/objections.js';
import type { Census } from './census.js';
import { Duplicates } from './duplicates.js';
import { FleetViews } from './fleet-views.js';
import { HeartbeatRequests } from './heartbeat-requests.js';
import type { KnownRouter } from './known.js';
import { Liveness, type LivenessOptions } from './liveness.js';
import { reasonForHello, recordHeartbeat, recordHello } from './record-updates.js';
import {
  awaySentence,
  isBehind,
  isPlainOnly,
  keeperOf,
  lacksNothing,
  newRecord,
  repeatsRecord,
  type Seen,
  type Standing,
} from './router-record.js';
import type { Recipient } from './router-views.js';
import type { Report } from './sessions.js';
import type { Sign } from './stall-watch.js';

export interface PresenceOptions extends LivenessOptions {
  /** Maximum number of tracked routers. The offline router that has been silent longest is evicted first. */
  readonly routersMax: number;
  /** The furthest position at which the part of a directed router is the same as at `held`. */
  readonly reach?: (router: string, held: Position) => Position;
  /** The id of this cluster, and those of the clusters that it has replaced. */
  readonly lineage?: () => Lineage | null;
}

export interface Transition {
  readonly router: string;
  readonly online: boolean;
  readonly message: string;
}

/** A disabled router that still runs sends a hello at least every 15 minutes. */
const refusedKnownMs = 1_200_000;
const longAbsenceMs = 3_600_000;

/** Number of heartbeats that prove that a process is alive. A single one may have been in flight when it exited. */
const heardToLive = 2;

export class Presence {
  readonly duplicates: Duplicates;
  readonly requests: HeartbeatRequests;
  readonly views: FleetViews;
  readonly #options: PresenceOptions;
  readonly #routers = new Map<string, Seen>();
  /** Sorted ids; null if they must be sorted again. */
  #ids: readonly string[] | null = null;
  /** Routers whose seen state differs from the published one. */
  readonly #differing = new Set<Seen>();
  /** Routers that report a problem or are pending, so that a status need not read every record. */
  readonly #troubled = new Set<Seen>();
  readonly #awaitingPlainData = new Set<Seen>();
  readonly #liveness: Liveness;
  /** The position of the controller's model that the caller passed in last. */
  #model: Position | null = null;
  #generations = 0;
  #storedChanges = 0;
  /** Number of known routers that are no longer in service. Counted periodically, because every hello needs it. */
  #longGone = 0;
  #isAnyOverdue = false;

  constructor(options: PresenceOptions) {
    this.#options = options;
    this.#liveness = new Liveness(options);
    const shared = { routers: this.#routers, liveness: this.#liveness };
    this.duplicates = new Duplicates(this.#routers);
    this.requests = new HeartbeatRequests({
      ...shared,
      heartbeatMs: options.heartbeatMs,
      mayBeOnline: (router) => this.mayBeOnline(router),
    });
    this.views = new FleetViews({
      ...shared,
      troubled: this.#troubled,
      sortedIds: () => this.#sortedIds(),
      lifted: (seen, report) => this.#lifted(seen, report),
    });
  }

  get known(): number {
    return this.#routers.size;
  }

  /** Rises when a router with a long interval comes or goes, or any returns after a long absence. */
  get storedChanges(): number {
    return this.#storedChanges;
  }

  get online(): number {
    let count = 0;
    for (const seen of this.#routers.values()) if (seen.online) count += 1;
    return count;
  }

  /** Number of routers that are online, or were heard within the last day. */
  get recentlyOnline(): number {
    return Math.max(0, this.known - this.#longGone);
  }

  #countLongGone(nowMs: number): void {
    this.#longGone = 0;
    for (const { online, heardAt } of this.#routers.values())
      if (!isInService({ online, lastContactMs: nowMs - heardAt })) this.#longGone += 1;
  }

  /**
   * Records a hello that was sent to any controller. `refused` is the refusal that this controller would answer with,
   * and `model` is the position of its model.
   */
  hello(hello: HelloRequest, refused: WireError | null, nowMs: number, model: Position | null = null): void {
    const seen = this.#hear(hello.router, nowMs, false);
    if (seen === null) return;
    this.#noteModel(seen, hello);
    if (seen.protocolMax !== undefined && seen.protocolMax !== hello.protocol.max) this.#storedChanges += 1;
    recordHello(seen, hello, refused, model, nowMs);
    this.#model = model;
    this.#watchProgress(seen, hello, this.#lifted(seen).position, nowMs);
    this.#changed(seen);
  }

  has(router: string): boolean {
    return this.#routers.has(router);
  }

  /**
   * Records a hello that this controller refuses but another controller may accept. The router counts as online only
   * after it has sent a heartbeat.
   */
  elsewhere(hello: HelloRequest, refusal: WireError, nowMs: number): void {
    const seen = this.#hear(hello.router, nowMs, false);
    if (seen !== null && !seen.online) Object.assign(seen, { version: hello.version, refused: refusal });
  }

  /** Gives a router that was refused until now the time to come back. */
  enabled(router: string): void {
    const seen = this.#routers.get(router);
    if (seen !== undefined && !seen.left) seen.enabledAtMs = this.#liveness.listenedMs;
  }

  /** Marks the router as refused, whatever it sends, until it is accepted again. `position` is that of the cause. */
  refuse(router: string, refusal: WireError, position: Position | null = null): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) return;
    if (position !== null)
      seen.disabling = this.mayBeOnline(router)
        ? { position, atMs: this.#liveness.listenedMs, isTold: false }
        : undefined;
    Object.assign(seen, { online: false, refused: refusal, enabledAtMs: undefined });
    this.#changed(seen);
  }

  /** Drops the record of a deleted router. */
  forget(router: string): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) return;
    this.#routers.delete(router);
    this.#differing.delete(seen);
    this.#troubled.delete(seen);
    this.#ids = null;
  }

  /**
   * Returns the refusal of a router whose heartbeats are ignored, null for an accepted router, or undefined for an
   * unknown one.
   */
  refusalOf(router: string): WireError | null | undefined {
    return this.#routers.get(router)?.refused;
  }

  /**
   * Records a heartbeat. If the router should send a new hello, because it seems to have missed something without
   * noticing, returns the reason. Otherwise returns null.
   */
  heartbeat(heartbeat: Heartbeat, standing: Standing, nowMs: number): string | null {
    if (this.duplicates.isTwin(heartbeat)) return twinSentence;
    const seen = this.#hear(heartbeat.router, nowMs, true);
    if (seen === null || repeatsRecord(seen, heartbeat, standing)) return null;
    const { before } = seen;
    if (before?.incarnation === heartbeat.incarnation && seen.incarnation !== heartbeat.incarnation) {
      before.heard += 1;
      if (heartbeat.leaving === true || before.heard < heardToLive) return null;
      // The first process keeps the id. The second process is refused at its next hello.
      this.duplicates.twinHeard({ router: seen.id, incarnation: seen.incarnation, position: seen.position }, nowMs);
      this.#noteModel(seen, heartbeat);
      Object.assign(seen, { incarnation: heartbeat.incarnation, before: null });
      return twinSentence;
    }
    if (heartbeat.incarnation < seen.incarnation) return null;
    this.#noteModel(seen, heartbeat);
    const { expected } = seen;
    seen.directed = heartbeat.directed === true;
    const { position } = this.#lifted(seen, { position: heartbeat.position });
    recordHeartbeat(seen, heartbeat, position, standing, this.#options.heartbeatMs);
    this.#model = standing.model;
    this.#watchProgress(seen, heartbeat, position, nowMs);
    this.#changed(seen);
    if (lacksNothing(seen, position, standing)) seen.settledBy = heartbeat;
    return reasonForHello(seen, position, expected, nowMs, this.#options.heartbeatMs);
  }

  #watchProgress(seen: Seen, sign: Sign, reached: Position | null, nowMs: number): void {
    const lacksChanges =
      seen.online &&
      this.#model !== null &&
      (reached === null || isBehind(reached, this.#model)) &&
      !this.#objects(seen, this.#model);
    // The position of a directed router stands still while it skips the changes of others.
    seen.stall.observe(
      lacksChanges ? { ...sign, position: reached } : sign,
      lacksChanges,
      this.#liveness.listeningAt(nowMs),
    );
  }

  /** A router that keeps the model of another cluster or timeline is not stalled: it has an alarm of its own. */
  #objects(seen: Seen, model: Position): boolean {
    return objectionOf(seen, this.#options.lineage?.() ?? null, model) !== null;
  }

  /** Records that a leader, possibly this member, has published the router's online state. */
  published(router: string, online: boolean): void {
    const seen = this.#routers.get(router);
    // Ignore events about a recalled router. Until its next heartbeat shows whether it is online, this member must not
    // publish anything that contradicts the event.
    if (seen === undefined || seen.recalled) return;
    seen.published = online;
    this.#compare(seen);
  }

  /**
   * Starts the grace period for routers to reconnect. Call this when this member was disconnected, because the routers
   * may have been disconnected too.
   */
  listenAgain(): void {
    this.#liveness.listenAgain();
  }

  noteLost(names: readonly string[]): void {
    this.#liveness.noteLost(names);
  }

  /**
   * Records that all messages sent to this member before `untilMs` have been processed, and marks silent routers as
   * offline. Call this several times per heartbeat interval. A longer gap between calls counts only partly as listening
   * time, and a very long gap starts the grace period for reconnects.
   */
  listened(untilMs: number, model = this.#model): void {
    this.#model = model;
    this.#liveness.advance(untilMs);
    this.#countLongGone(untilMs);
    this.#isAnyOverdue = false;
    for (const seen of this.#routers.values()) {
      seen.isOverdue ||= !this.#liveness.isInTime(seen);
      if (!seen.online) continue;
      if (seen.keepaliveMs !== undefined && model !== null)
        this.#liveness.expectReport(seen, this.#lifted(seen, { position: seen.position }).position, model);
      this.#isAnyOverdue ||= seen.isOverdue;
      if (!this.#liveness.isGone(seen)) continue;
      seen.online = false;
      seen.isLostInOutage = this.#liveness.isUnheardSinceOutage(seen);
      this.#changed(seen);
    }
  }

  /** Whether a router that still counts as online is late. */
  get isAnyOverdue(): boolean {
    return this.#isAnyOverdue;
  }

  get census(): Pick<Census, 'isUnknown'> {
    return this.#liveness.census;
  }

  register(router: string): void {
    Object.assign(this.#routers.get(router) ?? {}, { registered: true });
    this.#storedChanges += 1;
  }

  /** Forgets the routers that have lost their entity and are silent, and returns them. */
  *forgetDeleted(inModel: ReadonlySet<string>, nowMs: number): Generator<string> {
    for (const seen of this.#routers.values()) {
      if (!seen.registered && inModel.has(seen.id)) this.register(seen.id);
      if (inModel.has(seen.id) || seen.online || seen.published === true) continue;
      const keptMs = seen.registered
        ? this.#liveness.answerMs
        : seen.refused?.details?.['disabled']
          ? refusedKnownMs
          : Infinity;
      if (nowMs - seen.heardAt <= keptMs) continue;
      this.forget(seen.id);
      yield seen.id;
    }
  }

  /** Records a keepalive that stands for an unknown heartbeat. It shows that the router lives, but not in which state. */
  awaitHeartbeat(router: string, nowMs: number): void {
    const seen = this.#routers.get(router);
    if (seen === undefined) this.recall([{ id: router, version: '', heardAt: 0 }], nowMs, 0);
    else {
      seen.silentSince = this.#liveness.listeningAt(nowMs);
      if (seen.recalled) seen.storedOffline = undefined;
    }
  }

  /** Returns the transitions that the leader has to publish. Call `published` for each of them afterwards. */
  unpublished(nowMs: number): readonly Transition[] {
    return [...this.#differing].map((seen) => ({
      router: seen.id,
      online: seen.online,
      message: seen.online ? `router ${seen.id} is online` : awaySentence(seen, nowMs),
    }));
  }

  recipient(router: string): Recipient | undefined {
    return this.#routers.get(router);
  }

  /** The directed routers, in no particular order. */
  directed(): Iterable<Recipient> {
    return this.#routers.values().filter(({ directed }) => directed);
  }

  /** Records the model that a message describes. Call this before the router's incarnation is updated. */
  #noteModel(seen: Seen, { incarnation, position, history, kept }: HelloRequest | Heartbeat): void {
    const isRestarted = seen.first === undefined || seen.incarnation !== incarnation;
    const isSetAside = kept?.some(({ file }) => !seen.kept?.some((known) => known.file === file)) === true;
    this.#liveness.census.heard(seen.id);
    if (isRestarted) seen.first = position;
    if (isRestarted || isSetAside) {
      this.#generations += 1;
      Object.assign(seen, { generation: this.#generations, report: null, follows: false });
    }
    Object.assign(seen, { position, history, kept });
  }

  generationOf(router: string): number | undefined {
    return this.#routers.get(router)?.generation;
  }

  /** Forgets a kept model, until the router reports it again. */
  settled(router: string, file: string): void {
    const seen = this.#routers.get(router);
    if (seen !== undefined) seen.kept = seen.kept?.filter((each) => each.file !== file);
  }

  reportOf(router: string): ContentsReport | null {
    return this.#routers.get(router)?.report ?? null;
  }

  /** Returns what the router's program has applied, if the router is online. */
  appliedOf(router: string): AppliedReport | undefined {
    const seen = this.#routers.get(router);
    return seen?.online === true ? seen.applied : undefined;
  }

  isPlainOnly(router: string): boolean {
    const seen = this.#routers.get(router);
    return seen !== undefined && isPlainOnly(seen);
  }

  ignoresWindow(router: string): boolean {
    const seen = this.#routers.get(router);
    return seen !== undefined && ignoresWindow(keeperOf(seen));
  }

  isRefused(router: string): boolean {
    return Boolean(this.refusalOf(router));
  }

  /** The routers that are refused until their configs no longer refer to stored files. */
  awaitingPlainData(): readonly string[] {
    return [...this.#awaitingPlainData].filter((seen) => this.#routers.get(seen.id) === seen).map(({ id }) => id);
  }

  protocolOf(router: string): number {
    return this.#routers.get(router)?.protocolVersion ?? 0;
  }

  /** False only if this member has listened long enough to know that the router is not online. */
  mayBeOnline(router: string): boolean {
    const seen = this.#routers.get(router);
    return seen === undefined
      ? this.#liveness.isInTime(seen) || this.census.isUnknown(router)
      : this.#liveness.presenceOf(seen) !== 'offline';
  }

  isInService(router: string, nowMs: number): boolean {
    const heardAt = this.#routers.get(router)?.heardAt ?? -Infinity;
    return isInService({ online: this.mayBeOnline(router), lastContactMs: nowMs - heardAt });
  }

  /** Whether the router announced its shutdown in its last message. */
  hasLeft(router: string): boolean {
    return this.#routers.get(router)?.left ?? false;
  }

  /** Adds the routers that an earlier run or another member has heard. They count as away until they send a message. */
  recall(known: readonly KnownRouter[], nowMs: number, now: number): void {
    for (const { id, version, protocolMax, heardAt, directed = false, keepaliveMs, offline, registered } of known) {
      const held = this.#routers.get(id);
      const heardAtMs = nowMs - Math.max(0, now - heardAt);
      if (held?.online === false && version !== '' && heardAtMs > held.heardAt)
        Object.assign(held, { version, protocolMax });
      if (held?.online === false) held.heardAt = Math.max(held.heardAt, heardAtMs);
      if (held !== undefined) continue;
      const seen = this.#hear(id, nowMs, false);
      if (seen !== null)
        Object.assign(seen, {
          recalled: true,
          version,
          protocolMax,
          directed,
          keepaliveMs,
          storedOffline: offline,
          registered,
          heardAt: heardAtMs,
        });
      if (keepaliveMs !== undefined) this.#liveness.census.add(id, 0);
    }
    this.#countLongGone(nowMs);
  }

  /** Returns the `limit` routers with the most recent contact. */
  lastHeard(nowMs: number, now: number, limit: number): readonly KnownRouter[] {
    return [...this.#routers.values()]
      .sort((one, other) => other.heardAt - one.heardAt)
      .slice(0, limit)
      .map(({ id, version, protocolMax, heardAt, directed, keepaliveMs, registered }) => ({
        id,
        version,
        ...(protocolMax !== undefined && { protocolMax }),
        ...(directed && { directed }),
        ...(registered && { registered }),
        ...(keepaliveMs !== undefined && { keepaliveMs, offline: !this.mayBeOnline(id) }),
        heardAt: Math.round(now - (nowMs - heardAt)),
      }));
  }

  /**
   * Finds or adds the record of a router, and updates its time of last contact.
   *
   * If the first message from a router is a heartbeat, the router was online before this member started listening, so
   * its presence has already been published. If the first message is a hello, the router may be new. Its presence is
   * then published, because a duplicate event is harmless and a missing event is not.
   */
  #hear(id: string, nowMs: number, byHeartbeat: boolean): Seen | null {
    const known = this.#routers.get(id);
    if (known !== undefined) {
      this.#liveness.census.heard(id);
      if (known.recalled) Object.assign(known, { recalled: false, published: byHeartbeat ? true : null });
      if (nowMs - known.heardAt > longAbsenceMs) this.#storedChanges += 1;
      known.heardAt = nowMs;
      known.probe.answered();
      known.silentSince = this.#liveness.listeningAt(nowMs);
      return known;
    }
    if (this.#routers.size >= this.#options.routersMax && !this.#forgetOne()) return null;
    const seen = newRecord(id, nowMs, this.#liveness.listeningAt(nowMs));
    if (byHeartbeat) seen.published = true;
    this.#routers.set(id, seen);
    this.#ids = null;
    return seen;
  }

  #sortedIds(): readonly string[] {
    this.#ids ??= [...this.#routers.keys()].sort((one, other) => (one < other ? -1 : 1));
    return this.#ids;
  }

  #lifted(seen: Seen, report: Report = seen): Report {
    const { reach } = this.#options;
    if (seen.directed && reach !== undefined) return lifted(report, (held) => reach(seen.id, held));
    return { position: report.position, applied: report.applied };
  }

  #changed(seen: Seen): void {
    seen.settledBy = undefined;
    const { online, incarnation, refused, applied, sessions } = seen;
    sessions.observe({ online, incarnation, refused, ...this.#lifted(seen) }, this.#model, this.#liveness.listenedMs);
    seen.unhealthySinceMs = applied?.health?.healthy === false ? (seen.unhealthySinceMs ?? seen.heardAt) : undefined;
    const isTroubled =
      sessions.isPending ||
      Boolean(applied?.rejectedCount || applied?.drift) ||
      unservedTypesOf(applied).length > 0 ||
      applied?.health?.healthy === false;
    if ((online && isTroubled) || seen.stall.cause !== undefined) this.#troubled.add(seen);
    else this.#troubled.delete(seen);
    if (refused?.details?.['plainOnly'] === true) this.#awaitingPlainData.add(seen);
    else this.#awaitingPlainData.delete(seen);
    const storedOffline = seen.keepaliveMs === undefined ? undefined : !online;
    if (storedOffline !== seen.storedOffline) this.#storedChanges += 1;
    seen.storedOffline = storedOffline;
    this.#compare(seen);
  }

  /**
   * Records whether the router's state needs to be published. An offline router that was never published as online
   * needs no event.
   */
  #compare(seen: Seen): void {
    if (seen.online === (seen.published === true)) this.#differing.delete(seen);
    else this.#differing.add(seen);
  }

  #forgetOne(): boolean {
    let oldest: Seen | null = null;
    for (const seen of this.#routers.values()) {
      if (!seen.online && seen.published !== true && (oldest === null || seen.heardAt < oldest.heardAt)) oldest = seen;
    }
    if (oldest !== null) this.forget(oldest.id);
    return oldest !== null;
  }
}

const twinSentence = 'another process is connected under the same id';
