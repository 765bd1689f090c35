/** Selects the data for the list screens, the overview and the menus from the state. */

import { formatPosition, type Position } from '../../../messaging/wire/position.js';
import { changeText } from '../../presentation/past-changes.js';
import { quickFixesOf } from '../state/actions/quick-fixes.js';
import { findCommand } from '../state/commands/index.js';
import { lastIncidentOf, rowOfIncident } from '../state/data/history.js';
import {
  type DetailedList,
  detailsRows,
  isCollapsed,
  isDetailed,
  listRows,
  overviewLayoutOf,
} from '../state/layout.js';
import { selectedRow } from '../state/lists/rows.js';
import { shownList } from '../state/lists/shown-list.js';
import type { RowOf } from '../state/lists/tables.js';
import type { MenuItem } from '../state/overlays.js';
import type { ListName, State } from '../state/state.js';
import type { Spans } from './components/line.js';
import type { Pane } from './components/list-screen.js';
import type { Viewport } from './components/viewport.js';
import type { MenuEntry } from './dialogs/overlays.js';
import { watchingLines } from './dialogs/workflow.js';
import { pastChangeLines } from './pages/changes.js';
import { entityLines, eventLines, routerLines, snapshotLines } from './pages/details.js';
import { historyLines } from './pages/history.js';
import { hostLines } from './pages/hosts.js';
import { registerEntryLines } from './pages/key-register.js';
import { memberLines } from './pages/member.js';
import type { OverviewData } from './pages/overview.js';

export function paneOf(state: State, name: ListName): Pane {
  const height = detailsRows(state, name);
  return {
    list: shownList(state, name),
    height: listRows(state, name),
    details:
      isDetailed(name) && height > 0 ? { height, linesOf: (viewport) => detailLines(viewport, state, name) } : null,
  };
}

export function overviewOf(state: State): OverviewData {
  const quickFixes = quickFixesOf(state);
  return {
    layout: overviewLayoutOf(state),
    quickFixes: quickFixes.filter(({ reason }) => !isCollapsed(reason, state.size)),
    notes: quickFixes.filter(({ reason }) => isCollapsed(reason, state.size)),
    lists: {
      members: shownList(state, 'overview.members'),
      routers: shownList(state, 'overview.routers'),
      events: shownList(state, 'overview.events'),
      hosts: shownList(state, 'hosts'),
    },
    panel: state.view.panel,
    routers: state.routers,
    events: state.events,
    lastIncident: lastIncidentOf(state),
  };
}

export function menuOf(state: State, items: readonly MenuItem[]): readonly MenuEntry[] {
  return items.map(({ command: id, digit }) => ({ id, digit, command: findCommand(state, id) }));
}

/**
 * Describes the change whose rollout is shown; empty if it is neither in the list of changes nor among the known
 * events.
 */
export function followedChange({ rollout, changes, history }: State): string {
  const position = rollout.value?.position ?? rollout.of;
  const isFollowed = (other: Position): boolean => formatPosition(other) === formatPosition(position);
  const listed = changes.rows.find((row) => isFollowed(row.position));
  if (listed !== undefined) return changeText(listed);
  const event = history.frequent.find(
    (row) => row.event.namespace === 'entityChange' && isFollowed(row.event.position),
  )?.event;
  const entity = event?.namespace === 'entityChange' ? (event.finalState ?? event.initialState) : undefined;
  return entity == null || event?.namespace !== 'entityChange'
    ? ''
    : `${event.eventType} ${entity.kind} ${entity.name}`;
}

/** Details of the selected row of each list. */
const details: {
  readonly [Name in DetailedList]: (viewport: Viewport, row: RowOf<Name>, state: State) => readonly Spans[];
} = {
  members: (viewport, row, state) => memberLines(viewport, state, row),
  hosts: (viewport, row, state) => hostLines(viewport, state, row),
  register: registerEntryLines,
  routers: (viewport, row, state) => routerLines(viewport, state, state.routers, row),
  model: entityLines,
  events: eventLines,
  history: (viewport, row, { history }) => historyLines(viewport, history, row),
  incidents: (viewport, row, { history }) => historyLines(viewport, history, rowOfIncident(row)),
  changes: pastChangeLines,
  operations: (viewport, { id }, state) => watchingLines(viewport, state, id, []),
  snapshots: snapshotLines,
};

function detailLines<Name extends DetailedList>(viewport: Viewport, state: State, name: Name): readonly Spans[] {
  const row = selectedRow(state, name);
  return row === null ? [] : details[name](viewport, row, state);
}
