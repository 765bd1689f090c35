/**
 * Rows and columns of each list, as data. The same columns are drawn, sorted and searched, so that the filter finds what the
 * screen shows.
 */

import { keepersOf, type MemberRow, membersOf } from '../../../../messaging/health/members.js';
import type { Incident } from '../../../../messaging/history/incidents.js';
import type { Entity, OperationView, PastChange, RouterView } from '../../../../messaging/index.js';
import { formatPosition } from '../../../../messaging/position.js';
import { backupColumns } from '../../../presentation/columns/backups.js';
import { changeColumns } from '../../../presentation/columns/changes.js';
import { type Column, pickColumns } from '../../../presentation/columns/column.js';
import { entityColumns, labelColumn } from '../../../presentation/columns/entities.js';
import { incidentColumns } from '../../../presentation/columns/incidents.js';
import { memberColumns, memberRole, memberState } from '../../../presentation/columns/members.js';
import { operationColumns } from '../../../presentation/columns/operations.js';
import {
  behindColumn,
  hasHealthCheck,
  routerApplied,
  routerColumns,
  routerHealth,
  routerState,
  routerSync,
} from '../../../presentation/columns/routers.js';
import { snapshotColumns } from '../../../presentation/columns/snapshots.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { type LabelledRouter, selectedRouters } from '../../../presentation/labelled-routers.js';
import { changeText } from '../../../presentation/past-changes.js';
import { operationTitle } from '../../../presentation/workflow-names.js';
import { keyFor } from '../../key-bindings.js';
import type { ContextRow } from '../clusters.js';
import { contextColumns } from '../data/contexts.js';
import { historyRows, knownIncidents } from '../data/history.js';
import { routerRows } from '../data/router-entities.js';
import { type SnapshotRow, snapshotRows } from '../data/snapshots.js';
import { type HistoryRow, type ListName, paletteHint, type State } from '../state.js';
import { eventColumns, historyColumns } from './event-columns.js';
import { type RolloutRow, rolloutColumns, rolloutRows } from './rollout-rows.js';
import { parsedSelectors, selected } from './search.js';

export interface Table<Row> {
  readonly rows: (state: State) => readonly Row[];
  readonly id: (row: Row) => string;
  readonly search: (row: Row) => string;
  /**
   * Keeps the rows that match the selectors of a filter. If it is absent, the whole filter is treated as plain words.
   */
  readonly select?: (rows: readonly Row[], selectors: readonly string[]) => readonly Row[];
  readonly columns: readonly Column<Row, State>[] | ((state: State) => readonly Column<Row, State>[]);
  /** Whether new rows appear at the top, in which case a cursor on the first row stays on the first row. */
  readonly follows: boolean;
  /** Text for an empty list. */
  readonly empty: (state: State) => string;
}

const members: Table<MemberRow> = {
  rows: membersOf,
  id: (row) => row.id,
  search: (row) =>
    `${row.id} ${row.name} ${memberState(row).text} ${memberRole(row).text} ${row.record?.status.version ?? ''}`,
  columns: pickColumns(memberColumns, [
    'id',
    'state',
    'role',
    'term',
    'commit',
    'applied',
    'lag',
    'contact',
    'version',
    'name',
    'up',
    'age',
  ]),
  follows: false,
  empty: () => 'No controller has answered yet.',
};

const columnsOfRouters: readonly Column<RouterView, State>[] = [
  ...pickColumns(routerColumns, ['id', 'state', 'sync', 'applied', 'position']),
  behindColumn,
  ...pickColumns(routerColumns, ['endpoints', 'version', 'controller', 'contact']),
];

const routers: Table<RouterView> = {
  rows: (state) => state.routers.views,
  id: (row) => row.id,
  search: (row) =>
    `${row.id} ${routerState(row).text} ${routerSync(row).text} ${routerApplied(row).text} ${routerHealth(row).text} ${row.version} ${row.connectedTo ?? ''}`,
  columns: columnsOfRouters,
  follows: false,
  empty: (state) =>
    state.routers.readAt === null ? 'The list of routers has not been read yet.' : 'No router has connected yet.',
};

/** The router's own screen shows the whole reason. */
const healthColumn: Column<RouterView, State> = { ...routerColumns.health, widthMax: 40 };

const routersWithTags: Table<LabelledRouter> = {
  ...routers,
  rows: routerRows,
  select: (rows, selectors) => selectedRouters(rows, parsedSelectors(selectors)),
  columns: ({ view, routers: { views } }) => {
    const columns = withTagColumns(view.tagColumns.get('router') ?? []);
    return views.some(hasHealthCheck) ? [...columns, healthColumn] : columns;
  },
};

/** The router columns with tag columns. These come after the id, and are dropped last on a narrow screen. */
function withTagColumns(tags: readonly string[]): readonly Column<LabelledRouter, State>[] {
  if (tags.length === 0) return columnsOfRouters;
  const labels = tags.map((tag, at) => labelColumn(tag, tag, at + 1, (row: LabelledRouter) => row.entity));
  const others = columnsOfRouters.slice(1).map((column) => {
    const dropOrder = column.key === 'position' ? 1 : column.dropOrder;
    return dropOrder === undefined ? column : { ...column, dropOrder: dropOrder + tags.length };
  });
  return [routerColumns.id, ...labels, ...others];
}

const events: Table<EventRow> = {
  rows: (state) => state.events.paused ?? state.events.rows,
  id: (row) => row.key,
  search: (row) => row.search,
  columns: eventColumns,
  follows: true,
  empty: ({ keymap }) => `No recent event. Earlier ones are in History (${keyFor(keymap, 'history')}).`,
};

export const tables = {
  'overview.members': members,
  'overview.routers': routers,
  'overview.events': { ...events, rows: (state: State) => state.events.rows } satisfies Table<EventRow>,
  members,
  routers: routersWithTags,
  model: {
    rows: (state: State) => state.model.entities,
    id: (row: Entity) => row.id,
    search: (row: Entity) => `${row.name} ${row.id} ${Object.entries(row.tags).flat().join(' ')}`,
    select: (rows: readonly Entity[], selectors: readonly string[]) => selected(rows, selectors),
    columns: ({ model: { kind }, view }: State) => entityColumns(kind, view.tagColumns.get(kind) ?? []),
    follows: false,
    empty: ({ model: { readAt, kind }, view }: State) => {
      const { filter } = view.lists.model;
      return readAt === null ? 'Reading ...' : `There is no ${kind}${filter === '' ? '' : ` with "${filter}"`}.`;
    },
  } satisfies Table<Entity>,
  changes: {
    rows: (state: State) => state.changes.rows,
    id: (row: PastChange) => formatPosition(row.position),
    search: (row: PastChange) => `${formatPosition(row.position)} ${row.by} ${changeText(row)} ${row.entity.id}`,
    columns: Object.values(changeColumns),
    follows: true,
    empty: (state: State) => (state.changes.readAt === null ? 'Reading ...' : 'No changes are recorded.'),
  } satisfies Table<PastChange>,
  events,
  history: {
    rows: (state: State) => historyRows(state),
    id: (row: HistoryRow) => row.key,
    search: (row: HistoryRow) => row.search,
    columns: historyColumns,
    follows: true,
    empty: ({ history: { readAt, error } }: State) =>
      error?.message ?? (readAt === null ? 'Reading ...' : 'No events are recorded yet.'),
  } satisfies Table<HistoryRow>,
  rollout: {
    rows: (state: State) => rolloutRows(state),
    id: (row: RolloutRow) => row.id,
    search: (row: RolloutRow) => `${row.id} ${row.state} ${row.detail}`,
    columns: ({ routers }) =>
      rolloutColumns.filter(({ key }) => key !== 'health' || routers.views.some(hasHealthCheck)),
    follows: true,
    empty: ({ rollout: { value, error } }: State) => (value === null && error === null ? 'Reading ...' : ''),
  } satisfies Table<RolloutRow>,
  incidents: {
    rows: (state: State) => knownIncidents(state),
    id: (row: Incident) => row.id,
    search: (row: Incident) => `${row.title} ${row.cause} ${row.endedAt === null ? 'ongoing' : 'ended'}`,
    columns: incidentColumns,
    follows: true,
    empty: ({ history: { readAt, error } }: State) =>
      error?.message ?? (readAt === null ? 'Reading ...' : 'No incidents are recorded.'),
  } satisfies Table<Incident>,
  operations: {
    rows: (state: State) => operationsOf(state),
    id: (row: OperationView) => row.id,
    search: (row: OperationView) => `${operationTitle(row)} ${row.state} ${row.requestedBy} ${row.id}`,
    columns: pickColumns(operationColumns, ['started', 'what', 'state', 'id', 'took', 'by', 'step']),
    follows: false,
    empty: (state: State) =>
      state.operations.readAt === null
        ? 'The list of operations has not been read yet.'
        : 'No operation was started yet.',
  } satisfies Table<OperationView>,
  backups: {
    ...members,
    rows: keepersOf,
    columns: backupColumns,
  } satisfies Table<MemberRow>,
  snapshots: {
    rows: snapshotRows,
    id: (row: SnapshotRow) => row.id,
    search: (row: SnapshotRow) => `${row.node} ${row.name} ${row.origin ?? ''} ${row.problem ?? ''}`,
    columns: Object.values(snapshotColumns),
    follows: false,
    empty: (state: State) =>
      state.snapshots.readAt === null
        ? 'Asking the controllers ...'
        : `No controller has a snapshot. ${paletteHint(state, 'snapshot')} creates one.`,
  } satisfies Table<SnapshotRow>,
  contexts: {
    rows: (state: State) => state.contexts.rows,
    id: (row: ContextRow) => row.name,
    search: (row: ContextRow) => `${row.name} ${row.cluster} ${row.mark.label ?? ''} ${row.look?.sentence ?? ''}`,
    columns: contextColumns,
    follows: false,
    empty: () => 'There is no context: `quorate context add NAME` adds one.',
  } satisfies Table<ContextRow>,
} as const satisfies { readonly [Name in ListName]: unknown };

export type RowOf<Name extends ListName> = (typeof tables)[Name] extends Table<infer Row> ? Row : never;

/** Operations, newest first. */
export function operationsOf(state: State): readonly OperationView[] {
  return [...state.operations.byId.values()]
    .map((each) => each.operation)
    .sort((a, b) => b.startedAt - a.startedAt || (a.id < b.id ? 1 : -1));
}
