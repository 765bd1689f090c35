/**
 * Reads the whole journal, page by page, while the list of changes is open. Later reads begin at the newest change, and
 * end where they reach the rows that are already listed.
 */

import { firstWithin } from '../../../../messaging/util/json-size.js';
import { memoized } from '../../../../messaging/util/memoize.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { PastChange } from '../../../../messaging/wire/schemas/changes.js';
import { listingOf } from '../../../client/past-change.js';
import { aimedText } from '../../../presentation/aimed-commands.js';
import { newestChange } from '../../../presentation/columns/routers.js';
import { formatCount } from '../../../presentation/format.js';
import { changeText } from '../../../presentation/past-changes.js';
import { changeBytesMax, changesFirstLimit, changesMax, changesPageLimit, changesPollMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { type ChangeList, type ChangesOf, mayAsk, placeOf, type State, unreadChanges } from '../state.js';

const isSame = (one: ChangesOf, other: ChangesOf): boolean => one?.kind === other?.kind && one?.id === other?.id;

/** Requests the list of changes. Rows that belong to another entity are cleared while the request is pending. */
export function readChanges(state: State, of: ChangesOf): Step<State> {
  const held = isSame(state.changes.of, of) ? state.changes : unreadChanges;
  return readPage(state, { ...held, of, reading: null });
}

function readPage(state: State, changes: ChangeList): Step<State> {
  const { of, reading } = changes;
  // The first page is small, because the files of a page are fetched before it is shown.
  const limit = reading === null ? changesFirstLimit : changesPageLimit;
  const params = { ...listingOf(of?.kind), limit, kind: of?.kind, ref: of?.id, before: reading?.before, trimmed: true };
  return [{ ...state, changes: { ...changes, pending: 1 } }, [pollRequest({ verb: 'model.history', params })]];
}

export function takeChanges(state: State, { request, outcome }: AnswerTo<'model.history'>): Step<State> {
  const { of, reading, rows: held } = state.changes;
  const { kind, ref, before } = request.params;
  if (kind !== of?.kind || ref !== of?.id || before !== reading?.before) return [state, []];
  if (!outcome.ok)
    return [
      { ...state, changes: failed({ ...state.changes, reading: null, position: null }, state.now, outcome.error) },
      [],
    ];
  const { changes: page, forgotten, next, position } = outcome.value;
  const known = { ...state.changes, forgotten, ...(reading === null && { position }) };
  if (reading?.newest.length === 0) return withChanges(state, known, [...held, ...page], next);
  const newest = [...(reading?.newest ?? []), ...page];
  if (next === null || held.length === 0) return withChanges(state, known, newest, next);
  const last = formatPosition(newest.at(-1)?.position ?? null);
  const joint = held.findIndex((row) => formatPosition(row.position) === last);
  if (joint !== -1)
    return withChanges(state, known, [...newest.slice(0, -1), ...held.slice(joint)], known.next, known.more);
  const hasRoom = firstWithin(newest, changesMax, changeBytesMax).length === newest.length;
  return hasRoom
    ? readPage(state, { ...known, reading: { before: next, newest } })
    : withChanges(state, known, newest, next);
}

/** Lists the rows, and asks for the older ones. */
function withChanges(
  state: State,
  known: ChangeList,
  all: readonly PastChange[],
  cursor: number | null,
  more = cursor !== null,
): Step<State> {
  const rows = firstWithin(all, changesMax, changeBytesMax);
  const isCut = rows.length < all.length;
  const next = isCut ? null : cursor;
  const changes = answered({ ...known, rows, next, more: more || isCut, reading: null }, state.now, changesPollMs);
  return next !== null && placeOf(state).screen === 'changes'
    ? readPage(state, { ...changes, reading: { before: next, newest: [] } })
    : [{ ...state, changes }, []];
}

/** Why a filter without a result proves nothing yet; null if the whole journal was searched. */
export function unsearchedChanges({ changes: { rows, more, next, reading, error }, origin }: State): string | null {
  const searched = `Searched the newest ${formatCount(rows.length)} changes`;
  if (error !== null) return `Unknown: not all changes could be read: ${error.message}`;
  if (next !== null || reading !== null) return `${searched}; reading more ...`;
  return more ? aimedText(`${searched}. \`quorate model history\` lists the older ones.`, origin.aim) : null;
}

/** Caches the texts, because the filter is applied again after every page. */
export const changeSearchText = memoized((row: PastChange): string => {
  const { position, by, entity } = row;
  return `${formatPosition(position)} ${by} ${changeText(row)} ${entity.id} ${entity.name}`;
});

/** Reads the list only while its screen is open, and only if it is incomplete or the model has changed. */
export function pollChanges(state: State): Step<State> {
  const place = placeOf(state);
  const isWanted = place.screen === 'changes' && mayAsk(state) && isDue(state.changes, state.now) && isOutdated(state);
  return isWanted ? readChanges(state, place.of) : [state, []];
}

function isOutdated(state: State): boolean {
  const { next, position } = state.changes;
  const newest = newestChange(state);
  const isNewer =
    newest !== null && (newest.index > (position?.index ?? -1) || newest.timeline.epoch !== position?.timeline.epoch);
  return position === null || next !== null || isNewer;
}
