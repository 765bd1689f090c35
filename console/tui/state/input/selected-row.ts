/** Opens the details or the menu of the row under the cursor. */
import type { OperationView } from '../../../../messaging/schemas/operations.js';
import { openControllerActions } from '../commands/controllers.js';
import { openOperationActions } from '../commands/operations.js';
import { openSnapshotActions } from '../commands/snapshots.js';
import { switchTo } from '../data/contexts.js';
import { rowOfIncident } from '../data/history.js';
import { selectedRow } from '../lists/rows.js';
import type { Step } from '../messages.js';
import { placeOf, type State } from '../state.js';
import { listOf, open } from './navigation.js';

/** Handles Enter on a row: opens its details. */
export function openSelected(state: State): Step<State> {
  const list = listOf(state);
  switch (list) {
    case null:
      return [state, []];
    case 'overview.members':
    case 'members':
    case 'backups': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'member', node: row.id });
    }
    case 'snapshots': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'snapshot', id: row.id });
    }
    case 'contexts': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : switchTo(state, row.name);
    }
    case 'overview.routers':
    case 'routers': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'router', router: row.id });
    }
    case 'overview.events':
    case 'events': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'event', key: row.key, row });
    }
    case 'history': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'moment', row });
    }
    case 'rollout': {
      const row = selectedRow(state, list);
      const isKnown = state.routers.views.some(({ id }) => id === row?.id);
      return row === null || !isKnown ? [state, []] : open(state, { screen: 'router', router: row.id });
    }
    case 'incidents': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'moment', row: rowOfIncident(row) });
    }
    case 'model': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'entity', kind: row.kind, id: row.id });
    }
    case 'changes': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'past-change', change: row });
    }
    case 'operations': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'operation', id: row.id });
    }
  }
}

/** The operation under the cursor, or the one whose screen is open. */
function operationHere(state: State): OperationView | null {
  const place = placeOf(state);
  if (place.screen === 'operations') return selectedRow(state, 'operations');
  return place.screen === 'operation' ? (state.operations.byId.get(place.id)?.operation ?? null) : null;
}

/** Opens the menu for the controller or operation under the cursor, or for the one whose screen is open. */
export function openActions(state: State): Step<State> {
  const place = placeOf(state);
  const operation = operationHere(state);
  if (operation !== null) return openOperationActions(state, operation);
  if (place.screen === 'operations' || place.screen === 'operation') return [state, []];
  if (place.screen === 'snapshot') return openSnapshotActions(state, place.id);
  if (place.screen === 'backups') return openSnapshotActions(state, selectedRow(state, 'snapshots')?.id);
  if (place.screen === 'member') return openControllerActions(state, place.node);
  const row = selectedRow(state, place.screen === 'overview' ? 'overview.members' : 'members');
  return row === null ? [state, []] : openControllerActions(state, row.id);
}
