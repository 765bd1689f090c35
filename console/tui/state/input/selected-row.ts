/** Opens the details or the menu of the row under the cursor. */
import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { openControllerActions } from '../commands/controllers.js';
import { openOperationActions } from '../commands/operations.js';
import { openRouterActions, routerHere } from '../commands/routers.js';
import { openSnapshotActions } from '../commands/snapshots.js';
import { switchTo } from '../data/contexts.js';
import { historyRows, rowOfIncident } from '../data/history.js';
import { toggleFold } from '../lists/folded-events.js';
import { selectedRow } from '../lists/rows.js';
import type { RowOf } from '../lists/tables.js';
import type { Step } from '../messages.js';
import { type ListName, paletteHint, placeOf, type State } from '../state.js';
import { flashed, listOf, open } from './navigation.js';

const openMember = (state: State, { id }: { readonly id: string }): Step<State> =>
  open(state, { screen: 'member', node: id });
const openRouter = (state: State, { id }: { readonly id: string }): Step<State> =>
  state.routers.views.some((view) => view.id === id) ? open(state, { screen: 'router', router: id }) : [state, []];

/** What Enter does on a row of each list. */
const openers: { readonly [Name in ListName]: (state: State, row: RowOf<Name>) => Step<State> } = {
  'overview.members': openMember,
  'overview.routers': openRouter,
  'overview.events': (state, shown) => {
    if (shown.parts !== undefined) return [toggleFold(state, shown), []];
    const row = state.events.rows.find(({ key }) => key === shown.key) ?? shown;
    return open(state, { screen: 'event', key: row.key, row });
  },
  members: openMember,
  backups: openMember,
  register: (state, row) => open(state, { screen: 'register-entry', row }),
  hosts: (state, { member }) => openMember(state, member),
  routers: openRouter,
  rollout: openRouter,
  snapshots: (state, { id }) => open(state, { screen: 'snapshot', id }),
  contexts: (state, { name }) => switchTo(state, name),
  events: (state, row) => open(state, { screen: 'event', key: row.key, row }),
  history: (state, shown) =>
    'parts' in shown
      ? [toggleFold(state, shown), []]
      : open(state, { screen: 'moment', row: historyRows(state).find(({ key }) => key === shown.key) ?? shown }),
  incidents: (state, incident) => open(state, { screen: 'moment', row: rowOfIncident(incident) }),
  model: (state, { kind, id }) => open(state, { screen: 'entity', kind, id }),
  changes: (state, change) => open(state, { screen: 'past-change', change }),
  operations: (state, { id }) => open(state, { screen: 'operation', id }),
  log: (state, row) => open(state, { screen: 'log-line', row }),
};

export function openSelected<Name extends ListName>(state: State, list: Name): Step<State> {
  const row = selectedRow(state, list);
  return row === null ? [state, []] : openers[list](state, row);
}

/** The controller under the cursor, or the one whose screen is open. */
export function controllerHere(state: State): string | undefined {
  const place = placeOf(state);
  const list = listOf(state);
  if (place.screen === 'member') return place.node;
  if (list === 'hosts') return selectedRow(state, list)?.controller;
  return list === 'members' || list === 'overview.members' ? selectedRow(state, list)?.id : undefined;
}

export function openLog(state: State): Step<State> {
  const node = controllerHere(state);
  return node === undefined
    ? flashed(state, 'info', `Select a controller first, or run ${paletteHint(state, 'log ID')}.`)
    : open(state, { screen: 'log', node });
}

/** The operation under the cursor, or the one whose screen is open. */
function operationHere(state: State): OperationView | null {
  const place = placeOf(state);
  if (place.screen === 'operations') return selectedRow(state, 'operations');
  return place.screen === 'operation' ? (state.operations.byId.get(place.id)?.operation ?? null) : null;
}

/** Opens the menu for the controller, router or operation under the cursor, or for the one whose screen is open. */
export function openActions(state: State): Step<State> {
  const place = placeOf(state);
  const operation = operationHere(state);
  if (operation !== null) return openOperationActions(state, operation);
  if (place.screen === 'operations' || place.screen === 'operation') return [state, []];
  if (place.screen === 'snapshot') return openSnapshotActions(state, place.id);
  if (place.screen === 'backups') return openSnapshotActions(state, selectedRow(state, 'snapshots')?.id);
  const router = routerHere(state);
  if (router !== undefined) return openRouterActions(state, router);
  const node = controllerHere(state);
  return node === undefined ? [state, []] : openControllerActions(state, node);
}
