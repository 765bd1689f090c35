import { formatPosition } from '../../../messaging/position.js';
import type { PastChange } from '../../../messaging/schemas/changes.js';
import { formatAge, formatTime } from '../../presentation/format.js';
import { changeText } from '../../presentation/past-changes.js';
import { changesPollMs, changesShownMax } from '../limits.js';
import type { Answer, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { type ChangesOf, mayAsk, placeOf, type State, unreadChanges } from '../state.js';
import { type Column, newestChange, none } from './columns.js';

const isSame = (one: ChangesOf, other: ChangesOf): boolean => one?.kind === other?.kind && one?.id === other?.id;

/** Requests the list. Rows of another entity are not shown meanwhile. */
export function readChanges(state: State, of: ChangesOf): Step<State> {
  const held = isSame(state.changes.of, of) ? state.changes : unreadChanges;
  const params = { limit: changesShownMax, ...(of === null ? {} : { kind: of.kind, ref: of.id }) };
  return [{ ...state, changes: { ...held, of, pending: 1 } }, [pollRequest({ verb: 'model.history', params })]];
}

export function takeChanges(state: State, answer: Extract<Answer, { verb: 'model.history' }>): Step<State> {
  const { of } = state.changes;
  const { kind, ref } = answer.request.params;
  if (kind !== of?.kind || ref !== of?.id) return [state, []];
  if (!answer.outcome.ok) return [{ ...state, changes: failed(state.changes, state.now, answer.outcome.error) }, []];
  const { changes: rows, forgotten, next, position } = answer.outcome.value;
  const changes = { ...state.changes, rows, forgotten, position, more: next !== null };
  return [{ ...state, changes: answered(changes, state.now, changesPollMs) }, []];
}

/** Reads the list only while its screen is open, and only if the model has changed. */
export function pollChanges(state: State): Step<State> {
  const place = placeOf(state);
  const isWanted = place.screen === 'changes' && mayAsk(state) && isDue(state.changes, state.now) && isOutdated(state);
  return isWanted ? readChanges(state, place.of) : [state, []];
}

function isOutdated(state: State): boolean {
  const { readAt, position } = state.changes;
  const newest = newestChange(state);
  const isNewer =
    newest !== null && (newest.index > (position?.index ?? -1) || newest.timeline.epoch !== position?.timeline.epoch);
  return readAt === null || isNewer;
}

export const changeColumns: readonly Column<PastChange>[] = [
  {
    key: 'position',
    title: 'Change',
    width: 9,
    widthMax: 14,
    names: true,
    cell: (row) => ({ text: formatPosition(row.position), tone: 'strong' }),
    // Indexes begin anew after a migration, so the epoch comes first.
    by: ({ position }) => [position.timeline.epoch, position.index].map((n) => String(n).padStart(16, '0')).join(),
  },
  {
    key: 'when',
    title: 'When',
    width: 19,
    dropOrder: 2,
    cell: (row) => ({ text: formatTime(row.at), tone: 'dim' }),
    by: (row) => row.at,
  },
  {
    key: 'age',
    restless: true,
    title: 'Ago',
    width: 7,
    align: 'right',
    dropOrder: 1,
    cell: (row, state) => ({ text: formatAge(Math.max(0, state.now - row.at)) }),
    by: (row) => -row.at,
  },
  {
    key: 'who',
    title: 'Who',
    width: 8,
    widthMax: 20,
    cell: (row) => (row.by === '' ? none : { text: row.by }),
    by: (row) => row.by,
  },
  {
    key: 'what',
    title: 'What',
    width: 36,
    widthMax: 200,
    cell: (row) => ({ text: changeText(row) }),
    by: changeText,
  },
];
