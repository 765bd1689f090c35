/** Backfills the events and the charts with the controllers' records of the minutes before the console started. */

import { isFresh, leaderOf } from '../../../../messaging/rules/health/judge/members.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { isRetryable, QuorateError } from '../../../../messaging/wire/errors.js';
import { eventsMax, historyRetryMs, seriesMax } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { mayAsk, type State } from '../state.js';
import { newestEvents } from './history.js';
import { withPast } from './metrics.js';

/** The list of events reaches back as far as the charts. */
const pastMs = seriesMax * 1_000;

/** Adds the recent events from the history to the events that the console has received. */
export function withPastEvents(state: State, { outcome }: AnswerTo<'history.list'>): State {
  if (!outcome.ok) return state;
  const { events, history } = state;
  const recent = [...history.rare, ...history.frequent].filter(({ at }) => at >= wallTime(state) - pastMs);
  const known = new Set(events.rows.map(({ key }) => key));
  const added = recent.filter(({ key }) => !known.has(key));
  const all = [...events.rows, ...added].sort((a, b) => b.at - a.at);
  const rows = added.length === 0 ? events.rows : newestEvents(all, eventsMax);
  return { ...state, events: { ...events, rows } };
}

/**
 * Requests past metrics from each controller once, one at a time. The leader is asked first, because the overview shows
 * its rates.
 */
export function pollPastMetrics(state: State): Step<State> {
  const { pastMetrics } = state;
  if (!mayAsk(state) || !isDue(pastMetrics, state.now)) return [state, []];
  const waiting = [...state.nodes.values()].filter(
    (record) => isFresh(state, record) && !pastMetrics.settled.includes(record.status.node),
  );
  if (waiting.length === 0) return [state, []];
  const leader = leaderOf(state)?.record.status.node;
  const node = (waiting.find(({ status }) => status.node === leader) ?? waiting[0])?.status.node ?? '';
  return [
    { ...state, pastMetrics: { ...pastMetrics, pending: 1 } },
    [pollRequest({ verb: 'metrics.recent', node, params: {} })],
  ];
}

export function takePastMetrics(state: State, answer: AnswerTo<'metrics.recent'>): State {
  const { request, outcome } = answer;
  const { pastMetrics, now } = state;
  if (!outcome.ok && isRetryable(QuorateError.fromWire(outcome.error)))
    return { ...state, pastMetrics: failed(pastMetrics, now, outcome.error, historyRetryMs) };
  // A rejected request is not retried, for example if the permissions predate this verb. The charts then begin at the
  // console's start.
  const settled = [...pastMetrics.settled.filter((node) => state.nodes.has(node)), request.node];
  const next = { ...state, pastMetrics: answered({ ...pastMetrics, settled }, now, 0) };
  const record = state.nodes.get(request.node);
  if (!outcome.ok || record === undefined) return next;
  const measured = withPast(record.measured, outcome.value, now);
  return { ...next, nodes: new Map(state.nodes).set(request.node, { ...record, measured }) };
}
