/**
 * Tracks how routers handle changes: the progress of one change while its screen is open, and the entities that routers
 * reject.
 */

import { endOfRollout } from '../../../../messaging/rules/rollout/events.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { RolloutSummary } from '../../../../messaging/wire/schemas/stages.js';
import { type EndedRollout, isUnfinished } from '../../../../messaging/wire/schemas/stages.js';
import { rolloutsOf } from '../../../../messaging/wire/schemas/status.js';
import { rejectingRouters, servingStatus } from '../../../presentation/rejections.js';
import { rejectionsPollMs, rolloutPollMs, rolloutSettledPollMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest, unread } from '../poll.js';
import { mayAsk, placeOf, type State } from '../state.js';

/** Starts following the change at `of`, or the newest change if `of` is null. */
export function followRollout(state: State, of: Position | null): Step<State> {
  // Refresh the list of routers now, because it may be several seconds old and would contradict the counts.
  const routers = { ...state.routers, notBefore: 0 };
  return pollRollout({ ...state, routers, rollout: { ...unread, of, value: null } });
}

export function pollRollout(state: State): Step<State> {
  const { rollout } = state;
  if (placeOf(state).screen !== 'rollout' || !mayAsk(state) || !isDue(rollout, state.now)) return [state, []];
  const asking = { ...state, rollout: { ...rollout, pending: 1 } };
  const shown = rollout.staged?.rollout;
  if (rollout.of === null && (servingStatus(state)?.rollout !== undefined || (shown != null && isUnfinished(shown))))
    return [
      asking,
      [
        pollRequest({
          verb: 'rollout.get',
          params: { id: shownId(state), details: rollout.staged?.details === undefined },
        }),
      ],
    ];
  const params = { position: rollout.of ?? undefined, prompt: true, list: 'unconcerned' } as const;
  return [asking, [pollRequest({ verb: 'routers.rollout', params })]];
}

/** The id of the rollout to show. The screen stays on an unfinished rollout until it has seen that rollout end. */
function shownId(state: State): string | undefined {
  const { chosen, staged } = state.rollout;
  if (staged?.rollout && isUnfinished(staged.rollout)) return staged.rollout.id;
  return rolloutsOf(servingStatus(state)).some(({ id }) => id === chosen) ? chosen : undefined;
}

/** The unfinished rollouts that the screen lists above the one that it shows. A single one needs no list. */
export function listedRollouts(state: State): readonly RolloutSummary[] {
  const all = rolloutsOf(servingStatus(state));
  return state.rollout.of === null && all.length > 1 ? all : [];
}

export function showRollout(state: State, chosen: string | undefined): Step<State> {
  return pollRollout({ ...state, rollout: { ...unread, of: null, value: null, chosen } });
}

/** The outcome of the last staged rollout; null if none is known, or if the next one has started. */
export function lastRolloutOf(state: State): EndedRollout | null {
  const heard = [...state.nodes.values()].map(({ status }) => status);
  const status = servingStatus(state) ?? heard.find(({ lastRollout }) => lastRollout !== undefined);
  const reported = status?.lastRollout ?? null;
  // The open rollout screen learns of the end before the next status reports it.
  const watched = placeOf(state).screen === 'rollout' ? state.rollout.staged?.rollout : null;
  if (watched == null || (reported !== null && reported.startedAt > watched.startedAt)) return reported;
  return endOfRollout(watched) ?? null;
}

/** The outcome that the Rollout screen shows above the change that it follows. */
export function outcomeShown(state: State): EndedRollout | null {
  return state.rollout.of === null || followsUndo(state) ? lastRolloutOf(state) : null;
}

/** Whether the followed change is the undo of the last rollout, whose progress must not look like a success. */
export function followsUndo(state: State): boolean {
  const last = lastRolloutOf(state);
  const { value } = state.rollout;
  if (last === null || value === null || last.outcome === 'completed') return false;
  return formatPosition(last.position) === formatPosition(value.position);
}

/** The routers of the stages never change, so they are read once for each rollout. */
export function takeStagedRollout(state: State, { request, outcome }: AnswerTo<'rollout.get'>): State {
  const { rollout, now } = state;
  if (rollout.of !== null) return state;
  // The operator has chosen another rollout since the request.
  if (request.params.id !== shownId(state)) return { ...state, rollout: { ...rollout, pending: 0 } };
  if (!outcome.ok) return { ...state, rollout: failed(rollout, now, outcome.error, rolloutSettledPollMs) };
  const view = outcome.value;
  const isSame =
    view.rollout !== null &&
    isUnfinished(view.rollout) &&
    view.rollout.id === rollout.staged?.rollout?.id &&
    view.rollout.stages[0] === rollout.staged.rollout.stages[0];
  const { details } = view.details === undefined && isSame ? (rollout.staged ?? view) : view;
  const staged = { ...view, details };
  const value = view.progress?.routers ?? (isSame ? rollout.value : null);
  return { ...state, rollout: answered({ ...rollout, staged, value }, now, rolloutPollMs) };
}

export function takeRollout(state: State, { request, outcome }: AnswerTo<'routers.rollout'>): State {
  const { rollout, now } = state;
  if (formatPosition(request.params.position ?? null) !== formatPosition(rollout.of)) return state;
  if (!outcome.ok) return { ...state, rollout: failed(rollout, now, outcome.error, rolloutSettledPollMs) };
  const pauseMs = outcome.value.counts.pending > 0 ? rolloutPollMs : rolloutSettledPollMs;
  return { ...state, rollout: answered({ ...rollout, value: outcome.value }, now, pauseMs) };
}

/**
 * Polls the rejected entities only while the leader's status reports a rejecting router, so healthy routers cause no
 * requests.
 */
export function pollRejections(state: State): Step<State> {
  const { rejections } = state;
  if (rejectingRouters(state) === 0) {
    const isStale = rejections.entities.length > 0;
    return [isStale ? { ...state, rejections: { ...rejections, entities: [], notBefore: 0 } } : state, []];
  }
  if (!mayAsk(state) || !isDue(rejections, state.now)) return [state, []];
  const request = pollRequest({ verb: 'routers.rejections', params: {} });
  return [{ ...state, rejections: { ...rejections, pending: 1 } }, [request]];
}

export function takeRejections(state: State, { outcome }: AnswerTo<'routers.rejections'>): State {
  const rejections = outcome.ok
    ? answered({ ...state.rejections, entities: outcome.value.entities }, state.now, rejectionsPollMs)
    : failed(state.rejections, state.now, outcome.error, rejectionsPollMs);
  return { ...state, rejections };
}
