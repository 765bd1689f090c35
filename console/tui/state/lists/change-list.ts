import { newestChange } from '../../../presentation/columns/routers.js';
import { changesPollMs, changesShownMax } from '../limits.js';
import type { Answer, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { type ChangesOf, mayAsk, placeOf, type State, unreadChanges } from '../state.js';

const isSame = (one: ChangesOf, other: ChangesOf): boolean => one?.kind === other?.kind && one?.id === other?.id;

/** Requests the list of changes. Rows that belong to another entity are cleared while the request is pending. */
export function readChanges(state: State, of: ChangesOf): Step<State> {
  const held = isSame(state.changes.of, of) ? state.changes : unreadChanges;
  const params = { limit: changesShownMax, kind: of?.kind, ref: of?.id, trimmed: true };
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
