/** Shows live events, and past events that the controllers have stored. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { type HistoryQuery, historyPages } from '../../messaging/rules/history/read.js';
import { boundedCache } from '../../messaging/util/caches.js';
import { jsonBytes } from '../../messaging/util/json-size.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { type HistoryKind, historyKindOf } from '../../messaging/wire/history-kinds.js';
import { formatPosition, type Position } from '../../messaging/wire/position.js';
import { protocolVersion } from '../../messaging/wire/protocol.js';
import type { EntityChangeEvent, QuorateEvent } from '../../messaging/wire/schemas/events.js';
import type { HistoryPage, JournalCut } from '../../messaging/wire/schemas/history.js';
import { entityTypeOfKind, type ModelChange } from '../../messaging/wire/schemas/model.js';
import { pageLimit } from '../client/read-routers.js';
import { eventRowOf } from '../presentation/event-row.js';
import { formatCount, formatTime } from '../presentation/format.js';
import { cutNotes } from '../presentation/journal-cut.js';
import { fitted } from '../presentation/text.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import { aborted, type CommandContext, usageError } from '../terminal/context.js';
import { type Output, styleOf } from '../terminal/output.js';

interface Wanted {
  readonly kinds: HistoryKind[] | undefined;
  readonly namespaces: readonly string[] | undefined;
  readonly types: readonly string[] | undefined;
  readonly routers: readonly string[] | undefined;
  readonly count: number | undefined;
}

export interface EventOptions extends ClientSettings, Wanted {
  readonly since?: { readonly index: number } | { readonly at: number };
  readonly until?: number;
  readonly once: boolean;
}

export async function showEvents(context: CommandContext, given: EventOptions): Promise<void> {
  const { since, until } = given;
  if (given.once && since === undefined && until === undefined)
    throw usageError(
      '--no-follow without --since has nothing to show',
      'Give --since 2h or --since INDEX, or leave --no-follow out.',
    );
  if (until !== undefined && typeof since === 'object' && 'index' in since)
    throw usageError('--until cannot be used with an index', 'Give --since a time too, such as 2h.');
  return withSession(context, given, async (session) => {
    const { out } = context;
    const signal = out.whileRead(context.signal);
    const done = new AbortController();
    const end = (): void => done.abort();
    signal.addEventListener('abort', end);
    const show = eventPrinter(out, given, end);
    void warnOfGaps(context, session);
    if (since === undefined && until === undefined)
      return aborted(done.signal).finally(session.client.watchEvents(show));
    const once = given.once || until !== undefined;
    const read = async (): Promise<void> => {
      const from = since !== undefined && 'at' in since ? since.at : 0;
      const cuts = await (since !== undefined && 'index' in since
        ? readChanges(session.client, since.index, show, done.signal)
        : readPast(context, session, { since: from, until, kinds: given.kinds }, show));
      const notes = cuts.flatMap((cut) => cutNotes(cut, from));
      for (const note of notes) out.note(note);
      // Stdout holds only events.
      if (out.json && !out.quiet && once && notes.length > 0) out.printAside({ cuts, notes });
    };
    return replay(session, read, once, show, done.signal);
  });
}

/** Maximum number and size of past events, which are all collected in memory before they are shown. */
export const pastEventsMax = 50_000;
export const pastBytesMax = 128 * 1024 * 1024;
/** Number of recent events whose keys are kept to detect duplicates. */
const keysMax = 10_000;

function eventPrinter(out: Output, wanted: Wanted, end: () => void): (event: QuorateEvent) => void {
  const seen = boundedCache<string, true>(keysMax);
  let shown = 0;
  return (event) => {
    const row = eventRowOf(event, Date.now());
    if (seen.has(row.key) || !matches(event, wanted) || shown === wanted.count) return;
    seen.set(row.key, true);
    if (out.json) out.printJsonLine(event);
    else out.print(eventLine(out, event));
    shown += 1;
    if (shown === wanted.count) end();
  };
}

function matches(event: QuorateEvent, { kinds, namespaces: names, types, routers }: Wanted): boolean {
  const type =
    event.namespace === 'router' ? event.event_type : event.namespace === 'alert' ? event.severity : event.eventType;
  return (
    (kinds?.includes(historyKindOf(event)) ?? true) &&
    (names?.includes(event.namespace) ?? true) &&
    (types?.includes(type) ?? true) &&
    (routers?.includes(routerOf(event) ?? '') ?? true)
  );
}

function routerOf(event: QuorateEvent): string | undefined {
  switch (event.namespace) {
    case 'router':
      return event.router_id;
    case 'alert':
      return event.alert_source_type === 'router' ? event.alert_source_id : event.related_entities['router'];
    case 'entityChange': {
      const entity = event.finalState ?? event.initialState;
      return entity?.kind === 'router' ? entity.id : undefined;
    }
    case 'cluster':
      return undefined;
  }
}

export function eventLine(out: Output, event: QuorateEvent): string {
  const row = eventRowOf(event, Date.now());
  if (out.format === 'name') return row.event.event_id;
  const time = out.isTerminal ? timeOf(row.at) : new Date(row.at).toISOString();
  return `${out.style('dim', time)}  ${out.style(styleOf(row.level), fitted(row.type, 22))}  ${fitted(row.source, 12)}  ${row.sentence}`;
}

/** Local time, with the day if that is not today. */
function timeOf(at: number): string {
  const [day, time = ''] = formatTime(at).split(' ');
  return day === formatTime(Date.now()).slice(0, 10) ? time : `${day} ${time}`;
}

/**
 * Shows past events, and then live events unless `once` is set. It subscribes before it reads the past, so that no
 * event is missed; the printer drops the duplicates.
 */
async function replay(
  { client }: Session,
  readBefore: () => Promise<void>,
  once: boolean,
  show: (event: QuorateEvent) => void,
  done: AbortSignal,
): Promise<void> {
  const waiting: QuorateEvent[] = [];
  let live = false;
  const stop = client.watchEvents((event) => {
    if (live) show(event);
    else waiting.push(event);
  });
  try {
    await readBefore();
    live = true;
    if (once) return;
    for (const event of waiting) show(event);
    await aborted(done);
  } finally {
    stop();
  }
}

/** NATS keeps no events for a client that has lost its server, or the route to the leader. */
async function warnOfGaps({ out }: CommandContext, { connection }: Session): Promise<void> {
  for await (const { type } of connection.status())
    if (type === 'reconnect')
      out.warn(`reconnected through ${connection.getServer()}, so events may be missing here; --since shows past ones`);
}

/** Shows the past events that the controllers have stored, oldest first. */
async function readPast(
  { out }: CommandContext,
  { client }: Session,
  query: { readonly since: number; readonly until: number | undefined; readonly kinds: HistoryKind[] | undefined },
  show: (event: QuorateEvent) => void,
): Promise<readonly JournalCut[]> {
  const reading = newestEvents(client, { ...query, limit: pageLimit });
  const { events, keptSince, more, trimmedUntil, cuts = [] } = await out.during('Reading the history', reading);
  if (query.since > 0 && (keptSince === null || keptSince > query.since))
    out.note(`The history ${keptSince === null ? 'is empty' : `begins at ${formatTime(keptSince)}`}.`);
  if (trimmedUntil !== undefined && trimmedUntil >= query.since)
    out.note(
      `Large changes up to ${formatTime(trimmedUntil)} are left out, because their values are not kept. \`quorate model history\` lists them.`,
    );
  if (more) out.warn(`only the newest ${formatCount(events.length)} events are shown`);
  for (const event of events.toReversed()) show(event);
  return cuts;
}

/** Joins the pages of the history, until they reach one of the limits. */
async function newestEvents(client: ApiClient, query: HistoryQuery): Promise<HistoryPage> {
  const events: QuorateEvent[] = [];
  let joined: HistoryPage = { events, more: false, keptSince: null };
  let bytes = 0;
  for await (const page of historyPages(client, query)) {
    events.push(...page.events);
    joined = { ...page, events };
    bytes += jsonBytes(page.events);
    if (events.length >= pastEventsMax || bytes >= pastBytesMax) break;
  }
  return joined;
}

async function readChanges(
  client: ApiClient,
  since: number,
  show: (event: QuorateEvent) => void,
  done: AbortSignal,
): Promise<readonly JournalCut[]> {
  let after = since === 0 ? null : await positionAt(client, since);
  while (!done.aborted) {
    const page = await client.request('model.changes', { after, limit: pageLimit }).catch(explainTooOld);
    for (const change of page.changes) show(asEvent(change));
    const last = page.changes.at(-1);
    if (!page.more || last === undefined) break;
    after = last.position;
  }
  if (since > 0) return [];
  // Each page of the history names its cuts, also an empty one. A controller without a history names none.
  const empty = await client
    .request('history.list', { kinds: ['model'], until: 1 }, { retry: false })
    .catch(() => null);
  return empty?.cuts ?? [];
}

/** Turns an index into a position, assuming that it refers to the controllers' current timeline. */
async function positionAt(client: ApiClient, index: number): Promise<Position> {
  const { position } = await client.request('model.changes', { after: null, limit: 1 });
  return { ...position, index };
}

function explainTooOld(error: unknown): never {
  if (!(error instanceof QuorateError) || error.code !== 'snapshot-required') throw error;
  throw new QuorateError('snapshot-required', 'the controllers no longer keep changes that old', {
    remedy: 'Give a later index; --since 0 begins with the oldest change that is kept.',
    cause: error,
  });
}

/** Turns a change from the journal into the event that was published for it. */
function asEvent(change: ModelChange): EntityChangeEvent {
  const { entity, position, previousIndex, type, at = entity.updatedAt, by } = change;
  return {
    v: protocolVersion,
    namespace: 'entityChange',
    event_src_id: 'journal',
    event_id: formatPosition(position),
    eventId: formatPosition(position),
    timestamp: new Date(at).toISOString(),
    eventType: type,
    entityType: entityTypeOfKind[entity.kind] ?? entity.kind,
    metadata: by === undefined ? undefined : { author: { type: 'operator', id: by, name: by } },
    initialState: type === 'deleted' ? entity : null,
    finalState: type === 'deleted' ? null : entity,
    position,
    previousIndex,
  };
}
