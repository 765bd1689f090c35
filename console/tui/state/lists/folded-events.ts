/** Folds the events of an election, of enabled features, of many routers, and of a burst of writes into one row that can be expanded. */

import { inSeconds } from '../../../../messaging/rules/history/incidents.js';
import type { ClusterEvent } from '../../../../messaging/wire/schemas/events.js';
import { authorOf, type EventRow, isWrite, type WriteRow } from '../../../presentation/event-row.js';
import { listed, plural } from '../../../presentation/format.js';
import { countsText } from '../../../presentation/past-changes.js';
import { clean } from '../../../presentation/text.js';
import { historyRows } from '../data/history.js';
import { lastResultOf } from '../last-result.js';
import { type IncidentRow, type State, withView } from '../state.js';
import { matcher } from './search.js';

export interface FoldedRow extends EventRow {
  /** The folded events, newest first. */
  readonly parts?: readonly EventRow[];
}

type ClusterRow = EventRow & { readonly event: ClusterEvent };

/** Events belong to an election only within this time of it. */
const electionMs = 10_000;
const causes: readonly string[] = ['leadership.lost', 'state.is_leaderless', 'quorum.lost', 'nats.reconnected'];
const results: readonly string[] = ['leadership.gained', 'state.has_leader', 'quorum.regained', 'writes.resumed'];
/** A new leader reports within this time which of its peers answer. */
const peersMs = 3_000;

/** Writes of one operator belong to one burst if no longer pause separates them. */
const burstPauseMs = 5_000;
/** The writes of one command follow each other within this time. */
const commandPauseMs = 250;
const burstWritesMin = 3;
/** A burst of this size ends where a command begins to write in another way, so that a bulk delete has its own row. */
const bulkWritesMin = 10;
const namesShownMax = 3;

export const foldedEvents = ({ events, history, view }: State): readonly FoldedRow[] =>
  foldOverview(events.rows, history.completeSince, view.expanded, view.lists['overview.events'].filter);

export const foldedHistory = ({ history, view }: State): readonly (FoldedRow | IncidentRow)[] =>
  foldHistory(historyRows({ history }), history.completeSince, view.expanded, view.lists.history.filter);

/** A router that starts for the first time reports that it has no list of controllers yet. */
const isFirstStart = ({ event }: EventRow): boolean =>
  event.namespace === 'alert' && event.severity === 'info' && event.details[0] === 'router.endpoints.fallback';

const foldOverview = lastResultOf((rows: readonly EventRow[], since: number, expanded: string | null, filter: string) =>
  foldWrites(
    folded(
      foldRouters(
        rows.filter((row) => !isFirstStart(row)),
        expanded,
        filter,
      ),
      expanded,
    ),
    since,
    expanded,
    filter,
  ),
);
const foldHistory = lastResultOf(
  (rows: readonly (EventRow | IncidentRow)[], since: number, expanded: string | null, filter: string) =>
    foldWrites(foldRouters(rows, expanded, filter), since, expanded, filter),
);

/** Routers notice the same cause within this time of one another. */
const routersPauseMs = 15_000;
const routersMin = 5;

const isOfRouter = (row: EventRow | IncidentRow): row is EventRow =>
  'event' in row &&
  (row.event.namespace === 'router' || (row.event.namespace === 'alert' && row.event.alert_source_type === 'router'));

/** Replaces the events that differ only in their router, paths and durations by one row. A filter lists them singly. */
export function foldRouters<Row extends EventRow | IncidentRow>(
  rows: readonly Row[],
  expanded: string | null,
  filter: string,
): readonly (Row | FoldedRow)[] {
  if (filter !== '') return rows;
  const textOf = ({ sentence, source }: EventRow): string =>
    sentence.replace(source, '').replace(/^(?:router )?:? (?:is )?/u, '');
  const ofRouters = rows.flatMap((row): EventRow[] => (isOfRouter(row) ? [row] : []));
  const replaced = new Map<string, readonly FoldedRow[]>();
  for (const equal of Map.groupBy(
    ofRouters,
    (row) => `${row.type} ${textOf(row).replaceAll(/[\d.]+ m?s\b|(?<![\w:/.])\/\S+/gu, '')}`,
  ).values()) {
    const starts = equal.flatMap((row, at) => ((equal[at - 1]?.at ?? Infinity) - row.at > routersPauseMs ? at : []));
    for (const parts of starts.map((from, at) => equal.slice(from, starts[at + 1]))) {
      const [newest] = parts;
      const { size } = new Set(parts.map(({ source }) => source));
      if (newest === undefined || size < routersMin) continue;
      const source = plural(size, 'router');
      const summary = {
        ...newest,
        key: `routers ${parts.at(-1)?.key}`,
        source,
        sentence: `${source}: ${textOf(newest)}`,
      };
      for (const part of parts) replaced.set(part.key, part === newest ? foldRows(summary, parts, expanded) : []);
    }
  }
  return rows.flatMap((row): readonly (Row | FoldedRow)[] => replaced.get(row.key) ?? [row]);
}

/** Replaces each burst of writes by one row. If a filter matches only single writes of a burst, those are listed. */
export function foldWrites<Row extends { readonly key: string }>(
  rows: readonly Row[],
  completeSince: number,
  expanded: string | null = null,
  filter = '',
): readonly (Row | FoldedRow)[] {
  const writes = rows.flatMap((row): WriteRow[] => (isWrite(row) ? [row] : []));
  const matches = matcher(filter);
  const replaced = new Map<string, readonly FoldedRow[]>();
  for (const parts of burstsOf(writes)) {
    const newest = parts[0];
    const oldest = parts.at(-1);
    if (newest === undefined || oldest === undefined || parts.length < burstWritesMin) continue;
    const isCut = completeSince > 0 && oldest.at - completeSince <= burstPauseMs;
    const summary = { ...newest, ...describeBurst(parts, isCut), key: `writes ${oldest.key}` };
    if (matches !== null && !matches(summary.search)) continue;
    for (const part of parts) replaced.set(part.key, part === newest ? foldRows(summary, parts, expanded) : []);
  }
  return rows.flatMap((row): readonly (Row | FoldedRow)[] => replaced.get(row.key) ?? [row]);
}

/** Events do not name their command, so writes are grouped by their author and time. Each burst is newest first. */
function burstsOf(writes: readonly WriteRow[]): readonly (readonly WriteRow[])[] {
  const bursts: WriteRow[][] = [];
  for (const ofAuthor of Map.groupBy(writes.toReversed(), ({ event }) => authorOf(event)).values()) {
    let burst: WriteRow[] = [];
    for (const write of ofAuthor) {
      const pauseMs = write.at - (burst.at(-1)?.at ?? Number.NEGATIVE_INFINITY);
      const isAlike =
        burst.length < bulkWritesMin || burst.some(({ event }) => event.eventType === write.event.eventType);
      if (pauseMs > (isAlike ? burstPauseMs : commandPauseMs)) {
        burst = [];
        bursts.push(burst);
      }
      burst.push(write);
    }
  }
  return bursts.map((burst) => burst.reverse());
}

/** For example `deleted 39 routers by alice: edge-40, edge-39, edge-38, …`. If `isCut`, earlier writes may be missing. */
function describeBurst(parts: readonly WriteRow[], isCut: boolean): Pick<EventRow, 'type' | 'sentence' | 'search'> {
  const writes = parts.map(({ event }) => {
    const { kind = event.entityType, name = '' } = event.finalState ?? event.initialState ?? {};
    return { type: event.eventType, kind, name, by: authorOf(event) };
  });
  const counts = [...Map.groupBy(writes, ({ type, kind }) => `${type} ${kind}`).values()].flatMap((same) =>
    same.slice(0, 1).map(({ type, kind }) => ({ type, kind, count: same.length })),
  );
  const names = [...new Set(writes.map(({ name }) => name))];
  const shown = names.length > namesShownMax ? [...names.slice(0, namesShownMax), '…'] : names;
  const type = plural(parts.length, 'write');
  const what = `${countsText(counts)}${isCut ? ' or more' : ''}${writes[0]?.by ? ` by ${writes[0].by}` : ''}`;
  return { type, sentence: clean(`${what}: ${shown.join(', ')}`), search: `${type} ${what}` };
}

export function toggleFold(state: State, { key }: FoldedRow): State {
  return withView(state, { expanded: state.view.expanded === key ? null : key });
}

function folded(rows: readonly EventRow[], expanded: string | null): readonly FoldedRow[] {
  const ofCluster = rows.filter((row): row is ClusterRow => row.event.namespace === 'cluster');
  const wins = ofCluster.filter(({ type }) => type === 'leadership.gained');
  const replaced = new Map<EventRow, readonly FoldedRow[]>();
  for (const [win, parts] of Map.groupBy(ofCluster, (row) => electionOf(row, wins))) {
    if (win === undefined || parts.length === 1) continue;
    for (const part of parts) replaced.set(part, part === win ? electionRows(win, parts, expanded) : []);
  }
  const gates = ofCluster.filter(({ type }) => type === 'gate.raised');
  if (gates.length > 1)
    for (const gate of gates) replaced.set(gate, gate === gates[0] ? gateRows(gate, gates, expanded) : []);
  return rows.flatMap((row) => replaced.get(row) ?? row);
}

/** The `leadership.gained` of the event's election. A loss that no later election has repaired is never folded. */
function electionOf(
  { type, at, source, event: { term = 0 } }: ClusterRow,
  wins: readonly ClusterRow[],
): ClusterRow | undefined {
  const near = wins.filter((win) => Math.abs(win.at - at) <= electionMs);
  if (results.includes(type)) return near.find((win) => win.event.term === term);
  // A former leader may learn of its successor's term only after the election.
  const hasDeposed = (win: ClusterRow): boolean => win.event.term === term && win.source !== source;
  if (causes.includes(type)) return near.findLast((win) => win.at >= at || hasDeposed(win));
  return type.startsWith('peer.') ? near.find((win) => win.at <= at && at - win.at <= peersMs) : undefined;
}

function electionRows(win: ClusterRow, parts: readonly ClusterRow[], expanded: string | null): readonly FoldedRow[] {
  const key = `election ${win.key}`;
  const waitedMs = parts.find(({ type }) => type === 'writes.resumed')?.event.waitedMs;
  const silent = parts.flatMap(({ type, event }) => (type === 'peer.disconnected' ? (event.peers ?? []) : []));
  const facts = [
    win.sentence,
    ...(parts.some(({ type }) => type === 'nats.reconnected') ? ['the connection to NATS was lost'] : []),
    ...(silent.length === 0 ? [] : [clean(`no answer from ${listed(silent.map(({ id }) => id))}`)]),
    ...(waitedMs === undefined ? [] : [`writes waited ${inSeconds(waitedMs)}`]),
  ];
  const summary: FoldedRow = {
    ...win,
    key,
    level: silent.length > 0 || parts.some(({ level }) => level === 'bad') ? 'warn' : 'ok',
    type: `election, ${parts.length} events`,
    sentence: facts.join('; '),
    search: `election ${parts.map(({ search }) => search).join(' ')}`,
  };
  return foldRows(summary, parts, expanded);
}

function gateRows(newest: ClusterRow, parts: readonly ClusterRow[], expanded: string | null): readonly FoldedRow[] {
  const sentence = `${parts.length} features were enabled`;
  const search = `${sentence} ${parts.map((part) => part.search).join(' ')}`;
  return foldRows({ ...newest, key: 'features', type: 'features', sentence, search }, parts, expanded);
}

function foldRows(row: EventRow, parts: readonly EventRow[], expanded: string | null): readonly FoldedRow[] {
  const summary = { ...row, parts, sentence: `${row.key === expanded ? '[-]' : '[+]'} ${row.sentence}` };
  if (row.key !== expanded) return [summary];
  return [
    summary,
    ...parts.map((part, at) => ({ ...part, sentence: ` ${at === parts.length - 1 ? '└' : '├'}  ${part.sentence}` })),
  ];
}
