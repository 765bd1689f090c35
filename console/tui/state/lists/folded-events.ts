/** Folds the events of each election, and of enabled features, into one row of the overview that can be expanded. */
import { inSeconds } from '../../../../messaging/history/incidents.js';
import type { ClusterEvent } from '../../../../messaging/schemas/events.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { listed } from '../../../presentation/format.js';
import { clean } from '../../../presentation/text.js';
import { type State, withView } from '../state.js';

export interface FoldedRow extends EventRow {
  /** The folded events, newest first. */
  readonly parts?: readonly EventRow[];
}

type ClusterRow = EventRow & { readonly event: ClusterEvent };

/** Events belong to an election only within this time of it. */
const electionMs = 10_000;
const causes: readonly string[] = ['leadership.lost', 'state.is_leaderless', 'quorum.lost'];
const results: readonly string[] = ['leadership.gained', 'state.has_leader', 'quorum.regained', 'writes.resumed'];
/** A new leader reports within this time which of its peers answer. */
const peersMs = 3_000;

/** Caches the rows, so that they are not folded again for every frame. */
const cached = new WeakMap<readonly EventRow[], { expanded: string | null; rows: readonly FoldedRow[] }>();

export function foldedEvents({ events, view: { expanded } }: State): readonly FoldedRow[] {
  const known = cached.get(events.rows);
  if (known?.expanded === expanded) return known.rows;
  const rows = folded(events.rows, expanded);
  cached.set(events.rows, { expanded, rows });
  return rows;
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
