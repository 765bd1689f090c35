/** Reads the history that the controllers keep, page by page, each event once. */
import type { ApiClient } from '../../clients/api/client.js';
import { eventKeyOf, type HistoryKind } from '../../wire/history-kinds.js';
import type { ApiParams } from '../../wire/schemas/api.js';
import type { QuorateEvent } from '../../wire/schemas/events.js';
import type { HistoryPage } from '../../wire/schemas/history.js';
import { type Incident, incidentsOf } from './incidents.js';

export type HistoryQuery = Omit<ApiParams<'history.list'>, 'before'>;

type Before = NonNullable<ApiParams<'history.list'>['before']>;

/** Yields pages of past events, newest first. `query.limit` is the number of events in a page. */
export async function* historyPages(client: ApiClient, query: HistoryQuery): AsyncGenerator<HistoryPage, void> {
  const seen = new Set<string>();
  let before: Before | undefined;
  for (;;) {
    const page = await client.request('history.list', { ...query, before });
    before = afterPage(page.events, before);
    const events = page.events.filter((event) => !seen.has(eventKeyOf(event)));
    for (const event of events) seen.add(eventKeyOf(event));
    yield { ...page, events };
    if (!page.more || page.events.length === 0) return;
  }
}

/** All events that match, newest first, at most `eventsMax`. */
export async function readHistory(
  client: ApiClient,
  query: HistoryQuery,
  eventsMax: number,
): Promise<{ readonly events: readonly QuorateEvent[]; readonly keptSince: number | null }> {
  const events: QuorateEvent[] = [];
  let keptSince: number | null = null;
  for await (const page of historyPages(client, query)) {
    events.push(...page.events);
    keptSince = page.keptSince;
    if (events.length >= eventsMax) break;
  }
  return { events: events.slice(0, eventsMax), keptSince };
}

/** The cursor for the next page: the oldest event and the lowest index of a model change in all pages so far. */
function afterPage(events: readonly QuorateEvent[], before: Before | undefined): Before {
  const event = events.findLast(({ namespace }) => namespace !== 'entityChange');
  const change = events.findLast((each) => each.namespace === 'entityChange');
  return {
    event: event === undefined ? before?.event : { at: Date.parse(event.timestamp), id: event.event_id },
    change: change?.namespace === 'entityChange' ? change.position.index : before?.change,
  };
}

/** Kinds of events that incidents are made of. */
export const incidentKinds = ['alert', 'election', 'member', 'operation'] as const satisfies readonly HistoryKind[];
const incidentEventsMax = 20_000;

export async function readIncidents(
  client: ApiClient,
  query: Pick<HistoryQuery, 'since' | 'until'>,
): Promise<{ readonly incidents: readonly Incident[]; readonly keptSince: number | null }> {
  const { events, keptSince } = await readHistory(
    client,
    { ...query, kinds: [...incidentKinds], limit: 500 },
    incidentEventsMax,
  );
  return { incidents: incidentsOf(events), keptSince };
}
