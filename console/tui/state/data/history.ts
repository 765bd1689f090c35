/**
 * The controllers' history of events. It is read when the console starts, after a reconnect and every minute. In
 * between, the events that the console receives are added to it.
 */

import { type Incident, incidentsOf, inSeconds, isOutage } from '../../../../messaging/rules/history/incidents.js';
import { incidentKinds } from '../../../../messaging/rules/history/read.js';
import { firstWithin } from '../../../../messaging/util/json-size.js';
import { type Phrase, volatile } from '../../../../messaging/util/phrase.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { historyKindOf } from '../../../../messaging/wire/history-kinds.js';
import { type EventRow, eventRowOf, isWrite } from '../../../presentation/event-row.js';
import { formatAge } from '../../../presentation/format.js';
import { lastResultOf } from '../last-result.js';
import { eventBytesMax, historyPollMs, historyRetryMs, historyRowsMax } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { type HistoryData, type HistoryRow, type IncidentRow, mayAsk, type State } from '../state.js';

/** Writes and the events of routers can be very frequent. Each is read separately, so that they do not displace other events. */
const requestedKinds = [incidentKinds, ['router'], ['model']] as const;
type Group = 'rare' | 'frequent';

const groupOf = (row: EventRow): Group =>
  incidentKinds.some((kind) => kind === historyKindOf(row.event)) ? 'rare' : 'frequent';

/** The first rows within the limits. Writes and other events can each claim half of the room, so neither displaces the other. */
export function newestEvents(rows: readonly EventRow[], countMax: number): readonly EventRow[] {
  if (firstWithin(rows, countMax, eventBytesMax).length === rows.length) return rows;
  const reserved = [...Map.groupBy(rows, isWrite).values()].flatMap((same) =>
    firstWithin(same, countMax / 2, eventBytesMax / 2),
  );
  const kept = new Set(firstWithin([...new Set([...reserved, ...rows])], countMax, eventBytesMax));
  return rows.filter((row) => kept.has(row));
}

export function pollHistory(state: State): Step<State> {
  const { history, connection, now } = state;
  const missed = history.pending === 0 && history.readAt !== null && history.readAt < connection.since;
  // A failed read does not advance `readAt`, so it would be repeated without a pause if `missed` alone decided.
  if (!mayAsk(state) || !((missed && history.error === null) || isDue(history, now))) return [state, []];
  const effects = requestedKinds.map((kinds) =>
    pollRequest({ verb: 'history.list', params: { kinds: [...kinds], limit: historyRowsMax / 2 } }),
  );
  return [{ ...state, history: { ...history, pending: effects.length, isPartial: false } }, effects];
}

export function takeHistory(state: State, { outcome }: AnswerTo<'history.list'>): State {
  if (!outcome.ok) {
    const { error } = outcome;
    // A missing permission will not change soon, so wait longer.
    const pauseMs = error.code === 'nats-refused' ? historyPollMs : historyRetryMs;
    return { ...state, history: failed({ ...state.history, isPartial: true }, state.now, error, pauseMs) };
  }
  const { events, keptSince, more } = outcome.value;
  const rows = events.map((event) => eventRowOf(event, wallTime(state)));
  const completeSince = Math.max(state.history.completeSince, more ? (rows.at(-1)?.at ?? wallTime(state)) : 0);
  const history = answered({ ...state.history, keptSince, completeSince }, state.now, historyPollMs);
  // If another request of this poll has failed, keep its error and the time of its retry.
  const { isPartial, error, notBefore } = state.history;
  return { ...state, history: withRows(isPartial ? { ...history, error, notBefore } : history, rows) };
}

/** Adds events, which may be in any order. Duplicates are skipped. */
export function withRows(history: HistoryData, rows: readonly EventRow[]): HistoryData {
  let { completeSince } = history;
  const merged = (group: Group): readonly EventRow[] => {
    const ofGroup = rows.filter((row) => groupOf(row) === group);
    if (ofGroup.length === 0) return history[group];
    const held = new Set(history[group].map(({ key }) => key));
    const added = ofGroup.filter((row) => !held.has(row.key));
    if (added.length === 0) return history[group];
    const all = [...added.sort((a, b) => b.at - a.at), ...history[group]];
    // New events are nearly always later than the stored ones, so sorting can usually be skipped.
    const isInOrder = (added.at(-1)?.at ?? 0) >= (history[group][0]?.at ?? 0);
    const kept = newestEvents(isInOrder ? all : all.sort((a, b) => b.at - a.at), historyRowsMax / 2);
    completeSince = Math.max(completeSince, all.find((row, at) => row !== kept[at])?.at ?? 0);
    return kept;
  };
  const rare = merged('rare');
  const frequent = merged('frequent');
  if (rare === history.rare && frequent === history.frequent) return history;
  return { ...history, rare, frequent, completeSince };
}

const incidentsIn = lastResultOf((rare: readonly EventRow[]) => incidentsOf(rare.map(({ event }) => event)));
const rowsOf = lastResultOf((rare: readonly EventRow[], frequent: readonly EventRow[]) =>
  [...incidentsIn(rare).map(rowOfIncident), ...rare, ...frequent].sort((a, b) => b.at - a.at),
);

/** The known incidents, newest first. */
export function knownIncidents({ history }: Pick<State, 'history'>): readonly Incident[] {
  return incidentsIn(history.rare);
}

/** Events and incidents, newest first. An incident is listed above the events that it consists of. */
export function historyRows({ history }: Pick<State, 'history'>): readonly HistoryRow[] {
  return rowsOf(history.rare, history.frequent);
}

export function rowOfIncident(incident: Incident): IncidentRow {
  const { title, cause, startedAt, endedAt, events, id } = incident;
  const last = events.at(-1)?.timestamp;
  const took = endedAt === null ? 'ongoing' : inSeconds(endedAt - startedAt);
  const sentence = `Incident: ${incident.longTitle ?? title}, ${took}: ${cause}`;
  return {
    key: `incident ${id}`,
    incident,
    at: last === undefined ? startedAt : Date.parse(last),
    level: endedAt === null || isOutage(incident) ? 'bad' : 'warn',
    type: 'incident',
    source: '',
    sentence,
    search: sentence.toLowerCase(),
  };
}

/** For example `Last incident: 2 h ago, leader lost, 1.2 s, ended`. */
export interface LastIncident extends Phrase {
  readonly lasts: boolean;
}

/** Null if no incident is known. */
export function lastIncidentOf(state: State): LastIncident | null {
  const [incident] = knownIncidents(state);
  if (incident === undefined) return null;
  const { title, startedAt, endedAt } = incident;
  const ago = formatAge(Math.max(0, wallTime(state) - startedAt));
  return endedAt === null
    ? { ...volatile(ago, (age) => `Incident for ${age}: ${title}`), lasts: true }
    : {
        ...volatile(
          ago,
          (age) =>
            `Last incident: ${age} ago, ${incident.longTitle ?? title}, ${inSeconds(endedAt - startedAt)}, ended`,
        ),
        lasts: false,
      };
}
