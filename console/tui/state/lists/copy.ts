/** The text that `y` copies: everything the controllers reported about the row under the cursor. */

import { judgeHealth } from '../../../../messaging/rules/health/judge/judge.js';
import { leaderOf } from '../../../../messaging/rules/health/judge/members.js';
import { plural } from '../../../presentation/format.js';
import { reasonsOf } from '../actions/quick-fixes.js';
import { snapshotRows } from '../data/snapshots.js';
import { listOf } from '../input/navigation.js';
import { type IncidentRow, type ListName, placeOf, type State } from '../state.js';
import type { FoldedRow } from './folded-events.js';
import { markedValues, saidBy } from './marks.js';
import { selectedRow } from './rows.js';
import type { RowOf } from './tables.js';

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

type Copier<Row> = (row: Row) => Copied | null;

const ofMember: Copier<RowOf<'members'>> = (row) => json(`the status of ${row.id}`, row.record?.status);
const ofRouter: Copier<{ readonly id: string }> = (row) => json(`router ${row.id}`, row);

const copiers: { readonly [Name in ListName]: Copier<RowOf<Name>> } = {
  backups: (row) => json(`the backups of ${row.id}`, row.record?.status.backup),
  snapshots: (row) => json(`the snapshot ${row.id}`, row),
  'overview.members': ofMember,
  members: ofMember,
  'overview.routers': ofRouter,
  routers: ofRouter,
  'overview.events': ofHistory,
  events: ofHistory,
  history: ofHistory,
  model: (row) => json(`${row.kind} ${row.name}`, row),
  changes: (row) => json('the change', row),
  operations: (row) => json('the operation', row),
  contexts: (row) => json('the context', row),
  hosts: (row) => json('the host', saidBy(row)),
  register: (row) => json('the entry', row),
  log: (row) => json('the line', row),
  incidents: (row) => json('the incident', row),
  rollout: (row) => json('the state of the change', row),
};

function ofRow<Name extends ListName>(state: State, list: Name): Copied | null {
  const row = selectedRow(state, list);
  return row === null ? null : copiers[list](row);
}

function ofHistory(row: FoldedRow | IncidentRow): Copied | null {
  if ('parts' in row && row.event.namespace === 'entityChange') return json('the events', row.parts?.map(saidBy));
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
    default:
      return null;
  }
}
