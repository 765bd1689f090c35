/**
 * Rows and columns of each list, as data. The same columns are drawn, sorted and searched, so that the filter finds what the
 * screen shows.
 */

import { type HostRow, hostsOf } from '../../../../messaging/rules/health/judge/hosts.js';
import { keepersOf, type MemberRow, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import type { Incident } from '../../../../messaging/rules/history/incidents.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { PastChange } from '../../../../messaging/wire/schemas/changes.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { backupColumns, backupState } from '../../../presentation/columns/backups.js';
import { changeColumns } from '../../../presentation/columns/changes.js';
import { type Column, pickColumns } from '../../../presentation/columns/column.js';
import { entityColumns, labelColumn } from '../../../presentation/columns/entities.js';
import { hostColumns } from '../../../presentation/columns/hosts.js';
import { incidentColumns } from '../../../presentation/columns/incidents.js';
import { memberColumns, memberRole, memberState } from '../../../presentation/columns/members.js';
import { operationColumns } from '../../../presentation/columns/operations.js';
import {
  reportsHealth,
  routerApplied,
  routerColumns,
  routerHealth,
  routerState,
  routerSync,
} from '../../../presentation/columns/routers.js';
import { snapshotColumns } from '../../../presentation/columns/snapshots.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { type LabelledRouter, nameOf, selectedRouters } from '../../../presentation/labelled-routers.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { keyFor } from '../../key-bindings.js';
import type { ContextRow } from '../clusters.js';
import { contextColumns } from '../data/contexts.js';
import { knownIncidents } from '../data/history.js';
import { accessText, holderName, registerColumns } from '../data/key-register.js';
import { logColumns } from '../data/log.js';
import { routerName, routerRows } from '../data/router-entities.js';
import { noSnapshotsText, type SnapshotRow, snapshotRows } from '../data/snapshots.js';
import {
  type HistoryRow,
  type IncidentRow,
  type ListName,
  type LogRow,
  paletteHint,
  type RegisterRow,
  type State,
} from '../state.js';
import { unansweredText, unheardText } from '../unknown.js';
import { changeSearchText, unsearchedChanges } from './change-list.js';
import { eventColumns, historyColumns, sourceName } from './event-columns.js';
import { type FoldedRow, foldedEvents, foldedHistory } from './folded-events.js';
import { type RolloutRow, rolloutColumns, rolloutRows } from './rollout-rows.js';
import { parsedSelectors, selected } from './search.js';
import { hostTrouble, troubledFirst, troubledFirstIfLong, worstTrouble } from './trouble.js';

export interface Table<Row> {
  readonly rows: (state: State) => readonly Row[];
  readonly id: (row: Row) => string;
  readonly search: (row: Row, state: State) => string;
  /**
   * Keeps the rows that match the selectors of a filter. If it is absent, the whole filter is treated as plain words.
   */
  readonly select?: (rows: readonly Row[], selectors: readonly string[]) => readonly Row[];
  readonly columns: readonly Column<Row, State>[] | ((state: State) => readonly Column<Row, State>[]);
  /** Whether new rows appear at the top, in which case a cursor on the first row stays on the first row. */
  readonly follows?: boolean;
  /** Text for an empty list. */
  readonly empty: (state: State) => string;
  /** Replaces the statement that no row matches the filter, if there are rows that the console has not read. */
  readonly unsearched?: (state: State) => string | null;
}

const members: Table<MemberRow> = {
  rows: (state) =>
    troubledFirstIfLong(state, membersOf(state), (row) =>
      worstTrouble([memberState(row).tone, row.record?.status.alarms.length ? 'warn' : undefined]),
    ),
  id: (row) => row.id,
  search: (row) =>
    `${row.id} ${row.name} ${memberState(row).text} ${memberRole(row).text} ${row.record?.status.version ?? ''}`,
  columns: pickColumns(memberColumns, ['id', 'state', 'role', 'lag', 'version', 'name', 'up', 'age']),
  empty: (state) => unheardText(state) ?? 'No member has answered yet.',
};

const routerNameColumn: Column<LabelledRouter, State> = {
  ...routerColumns.id,
  cell: (row) => ({ text: nameOf(row), tone: 'strong' }),
  by: nameOf,
};
const routerStateColumns: readonly Column<RouterView, State>[] = pickColumns(routerColumns, [
  'state',
  'sync',
  'applied',
  'version',
  'contact',
]);

/** The router's own screen shows the whole reason. */
const healthColumn: Column<RouterView, State> = { ...routerColumns.health, width: 12, widthMax: 40 };
/** The router columns for a half-width panel of the overview, where health matters more than the state of the router's model. */
const halfWidthStateColumns = routerStateColumns.flatMap((column) =>
  column.key === 'version' ? [] : column.key === 'sync' ? { ...column, dropOrder: 2 } : column,
);

const routers: Table<LabelledRouter> = {
  rows: routerRows,
  id: (row) => row.id,
  search: (row) =>
    `${nameOf(row)} ${row.id} ${routerState(row).text} ${routerSync(row).text} ${routerApplied(row).text} ${routerHealth(row).text} ${row.version} ${row.connectedTo ?? ''}`,
  columns: ({ routers: { views } }) =>
    views.some(reportsHealth)
      ? [routerNameColumn, ...halfWidthStateColumns, healthColumn]
      : [routerNameColumn, ...routerStateColumns],
  empty: (state) => unansweredText(state, state.routers) ?? 'No router has connected yet.',
};

const routersWithTags: Table<LabelledRouter> = {
  ...routers,
  select: (rows, selectors) => selectedRouters(rows, parsedSelectors(selectors)),
  columns: ({ view, routers: { views } }) => {
    const columns = withTagColumns(view.tagColumns.get('router') ?? []);
    return views.some(reportsHealth) ? [...columns, healthColumn] : columns;
  },
};

/** The router columns with tag columns. These come after the name, and are dropped last on a narrow screen. */
function withTagColumns(tags: readonly string[]): readonly Column<LabelledRouter, State>[] {
  const labels = tags.map((tag, at) => labelColumn(tag, tag, at + 1, (row: LabelledRouter) => row.entity));
  const others = routerStateColumns.map((column) =>
    column.dropOrder === undefined ? column : { ...column, dropOrder: column.dropOrder + tags.length },
  );
  return [routerNameColumn, ...labels, ...others];
}

const events: Table<EventRow> = {
  rows: (state) => state.events.paused ?? state.events.rows,
  id: (row) => row.key,
  search: (row, state) => `${row.search} ${sourceName(row, state)}`,
  columns: eventColumns,
  follows: true,
  empty: (state) =>
    unansweredText(state, state.history) ??
    `No recent event. Earlier ones are in History (${keyFor(state.keymap, 'history')}).`,
};

const overviewEvents: Table<FoldedRow> = {
  ...events,
  rows: (state) => foldedEvents(state),
  // The sentences name their source anyway, and need the room.
  columns: eventColumns.filter(({ key }) => key !== 'source'),
};

const problemColumn: Column<SnapshotRow> = {
  key: 'problem',
  title: 'Problem',
  width: 24,
  dropOrder: 3,
  cell: ({ problem }) => ({ text: problem ?? '', tone: 'bad' }),
};

export const tables = {
  'overview.members': members,
  'overview.routers': routers,
  'overview.events': overviewEvents,
  members,
  routers: routersWithTags,
  model: {
    rows: (state: State) => state.model.entities,
    id: (row: Entity) => row.id,
    search: (row: Entity) => `${row.name} ${row.id} ${Object.entries(row.tags).flat().join(' ')}`,
    select: (rows: readonly Entity[], selectors: readonly string[]) => selected(rows, selectors),
    columns: ({ model: { kind }, view }: State) => entityColumns(kind, view.tagColumns.get(kind) ?? []),
    empty: (state: State) => {
      const { filter } = state.view.lists.model;
      return (
        unansweredText(state, state.model) ??
        `There is no ${state.model.kind}${filter === '' ? '' : ` with "${filter}"`}.`
      );
    },
  } satisfies Table<Entity>,
  changes: {
    rows: (state: State) => state.changes.rows,
    id: (row: PastChange) => formatPosition(row.position),
    search: (row: PastChange) => changeSearchText(row),
    unsearched: (state: State) => unsearchedChanges(state),
    columns: Object.values(changeColumns),
    empty: (state: State) => unansweredText(state, state.changes) ?? 'No changes are recorded.',
  } satisfies Table<PastChange>,
  events,
  history: {
    rows: (state: State) => foldedHistory(state),
    unsearched: (state: State) =>
      state.history.completeSince === 0
        ? null
        : `Not among the newest events. ${paletteHint(state, 'changes')} searches all changes of the model.`,
    id: (row: HistoryRow) => row.key,
    search: (row: HistoryRow, state: State) => `${row.search} ${sourceName(row, state)}`,
    columns: historyColumns,
    follows: true,
    empty: (state: State) => unansweredText(state, state.history) ?? 'No events are recorded yet.',
  } satisfies Table<FoldedRow | IncidentRow>,
  rollout: {
    rows: (state: State) => rolloutRows(state),
    id: (row: RolloutRow) => row.id,
    search: (row: RolloutRow, state: State) => `${routerName(state, row.id)} ${row.id} ${row.state} ${row.detail}`,
    columns: ({ routers }) => rolloutColumns.filter(({ key }) => key !== 'health' || routers.views.some(reportsHealth)),
    follows: true,
    empty: (state: State) => unansweredText(state, state.rollout) ?? '',
  } satisfies Table<RolloutRow>,
  incidents: {
    rows: (state: State) => knownIncidents(state),
    id: (row: Incident) => row.id,
    search: (row: Incident) => `${row.title} ${row.cause} ${row.endedAt === null ? 'ongoing' : 'ended'}`,
    columns: incidentColumns,
    follows: true,
    empty: (state: State) => unansweredText(state, state.history) ?? 'No incidents are recorded.',
  } satisfies Table<Incident>,
  operations: {
    rows: (state: State) => operationsOf(state),
    id: (row: OperationView) => row.id,
    search: (row: OperationView) => `${operationTitle(row)} ${row.state} ${row.requestedBy} ${row.id}`,
    columns: pickColumns(operationColumns, ['started', 'what', 'state', 'id', 'took', 'by', 'step']),
    empty: (state: State) => unansweredText(state, state.operations) ?? 'No operation was started yet.',
  } satisfies Table<OperationView>,
  backups: {
    ...members,
    rows: (state: State) =>
      troubledFirstIfLong(state, keepersOf(state), (row) => backupState(row, wallTime(state)).tone),
    columns: backupColumns,
  } satisfies Table<MemberRow>,
  snapshots: {
    rows: (state: State) =>
      troubledFirstIfLong(state, snapshotRows(state), ({ problem }) => (problem ? 'bad' : undefined)),
    id: (row: SnapshotRow) => row.id,
    search: (row: SnapshotRow) => `${row.node} ${row.name} ${row.origin ?? ''} ${row.problem ?? ''}`,
    columns: (state: State) => [
      ...pickColumns(snapshotColumns, ['created', 'node', 'size', 'origin', 'name']),
      ...(snapshotRows(state).some(({ problem }) => problem !== null) ? [problemColumn] : []),
    ],
    empty: (state: State) => noSnapshotsText(state),
  } satisfies Table<SnapshotRow>,
  hosts: {
    rows: (state: State) =>
      troubledFirst(hostsOf(state), (row) =>
        worstTrouble([
          hostTrouble(state, row),
          memberState(row.member).tone,
          backupState(row.member, wallTime(state)).tone,
        ]),
      ),
    id: (row: HostRow) => row.controller,
    search: ({ host, controller, version, natsServer }: HostRow) =>
      [host, controller, version, natsServer?.address, natsServer?.state].join(' '),
    columns: Object.values(hostColumns),
    empty: members.empty,
  } satisfies Table<HostRow>,
  register: {
    rows: (state: State) => state.register.rows,
    id: (row: RegisterRow) => row.id,
    search: (row: RegisterRow, state: State) =>
      `${row.id} ${holderName(row, state)} ${row.kind} ${row.state} ${accessText(row)}`,
    columns: registerColumns,
    empty: (state: State) =>
      unansweredText(state, state.register) ??
      `No key is registered. ${paletteHint(state, 'auth push')} sends them, except static keys.`,
  } satisfies Table<RegisterRow>,
  log: {
    rows: (state: State) => state.log.rows,
    id: (row: LogRow) => row.id,
    search: (row: LogRow) => `${row.level} ${row.text}`,
    columns: logColumns,
    follows: true,
    empty: (state: State) => unansweredText(state, state.log) ?? 'Nothing was logged at this level.',
  } satisfies Table<LogRow>,
  contexts: {
    rows: (state: State) => troubledFirstIfLong(state, state.contexts.rows, ({ look }) => look?.level),
    id: (row: ContextRow) => row.name,
    search: (row: ContextRow) => `${row.name} ${row.cluster} ${row.mark.label ?? ''} ${row.look?.sentence ?? ''}`,
    columns: contextColumns,
    empty: () => 'There is no context: `quorate context add NAME` adds one.',
  } satisfies Table<ContextRow>,
} as const satisfies { readonly [Name in ListName]: unknown };

export type RowOf<Name extends ListName> = (typeof tables)[Name] extends Table<infer Row> ? Row : never;

/** Operations, newest first. */
export function operationsOf(state: Pick<State, 'operations'>): readonly OperationView[] {
  return [...state.operations.byId.values()]
    .map((each) => each.operation)
    .sort((a, b) => b.startedAt - a.startedAt || (a.id < b.id ? 1 : -1));
}
