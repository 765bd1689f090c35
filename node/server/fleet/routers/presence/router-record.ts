/** What a controller has recorded about one router, and the states that follow from that record. Pure. */

import type { AppliedReport } from '../../../../../messaging/rules/rollout/programs.js';
import { hasReached } from '../../../../../messaging/rules/rollout/reports.js';
import type { WindowKeeper } from '../../../../../messaging/rules/rollout/windows.js';
import type { WireError } from '../../../../../messaging/wire/errors.js';
import type { HistoryMark, KeptModel } from '../../../../../messaging/wire/history-mark.js';
import { comparable, type IndexType, isSamePosition, type Position } from '../../../../../messaging/wire/position.js';
import { contentsVersion } from '../../../../../messaging/wire/schemas/contents.js';
import { type Applied, reasonCharactersMax, stuckAfterMs } from '../../../../../messaging/wire/schemas/rollout.js';
import type { Heartbeat, RouterView } from '../../../../../messaging/wire/schemas/router.js';
import type { ContentsReport } from '../verification/expected-contents.js';
import { Probe } from './probe.js';
import { Sessions } from './sessions.js';
import { StallWatch } from './stall-watch.js';

export interface Seen {
  readonly id: string;
  online: boolean;
  /** Whether the router is known only from before this controller started, and has sent nothing since. */
  recalled: boolean;
  /** Whether the router has had an entity. A router that has never had one is not deleted. */
  registered?: boolean | undefined;
  /** The online state that was last published in an event. Null if this member knows of no such event. */
  published: boolean | null;
  heardAt: number;
  /**
   * When the router was last heard, on the listening clock, which runs only while this member can receive heartbeats.
   */
  silentSince: number;
  /** Present if the router is heard less often than every heartbeat interval. */
  keepaliveMs?: number | undefined;
  incarnation: number;
  version: string;
  protocolVersion: number | null;
  /** The router's highest protocol version. Absent if the router has not sent it. */
  protocolMax?: number | undefined;
  controller: string | null;
  scope: 'whole' | 'own';
  /** Whether the router receives only the changes of its part, and whether broadcasts of such changes reach it. */
  directed: boolean;
  hearsAll: boolean;
  position: Position | null;
  history?: HistoryMark | undefined;
  kept?: readonly KeptModel[] | undefined;
  generation: number;
  /** The first position that this process of the router reported to this controller. */
  first?: Position | null;
  endpoints: Position | null;
  clusterId: string | null;
  succeeds?: readonly string[];
  entities: number | null;
  refused: WireError | null;
  left: boolean;
  /** Whether it last went offline without having been heard since this member's own outage. */
  isLostInOutage: boolean;
  counters: Readonly<Record<string, number>>;
  /**
   * The controller's positions of the model and of the list of controllers at the router's last heartbeat. The router
   * should have reached them by its next heartbeat.
   */
  expected: { readonly model: Position | null; readonly endpoints: Position | null };
  /** Position of the model in the answer to the router's hello, and the time of that answer. */
  told: { readonly model: Position | null; readonly atMs: number } | null;
  /**
   * Whether the last heartbeat showed that the router keeps up. Comparing positions is not enough, because under
   * constant writes no router ever has the very newest change.
   */
  follows: boolean;
  /** Whether a heartbeat is overdue, in which case the data from the last heartbeat is stale. */
  isOverdue: boolean;
  /** When this controller first heard of the present failure of the health check. */
  unhealthySinceMs: number | undefined;
  indexTypes: readonly IndexType[] | null;
  /** The router's last report of its contents. */
  report: ContentsReport | null;
  /** What the router's program has applied. Absent if the program does not report this. */
  applied?: AppliedReport | undefined;
  /**
   * The process that was online under this id when another process sent a hello, and the number of heartbeats that the
   * earlier process has sent since.
   */
  before: { readonly incarnation: number; heard: number } | null;
  /** Later processes with this id, which are refused while the first is online: when each was last heard, by incarnation. */
  twins?: Map<number, number> | undefined;
  /** The position of the model that the last of those processes has. */
  twinPosition?: Position | null;
  readonly sessions: Sessions;
  readonly stall: StallWatch;
  readonly probe: Probe;
  /** Whether a router with a long interval is on record as offline for the next start; undefined for other routers. */
  storedOffline?: boolean | undefined;
  /** Present if the router was online when it was disabled. `atMs` is on the listening clock. */
  disabling?: { readonly position: Position; readonly atMs: number; isTold: boolean } | undefined;
  /** When the router was last enabled, on the listening clock. */
  enabledAtMs?: number;
  /** The last heartbeat, if it showed that the router lacks nothing, and the record has not changed since. */
  settledBy: Heartbeat | undefined;
  link?: Heartbeat['link'];
  /** Whether the router is still fetching what its program should apply. */
  isLoading: boolean;
}

/** Number of routers in each state: online and up to date, online and behind, refused, and away. */
export type RouterStates = Readonly<Record<'in-sync' | 'behind' | 'refused' | 'away', number>>;

/** The controller's current positions, against which the positions of routers are compared. */
export interface Standing {
  readonly model: Position | null;
  readonly endpoints: Position | null;
  readonly contentsOf?: (claim: ReportedModel) => RouterView['contents'];
}

/** The position that an online router reports. */
export interface ReportedModel {
  readonly id: string;
  readonly position: Position;
  /**
   * Whether the router was already on this timeline when it first contacted this controller. If so, it may have changes
   * that the cluster has lost.
   */
  readonly isInherited: boolean;
  readonly history?: HistoryMark | undefined;
  readonly kept?: readonly KeptModel[] | undefined;
  readonly scope?: 'whole' | 'own';
  /**
   * Changes when the router restarts, or sets its model aside to reload. A report or a verdict holds only for the
   * generation in which it was made.
   */
  readonly generation: number;
}

/**
 * Whether the router has connected with a version that cannot fetch contents. A router that is known only by its id has an
 * empty `version`.
 */
export const isPlainOnly = ({ protocolMax, version }: Pick<Seen, 'protocolMax' | 'version'>): boolean =>
  protocolMax === undefined ? version !== '' : protocolMax < contentsVersion;

export const keeperOf = (seen: Seen): WindowKeeper => ({
  plainOnly: isPlainOnly(seen),
  position: seen.position,
  applied: seen.applied,
});

export function newRecord(id: string, heardAt: number, silentSince: number): Seen {
  return {
    id,
    online: false,
    recalled: false,
    published: null,
    heardAt,
    silentSince,
    incarnation: 0,
    generation: 0,
    version: '',
    protocolVersion: null,
    controller: null,
    scope: 'whole',
    directed: false,
    hearsAll: false,
    position: null,
    endpoints: null,
    clusterId: null,
    entities: null,
    refused: null,
    left: false,
    isLostInOutage: false,
    counters: {},
    expected: { model: null, endpoints: null },
    told: null,
    follows: false,
    isOverdue: false,
    unhealthySinceMs: undefined,
    indexTypes: null,
    report: null,
    before: null,
    sessions: new Sessions(),
    stall: new StallWatch(),
    probe: new Probe(),
    isLoading: false,
    settledBy: undefined,
  };
}

export function withShortReasons(applied: Applied): Applied {
  const { rejected, rejectedCount, replaced, health, programs } = applied;
  return {
    ...applied,
    rejected: rejected.map(withShortReason),
    rejectedCount: Math.max(rejectedCount, rejected.length),
    ...(replaced && { replaced: replaced.map(withShortReason) }),
    ...(health && { health: withShortReason(health) }),
    ...(programs && {
      programs: programs.map((each) => (each.health ? { ...each, health: withShortReason(each.health) } : each)),
    }),
  };
}

function withShortReason<T extends { readonly reason?: string | undefined }>(given: T): T {
  return given.reason === undefined ? given : { ...given, reason: given.reason.slice(0, reasonCharactersMax) };
}

export function reportedModelOf({
  id,
  online,
  position,
  first,
  history,
  kept,
  scope,
  generation,
}: Seen): ReportedModel | null {
  if (!online || position === null) return null;
  return { id, position, history, kept, scope, generation, isInherited: first?.timeline.id === position.timeline.id };
}

/** A program is not to blame for a change that has not reached it. */
export function isStuck(seen: Seen, listenedMs: number): boolean {
  const { sessions, keepaliveMs = 0, isLoading, link, position, applied } = seen;
  if (isLoading || link === 'congested' || sessions.pendingMs(listenedMs) <= stuckAfterMs + keepaliveMs) return false;
  return position !== null && !hasReached(applied?.position ?? null, position);
}

export function modelSyncOf(
  seen: Seen,
  reached: Position | null,
  { model, contentsOf }: Standing,
): Pick<RouterView, 'inSync' | 'contents'> {
  const claim = reportedModelOf(seen);
  if (claim === null) return { inSync: false };
  const contents = contentsOf?.(claim);
  if (contents !== undefined) return { inSync: false, contents };
  // A router on another timeline has a different model, whatever its index.
  if (model !== null && !comparable(claim.position, model)) return { inSync: false };
  return { inSync: (seen.follows && !seen.isOverdue) || !isBehind(reached, model) };
}

export function lacksNothing(seen: Seen, reached: Position | null, { model, endpoints }: Standing): boolean {
  const isCurrent = reached !== null && !isBehind(reached, model) && !isBehind(seen.endpoints, endpoints);
  return seen.online && isCurrent && !seen.sessions.isPending && !seen.kept?.length;
}

/** Whether a keepalive stands for a heartbeat that would leave the record as it is. Most messages of a fleet do. */
export function repeatsRecord({ settledBy, isOverdue, expected }: Seen, heartbeat: Heartbeat, now: Standing): boolean {
  const isSame = (one: Position | null, other: Position | null) =>
    one !== null && other !== null && isSamePosition(one, other);
  return (
    settledBy === heartbeat &&
    !isOverdue &&
    isSame(expected.model, now.model) &&
    isSame(expected.endpoints, now.endpoints)
  );
}

export function stateOf(seen: Seen, { inSync }: Pick<RouterView, 'inSync'>): keyof RouterStates {
  if (seen.refused !== null) return 'refused';
  if (!seen.online) return 'away';
  return inSync ? 'in-sync' : 'behind';
}

export function awaySentence(seen: Seen, nowMs: number): string {
  if (seen.left) return `router ${seen.id} has stopped`;
  if (seen.refused !== null) return `router ${seen.id} was refused: ${seen.refused.message}`;
  return `router ${seen.id} was last seen ${((nowMs - seen.heardAt) / 1000).toFixed(1)} s ago`;
}

/**
 * Whether a router at `held` has covered at least half the distance from `before` to `now`, which are the model's
 * positions at the router's previous heartbeat and at present. Reaching `before` proves nothing, because a router that
 * froze there has reached it too. A router on an older timeline has not kept up, because it must first learn of the new
 * timeline.
 */
export function keptUp(held: Position | null, before: Position | null, now: Position | null): boolean {
  if (held === null || before === null || isBehind(held, before)) return false;
  return now === null || !comparable(before, now) || 2 * held.index >= before.index + now.index;
}

export function isBehind(held: Position | null, expected: Position | null): boolean {
  if (expected === null || held === null) return false;
  if (!comparable(held, expected)) return held.timeline.epoch <= expected.timeline.epoch;
  return held.index < expected.index;
}
