/** Polls which changes the open router runs, or the routers of the open config. */
import { runningPollMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest, unread } from '../poll.js';
import { mayAsk, placeOf, type RunningData, type State } from '../state.js';

function subjectOf(state: State): RunningData['of'] {
  const place = placeOf(state);
  if (place.screen === 'router') return { router: place.router };
  return place.screen === 'entity' && (place.kind === 'config' || place.kind === 'router')
    ? { [place.kind]: place.id }
    : {};
}

const isSame = (one: RunningData['of'], other: RunningData['of']): boolean =>
  one.router === other.router && one.config === other.config;

export function pollRunning(given: State): Step<State> {
  const of = subjectOf(given);
  const state = isSame(of, given.running.of) ? given : { ...given, running: { ...unread, of, rows: [] } };
  if (isSame(of, {}) || !mayAsk(state) || !isDue(state.running, state.now)) return [state, []];
  const request = pollRequest({ verb: 'routers.list', params: { configs: of } });
  return [{ ...state, running: { ...state.running, pending: 1 } }, [request]];
}

export function takeRunning(state: State, { request, outcome }: AnswerTo<'routers.list'>): State {
  if (!isSame(request.params.configs ?? {}, state.running.of)) return state;
  const running = outcome.ok
    ? answered({ ...state.running, rows: outcome.value.configs?.rows ?? [] }, state.now, runningPollMs)
    : failed({ ...state.running, rows: [] }, state.now, outcome.error, runningPollMs);
  return { ...state, running };
}
