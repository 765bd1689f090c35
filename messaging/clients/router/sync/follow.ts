/**
 * Keeps the router's model up to date. No change is missed, applied twice or wrongly dropped as old. The functions are
 * pure: they take an event or an answer, return the next state, and append effects to `out`. Only one request is
 * outstanding at a time.
 *
 * `held` is the position of the router's model, and `target` is the furthest position that the router knows of. While
 * they differ, the router requests the missing changes if both are on the same timeline, and the model otherwise. A
 * request for the model is answered with the difference if the new timeline began exactly at `held`, and otherwise with
 * the whole model in pages. Live changes that arrive in the meantime wait in `buffer` until the changes before them
 * have been applied.
 */

import { backoffMs } from '../../../util/backoff.js';
import { continues, type HistoryMark } from '../../../wire/history-mark.js';
import { formatSum, sumOf } from '../../../wire/model/entity-sum.js';
import {
  comparable,
  isSamePosition,
  type Position,
  type PositionRelation,
  relate,
  relateTimelines,
  type Timeline,
} from '../../../wire/position.js';
import type { PartReply } from '../../../wire/schemas/directed.js';
import type { Entity } from '../../../wire/schemas/model.js';
import type { ReceivedPages, SyncReply, SyncRequest } from '../../../wire/schemas/router.js';
import { routerLimits as limits } from '../limits.js';
import { type Change, toChange, type WireChange } from './change.js';
import { type ChangeBuffer, noChanges } from './change-buffer.js';
import { type Part, partAfterAll, partOf } from './part.js';

export type FollowMode =
  /** The router receives the events of all entities, and holds them all. */
  | { readonly name: 'whole' }
  /** The router receives the events of all entities, and picks those of its part. */
  | { readonly name: 'filtered'; readonly router: string; readonly part: Part }
  /** The controllers send the router the changes of its part. */
  | { readonly name: 'directed'; readonly router: string };

export interface Follow {
  readonly mode: FollowMode;
  readonly held: Position | null;
  /** The mark of the last change in the router's model. It is dropped when the router gives up that model. */
  readonly history?: HistoryMark | undefined;
  /** Timeline of the saved list of controllers. The router checks timelines against it while it has no model. */
  readonly anchor: Timeline | null;
  readonly target: Position | null;
  /** Changes beyond `held` in the timeline of `target`, ordered by index, each once. */
  readonly buffer: ChangeBuffer;
  readonly sync: Sync | null;
  /** Number of the newest request; answers to older requests are ignored. */
  readonly requests: number;
}

interface Asking {
  /** Null while the router waits for the next attempt. */
  readonly request: number | null;
  /** Number of failed attempts in a row. */
  readonly attempt: number;
}
interface ChangesSync extends Asking {
  readonly what: 'changes';
}
interface ModelSync extends Asking {
  readonly what: 'model';
  /** Null until the first page has arrived. */
  readonly pages: Pages | null;
  /** The pages of a load that broke off. They are used only if a controller confirms that its model begins with them. */
  readonly earlier?: Pick<Pages, 'received' | 'count'> & { readonly resume: ReceivedPages };
  /** Number of answers in a row whose timeline is older than that of the target. */
  readonly olderReplies: number;
  /** The lowest acceptable position of the model, which is the position of the change that triggered the request. */
  readonly atLeast: Position | null;
  /** Set once a difference could not be applied, so that the router asks for pages instead. */
  readonly needsPages?: true;
}
type Sync = ChangesSync | ModelSync;

interface Pages {
  readonly controller: string;
  readonly position: Position;
  readonly cursor: string;
  readonly received: readonly (readonly Entity[])[];
  readonly count: number;
}

export type FollowCounter =
  | 'events'
  | 'duplicates'
  | 'gaps'
  | 'staleEvents'
  | 'conflicts'
  | 'bufferOverflows'
  | 'changesFetched'
  | 'resyncs'
  | 'continuations'
  | 'pageRestarts'
  | 'syncRetries'
  | 'targetsGivenUp'
  | 'badReplies';

type Source = 'event' | 'sync' | 'model';

export type FollowEffect =
  | {
      readonly effect: 'ask';
      readonly request: number;
      readonly want: SyncRequest['want'];
      readonly controller: string | null;
    }
  | { readonly effect: 'timer'; readonly timer: 'sync'; readonly minMs: number; readonly maxMs: number }
  /**
   * Applies a change, or the difference to a new timeline if `source` is `model`. `part` is the filter after the change,
   * or null if the router does not filter.
   */
  | {
      readonly effect: 'apply';
      readonly change: Change;
      readonly source: Source;
      readonly part: Part | null;
    }
  /** Advances the position without changing any entity. */
  | { readonly effect: 'advance'; readonly position: Position }
  | {
      readonly effect: 'replace';
      readonly entities: readonly Entity[];
      readonly position: Position;
      readonly part: Part | null;
    }
  | { readonly effect: 'count'; readonly counter: FollowCounter }
  /** The timeline `claimed` differs from `known`, but has the same epoch. */
  | { readonly effect: 'conflict'; readonly known: Timeline; readonly claimed: Timeline };

export type FollowEffects = FollowEffect[];

/** Outcome of a request for changes or for a page: an answer, an unreadable answer, or none. */
export type SyncOutcome = SyncReply | PartReply | { readonly what: 'not-understood' } | { readonly what: 'failed' };

type Reply<What> = Extract<SyncOutcome, { readonly what: What }>;

/** @param own the router's id, if it holds only its own part of the model */
export function initialFollow(anchor: Timeline | null, own: string | null = null): Follow {
  const mode: FollowMode = own === null ? { name: 'whole' } : filtered(own, []);
  return { mode, held: null, anchor, target: null, buffer: noChanges, sync: null, requests: 0 };
}

function filtered(router: string, entities: readonly Entity[]): FollowMode {
  return { name: 'filtered', router, part: partOf(router, entities) };
}

/** The mode with another filter, if it has one. */
export function withPart(mode: FollowMode, part: Part | null): FollowMode {
  return mode.name === 'filtered' && part !== null ? { ...mode, part } : mode;
}

export function isFollowing(follow: Follow): boolean {
  return follow.held !== null && follow.sync === null;
}

/** The timeline that the router trusts. */
function historyOf(follow: Follow): Timeline | null {
  return follow.held?.timeline ?? follow.anchor;
}

/**
 * How a published change relates to the router's model. If its index fits but its history may not, it counts as a gap,
 * so that a controller judges the router's mark before anything is applied.
 */
function relationOf({ mode, held, history }: Follow, change: Change): PositionRelation {
  const relation = relate(held, change.position, change.previousIndex);
  // A directed router has skipped the changes that did not concern it, so its mark may precede the end of its history.
  const end = mode.name === 'directed' ? change.previousHistory : undefined;
  const isWithin = end !== undefined && history?.id === end.id && history.index <= end.index;
  return relation === 'next' && !isWithin && !continues(history, change) ? 'gap' : relation;
}

/** Handles a change that was published. */
export function onChange(follow: Follow, wire: WireChange, out: FollowEffects): Follow {
  const change = toChange(wire);
  const refused = distrust(follow, change.position, out);
  if (refused !== null) return refused === 'stale' ? counted(follow, 'staleEvents', out) : follow;
  switch (relationOf(follow, change)) {
    case 'next': {
      const applied = apply(follow, change, 'event', out);
      if (applied === null) return takeUpTo(buffer(raise(follow, change.position), change, out), change.position, out);
      out.push({ effect: 'count', counter: 'events' });
      return settle(drain(applied, out));
    }
    case 'old':
      out.push({ effect: 'count', counter: 'duplicates' });
      return follow;
    case 'gap':
      out.push({ effect: 'count', counter: 'gaps' });
      return startChanges(buffer(raise(follow, change.position), change, out), limits.gapWaitMs, out);
    case 'resync':
      return startModel(buffer(raise(follow, change.position), change, out), limits.modelSpreadMs, out);
    case 'stale':
    case 'conflict':
      return follow;
  }
}

/**
 * Handles the position in a controller's answer to the hello. If the position is on a timeline that the router has left
 * or does not trust, `refused` is set and the state is unchanged.
 */
export function onControllerPosition(
  follow: Follow,
  position: Position,
  out: FollowEffects,
): { readonly follow: Follow; readonly refused: 'stale' | 'conflict' | null } {
  const refused = distrust(follow, position, out);
  if (refused !== null) return { follow, refused };
  const { held } = follow;
  if (held === null || !comparable(held, position))
    return { follow: startModel(raise(follow, position), 0, out), refused: null };
  if (position.index > held.index) return { follow: startChanges(raise(follow, position), 0, out), refused: null };
  return { follow, refused: null };
}

/** After a reconnect, repeats the outstanding request, because its answer may have been lost. */
export function resume(follow: Follow, out: FollowEffects): Follow {
  return follow.sync === null ? follow : ask(follow, follow.sync, out);
}

/**
 * Fetches the whole model again, because the router's copy differs from the cluster's. No further change is applied to
 * that copy.
 */
export function reload(follow: Follow, out: FollowEffects): Follow {
  const { held } = follow;
  if (held === null) return follow;
  return startModel(
    { ...raise(follow, held), held: null, history: undefined, anchor: held.timeline, sync: null },
    0,
    out,
    held,
  );
}

/** Like {@link reload}, and also forgets every position that the router has heard of, because it may be lost. */
export function startOver(follow: Follow, out: FollowEffects): Follow {
  const forgotten = { held: null, history: undefined, target: null, buffer: noChanges, sync: null };
  return startModel({ ...follow, ...forgotten, anchor: historyOf(follow) }, limits.modelSpreadMs, out);
}

/**
 * Switches between directed delivery and the events of all entities. A request of the other kind is started again.
 * @param entities the entities that the router holds
 */
export function setDirected(
  follow: Follow,
  directed: boolean,
  entities: readonly Entity[],
  out: FollowEffects,
): Follow {
  if (follow.mode.name === 'whole') return follow;
  const { router } = follow.mode;
  const mode: FollowMode = directed ? { name: 'directed', router } : filtered(router, entities);
  const sync = follow.sync?.what === 'model' ? withoutCursor(follow.sync) : follow.sync;
  return resume({ ...follow, mode, sync, buffer: noChanges }, out);
}

/** After a disconnect, no request is outstanding any more. */
export function pause(follow: Follow): Follow {
  const { sync } = follow;
  if (sync === null) return follow;
  // A request that has just failed was lost with the connection, so it does not count against the controller.
  const attempt = sync.request === null ? Math.max(0, sync.attempt - 1) : sync.attempt;
  return { ...follow, sync: { ...sync, request: null, attempt } };
}

export function onSyncTimer(follow: Follow, out: FollowEffects): Follow {
  return follow.sync === null || follow.sync.request !== null ? follow : ask(follow, follow.sync, out);
}

export function onSyncReply(follow: Follow, request: number, outcome: SyncOutcome, out: FollowEffects): Follow {
  const { sync } = follow;
  if (sync === null || sync.request !== request) return follow;
  switch (outcome.what) {
    case 'failed':
      return retry(follow, sync, 0, out);
    case 'not-understood':
      // The changes may be of a kind that only a newer version knows, so fetch the model instead.
      return badReply(follow, sync, out);
    case 'refused':
      if (outcome.error.code === 'snapshot-required') return beginModel(follow, sync, out);
      return retry(follow, sync, retryAfterMs(outcome.error.details), out);
    case 'changes':
      return sync.what === 'changes' ? onChangesReply(follow, sync, outcome, out) : badReply(follow, sync, out);
    case 'model':
      return sync.what === 'model' ? onPage(follow, sync, outcome, out) : badReply(follow, sync, out);
    case 'difference':
      return sync.what === 'model' ? onDifference(follow, sync, outcome, out) : badReply(follow, sync, out);
  }
}

function onChangesReply(follow: Follow, sync: ChangesSync, reply: Reply<'changes'>, out: FollowEffects): Follow {
  const { held } = follow;
  if (held === null) return beginModel(follow, sync, out);
  if (distrust(follow, reply.position, out) !== null) return retry(follow, sync, 0, out);
  if (!comparable(held, reply.position)) return beginModel(raise(follow, reply.position), sync, out);

  let next = follow;
  for (const change of reply.changes.map(toChange)) {
    const relation = relate(next.held, change.position, change.previousIndex);
    if (relation === 'old') continue;
    // An answer with a gap, or from another timeline, is a controller's error: only the whole model is safe then.
    if (relation !== 'next') return beginModel(counted(next, 'badReplies', out), sync, out);
    const applied = apply(next, change, 'sync', out);
    if (applied === null) return beginModel(raise(next, change.position), sync, out, change.position);
    out.push({ effect: 'count', counter: 'changesFetched' });
    next = applied;
  }
  if (reply.more) {
    const progressed = next.held !== null && next.held.index > held.index;
    return progressed ? ask(next, { ...sync, attempt: 0 }, out) : retry(next, sync, 0, out);
  }
  // The answer is complete, so there are no further changes up to the controller's position. Advance to it.
  if (next.held !== null && reply.position.index > next.held.index) {
    out.push({ effect: 'advance', position: reply.position });
    next = { ...next, held: reply.position, history: reply.history };
  }
  next = drain(next, out);
  if (reached(next)) return { ...next, sync: null, target: null };
  const progressed = next.held !== null && next.held.index > held.index;
  if (!progressed && sync.attempt >= limits.unreachedRepliesMax) return giveUp(next, out);
  return retry(next, progressed ? { ...sync, attempt: 0 } : sync, 0, out);
}

/**
 * Abandons a target that no controller reaches, so that the router does not retry for ever. The event that named the
 * target was probably wrong. If it was right, the next event reveals the gap again.
 */
function giveUp(follow: Follow, out: FollowEffects): Follow {
  out.push({ effect: 'count', counter: 'targetsGivenUp' });
  return { ...follow, target: null, buffer: noChanges, sync: null };
}

function onPage(follow: Follow, sync: ModelSync, reply: SyncReply & { what: 'model' }, out: FollowEffects): Follow {
  if (sync.pages === null) {
    if (goesBack(follow, reply.position, out)) return retry(follow, sync, 0, out);
    if (isAbandoned(follow, reply.position)) return onOlderReply(follow, sync, out);
    if (isTooEarly(sync, reply.position)) return retry(follow, sync, 0, out);
  } else if (!isSamePosition(sync.pages.position, reply.position) || isAbandoned(follow, sync.pages.position)) {
    return beginModel(counted(follow, 'pageRestarts', out), sync, out);
  }
  const before = reply.resumed === true ? sync.earlier : sync.pages;
  if (before === undefined) return badReply(follow, sync, out);
  const received = [...(before?.received ?? []), reply.entities];
  const count = (before?.count ?? 0) + reply.entities.length;
  if (count > limits.modelEntitiesMax || (reply.cursor !== null && reply.cursor === sync.pages?.cursor))
    return badReply(follow, sync, out);
  if (reply.cursor !== null) {
    const pages: Pages = {
      controller: reply.controller,
      position: reply.position,
      cursor: reply.cursor,
      received,
      count,
    };
    return ask(follow, { ...sync, attempt: 0, olderReplies: 0, pages, earlier: undefined }, out);
  }
  return catchUp(take({ ...raise(follow, reply.position), sync: null }, received.flat(), reply, out), out);
}

function onDifference(follow: Follow, sync: ModelSync, reply: Reply<'difference'>, out: FollowEffects): Follow {
  const { from, position } = reply;
  if (isAbandoned(follow, position)) return ask(follow, { ...sync, needsPages: true }, out);
  const { held } = follow;
  const fits =
    held !== null && isSamePosition(held, from) && relateTimelines(held.timeline, position.timeline) === 'newer';
  const applied = fits ? apply(follow, toChange({ ...reply, previousIndex: from.index }), 'model', out) : null;
  if (applied === null) return ask(follow, { ...sync, needsPages: true }, out);
  return catchUp({ ...raise(counted(applied, 'continuations', out), position), sync: null }, out);
}

/**
 * After a model or a difference was installed, applies the buffered changes, and requests any that are still missing.
 */
function catchUp(follow: Follow, out: FollowEffects): Follow {
  const drained = drain(follow, out);
  if (reached(drained)) return { ...drained, target: null };
  const within = drained.held !== null && drained.target !== null && comparable(drained.held, drained.target);
  return within ? startChanges(drained, 0, out) : startModel(drained, 0, out);
}

/**
 * Whether the answer must be ignored because the controller has not reached `atLeast` yet. After several attempts any
 * answer is accepted, because a position that no controller reaches must not block the router.
 */
function isTooEarly({ atLeast, attempt }: ModelSync, position: Position): boolean {
  const lags = atLeast !== null && comparable(atLeast, position) && position.index < atLeast.index;
  return lags && attempt < limits.unreachedRepliesMax;
}

/**
 * Replaces the router's model with the fetched one, unless live changes have already brought the router to that
 * position or beyond. A router never moves backwards.
 */
function take(
  follow: Follow,
  entities: readonly Entity[],
  { position, history }: SyncReply & { what: 'model' },
  out: FollowEffects,
): Follow {
  out.push({ effect: 'count', counter: 'resyncs' });
  if (follow.held !== null && comparable(follow.held, position) && follow.held.index >= position.index) return follow;
  const part = follow.mode.name === 'filtered' ? partOf(follow.mode.router, entities) : null;
  out.push({ effect: 'replace', entities, position, part });
  return { ...follow, held: position, history, mode: withPart(follow.mode, part) };
}

/** Whether a model at this position would move the router backwards, or to a conflicting timeline. */
function goesBack(follow: Follow, position: Position, out: FollowEffects): boolean {
  if (distrust(follow, position, out) !== null) return true;
  const { held } = follow;
  return held !== null && comparable(held, position) && position.index < held.index && !isAbandoned(follow, position);
}

/** Whether the router has heard of a newer timeline than that of this position. */
function isAbandoned({ target }: Follow, position: Position): boolean {
  return target !== null && relateTimelines(target.timeline, position.timeline) === 'older';
}

/**
 * Handles an answer whose timeline is older than the one that events have named. The controllers may just be lagging,
 * so the router retries. After several such answers it continues with the controllers' timeline, because a single wrong
 * event must not cut it off.
 */
function onOlderReply(follow: Follow, sync: ModelSync, out: FollowEffects): Follow {
  const olderReplies = sync.olderReplies + 1;
  // The controllers are answering, so earlier failures must not lengthen the backoff.
  const attempt = Math.min(sync.attempt, sync.olderReplies);
  if (olderReplies < limits.olderRepliesMax) return retry(follow, { ...sync, olderReplies, attempt }, 0, out);
  const forgetful = giveUp(follow, out);
  return follow.held === null ? startModel(forgetful, 0, out) : startChanges(forgetful, 0, out);
}

/**
 * Applies a change. Returns null if the change cannot be applied, because it extends the router's part of the model
 * with entities that the router does not have.
 */
function apply(follow: Follow, change: Change, source: Source, out: FollowEffects): Follow | null {
  const { mode } = follow;
  const part = mode.name === 'filtered' ? partAfterAll(mode.part, change.differences) : null;
  if (change.fetch === true || (mode.name === 'filtered' && part === null)) return null;
  out.push({ effect: 'apply', change, source, part });
  return { ...follow, held: change.position, history: change.history, mode: withPart(mode, part) };
}

/** Applies the buffered changes that follow the router's position without a gap. */
function drain(follow: Follow, out: FollowEffects): Follow {
  if (follow.buffer.size === 0) return follow;
  let next = follow;
  let taken = 0;
  for (const change of follow.buffer) {
    const relation = relationOf(next, change);
    if (relation === 'next') {
      const applied = apply(next, change, 'event', out);
      if (applied === null) break;
      out.push({ effect: 'count', counter: 'events' });
      next = applied;
    } else if (relation === 'gap' || relation === 'resync') {
      break;
    }
    taken += 1;
  }
  return { ...next, buffer: follow.buffer.without(taken) };
}

/** Ends a request for changes once live events have closed the gap. */
function settle(follow: Follow): Follow {
  return follow.sync?.what === 'changes' && reached(follow) ? { ...follow, sync: null, target: null } : follow;
}

function reached(follow: Follow): boolean {
  const { held, target } = follow;
  if (held === null) return false;
  return (
    target === null ||
    (comparable(held, target) && held.index >= target.index) ||
    relateTimelines(held.timeline, target.timeline) === 'older'
  );
}

/**
 * Advances `target` to `position` if that is further ahead. If the target moves to another timeline, the buffered
 * changes are dropped.
 */
function raise(follow: Follow, position: Position): Follow {
  const { target } = follow;
  if (isAbandoned(follow, position)) return follow;
  if (target !== null && comparable(target, position)) {
    return position.index > target.index ? { ...follow, target: position } : follow;
  }
  return { ...follow, target: position, buffer: noChanges };
}

function buffer(follow: Follow, change: Change, out: FollowEffects): Follow {
  if (follow.target === null || !comparable(follow.target, change.position)) return follow;
  if (follow.buffer.size >= limits.bufferedChangesMax || follow.buffer.bytes >= limits.bufferedBytesMax) {
    out.push({ effect: 'count', counter: 'bufferOverflows' });
    return { ...follow, buffer: noChanges };
  }
  const kept = follow.buffer.with(change);
  return kept === follow.buffer ? follow : { ...follow, buffer: kept };
}

function startChanges(follow: Follow, waitMs: number, out: FollowEffects): Follow {
  if (follow.sync !== null) return follow;
  const sync: Sync = { what: 'changes', request: null, attempt: 0 };
  if (waitMs === 0) return ask(follow, sync, out);
  out.push({ effect: 'timer', timer: 'sync', minMs: 0, maxMs: waitMs });
  return { ...follow, sync };
}

/** @param spreadMs the router waits a random part of this time, because all routers receive the same event at once */
function startModel(follow: Follow, spreadMs: number, out: FollowEffects, atLeast: Position | null = null): Follow {
  if (follow.sync?.what === 'model') return follow;
  const sync = newModelSync(0, atLeast);
  if (spreadMs === 0) return ask(follow, sync, out);
  out.push({ effect: 'timer', timer: 'sync', minMs: 0, maxMs: spreadMs });
  return { ...follow, sync };
}

/**
 * Fetches the model at `position` or later, because the change at that position extends the router's part with entities
 * that the router does not have.
 */
function takeUpTo(follow: Follow, position: Position, out: FollowEffects): Follow {
  return startModel(follow, limits.modelSpreadMs, out, position);
}

/**
 * Replaces the current request with a request for the model. If the model was already being fetched, asks any
 * controller for a new load after a backoff.
 */
function beginModel(follow: Follow, sync: Sync, out: FollowEffects, atLeast: Position | null = null): Follow {
  if (sync.what === 'changes') return ask(follow, newModelSync(0, atLeast), out);
  return retry(follow, withoutCursor(sync), 0, out);
}

/** Gives up the controller's load, but keeps the pages for the next one. */
function withoutCursor(sync: ModelSync): ModelSync {
  if (sync.pages === null || sync.pages.count === 0) return { ...sync, pages: null };
  const { received, count } = sync.pages;
  const resume = { entities: count, entitiesSum: formatSum(sumOf(received.flat())) };
  return { ...sync, pages: null, earlier: { received, count, resume } };
}

function newModelSync(attempt: number, atLeast: Position | null): ModelSync {
  return { what: 'model', request: null, attempt, pages: null, olderReplies: 0, atLeast };
}

function ask(follow: Follow, sync: Sync, out: FollowEffects): Follow {
  const { held } = follow;
  if (sync.what === 'changes' && held === null) return ask(follow, newModelSync(sync.attempt, null), out);
  const request = follow.requests + 1;
  if (sync.what === 'changes' && held !== null) {
    out.push({ effect: 'ask', request, want: { what: 'changes', after: held }, controller: null });
  } else if (sync.what === 'model') {
    out.push({
      effect: 'ask',
      request,
      want: {
        what: 'model',
        cursor: sync.pages?.cursor ?? null,
        ...(follow.mode.name === 'whole' ? {} : { scope: 'own' as const, configs: true }),
        ...(sync.atLeast === null ? {} : { atLeast: sync.atLeast }),
        ...(sync.earlier && { resume: sync.earlier.resume }),
        ...(held !== null && mayContinue(held, follow.target, sync) ? { from: held } : {}),
      },
      controller: sync.pages?.controller ?? null,
    });
  }
  return { ...follow, requests: request, sync: { ...sync, request } };
}

function mayContinue(held: Position, target: Position | null, { pages, needsPages }: ModelSync): boolean {
  return pages === null && needsPages !== true && target !== null && !comparable(held, target);
}

function retry(follow: Follow, sync: Sync, floorMs: number, out: FollowEffects): Follow {
  const waitMs = backoffMs(sync.attempt, limits.retryWaitMinMs, limits.retryWaitMaxMs);
  out.push(
    { effect: 'count', counter: 'syncRetries' },
    { effect: 'timer', timer: 'sync', minMs: floorMs + waitMs / 4, maxMs: floorMs + waitMs },
  );
  const attempt = Math.min(sync.attempt + 1, 32);
  if (sync.what === 'changes') return { ...follow, sync: { ...sync, request: null, attempt } };
  // A controller that names a time to retry still has the pages, and starting again would add to its load.
  const lost = sync.pages !== null && floorMs === 0 && attempt >= limits.pageAttemptsMax;
  return { ...follow, sync: { ...(lost ? withoutCursor(sync) : sync), request: null, attempt } };
}

function badReply(follow: Follow, sync: Sync, out: FollowEffects): Follow {
  const emptied = sync.what === 'model' ? { ...sync, pages: null, earlier: undefined } : sync;
  return beginModel(counted(follow, 'badReplies', out), emptied, out);
}

function counted(follow: Follow, counter: FollowCounter, out: FollowEffects): Follow {
  out.push({ effect: 'count', counter });
  return follow;
}

/** The reason not to follow the timeline of this position, if there is one. A conflict is also reported. */
function distrust(follow: Follow, { timeline: claimed }: Position, out: FollowEffects): 'stale' | 'conflict' | null {
  const known = historyOf(follow) ?? claimed;
  const relation = relateTimelines(known, claimed);
  if (relation !== 'conflict') return relation === 'older' ? 'stale' : null;
  out.push({ effect: 'count', counter: 'conflicts' }, { effect: 'conflict', known, claimed });
  return relation;
}

function retryAfterMs(details: Readonly<Record<string, unknown>> | undefined): number {
  const given = details?.['retryAfterMs'];
  return typeof given === 'number' && given >= 0 ? Math.min(given, limits.retryWaitMaxMs) : 0;
}
