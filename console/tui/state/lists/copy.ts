/** The text that `y` copies: everything the controllers reported about the row under the cursor. */

import { judgeHealth } from '../../../../messaging/health/judge.js';
import { leaderOf } from '../../../../messaging/health/members.js';
import { plural } from '../../../presentation/format.js';
import { reasonsOf } from '../actions/quick-fixes.js';
import { snapshotRows } from '../data/snapshots.js';
import { listOf } from '../input/navigation.js';
import { type HistoryRow, placeOf, type State } from '../state.js';
import { markedValues, saidBy } from './marks.js';
import { selectedRow } from './rows.js';

export interface Copied {
  readonly what: string;
  readonly text: string;
}

export function copyTextOf(state: State): Copied | null {
  const list = listOf(state);
  if (list === null) return ofPlace(state);
  const marked = markedValues(state, list);
  return marked.length === 0 ? ofRow(state, list) : json(plural(marked.length, 'selected row'), marked);
}

function json(what: string, value: unknown): Copied | null {
  return value === null || value === undefined ? null : { what, text: JSON.stringify(value, null, 2) };
}

function ofRow(state: State, list: NonNullable<ReturnType<typeof listOf>>): Copied | null {
  switch (list) {
    case 'backups': {
      const row = selectedRow(state, list);
      return json(`the backups of ${row?.id ?? ''}`, row?.record?.status.backup);
    }
    case 'snapshots': {
      const row = selectedRow(state, list);
      return json(`the snapshot ${row?.id ?? ''}`, row);
    }
    case 'overview.members':
    case 'members': {
      const row = selectedRow(state, list);
      return json(`the status of ${row?.id ?? ''}`, row?.record?.status);
    }
    case 'overview.routers':
    case 'routers': {
      const row = selectedRow(state, list);
      return json(`router ${row?.id ?? ''}`, row);
    }
    case 'overview.events':
    case 'events':
      return json('the event', selectedRow(state, list)?.event);
    case 'model': {
      const row = selectedRow(state, list);
      return json(`${row?.kind ?? ''} ${row?.name ?? ''}`, row);
    }
    case 'changes':
      return json('the change', selectedRow(state, list));
    case 'operations':
      return json('the operation', selectedRow(state, list));
    case 'contexts':
      return json('the context', selectedRow(state, list));
    case 'history':
      return ofHistory(selectedRow(state, list));
    case 'hosts':
      return json('the host', saidBy(selectedRow(state, list)));
    case 'register':
      return json('the entry', selectedRow(state, list));
    case 'log':
      return json('the line', selectedRow(state, list));
    case 'incidents':
      return json('the incident', selectedRow(state, list));
    case 'rollout':
      return json('the state of the change', selectedRow(state, list));
  }
}

function ofHistory(row: HistoryRow | null): Copied | null {
  if (row === null) return null;
  return 'incident' in row ? json('the incident', row.incident) : json('the event', row.event);
}

function ofPlace(state: State): Copied | null {
  const place = placeOf(state);
  switch (place.screen) {
    case 'member':
      return json(`the status of ${place.node}`, state.nodes.get(place.node)?.status);
    case 'router':
      return json(
        `router ${place.router}`,
        state.routers.views.find((view) => view.id === place.router),
      );
    case 'entity':
      return json(`${place.kind} ${place.id}`, state.entity.found?.entity);
    case 'log-line':
      return json('the line', place.row);
    case 'register-entry':
      return json('the entry', place.row);
    case 'moment':
      return ofHistory(place.row);
    case 'past-change':
      return json('the change', place.change);
    case 'event':
      return json('the event', place.row.event);
    case 'snapshot':
      return json(
        'the snapshot',
        snapshotRows(state).find(({ id }) => id === place.id),
      );
    case 'operation':
      return json('the operation', state.operations.byId.get(place.id)?.operation);
    case 'attention': {
      const { sentence } = judgeHealth(state);
      return {
        what: 'what needs attention',
        text: [sentence, ...reasonsOf(state).map((reason) => `${reason.sentence} ${reason.remedy}`)].join('\n'),
      };
    }
    case 'metrics': {
      const node = state.view.metricsOf ?? leaderOf(state)?.record.status.node ?? '';
      return json(`the metrics of ${node}`, state.nodes.get(node)?.measured.series);
    }
    case 'overview':
    case 'members':
    case 'routers':
    case 'model':
    case 'changes':
    case 'events':
    case 'operations':
    case 'backups':
    case 'contexts':
    case 'history':
    case 'incidents':
    case 'rollout':
    case 'log':
    case 'hosts':
    case 'register':
    case 'new-controller':
      return null;
  }
}
