import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { hasReached } from '../../../../messaging/rules/rollout/reports.js';
import { openingText } from '../../../../messaging/wire/kinds/window.js';
import type { ReportSummary, RouterHealth } from '../../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { isReturning, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { type Column, stateCell } from '../../../presentation/columns/column.js';
import { applyLevels, hasDrifted, isOverdue, isUnhealthy } from '../../../presentation/columns/routers.js';
import type { Level } from '../../../presentation/tones.js';
import { followsUndo, outcomeShown } from '../data/rollout.js';
import { routerName } from '../data/router-entities.js';
import type { State } from '../state.js';

/** Only a staged rollout has `lost` and `waiting` routers. After its undo, a router runs `as before`, whether or not it had the change. */
export type RolloutState = Exclude<keyof ReportSummary['counts'], 'unconcerned' | 'stopped'> | 'waiting' | 'as before';

/** Routers that need attention come first. */
const order: readonly RolloutState[] = [
  'rejected',
  'lost',
  'pending',
  'offline',
  'disabled',
  'superseded',
  'received',
  'applied',
  'as before',
  'waiting',
];
export const rolloutLevels: Readonly<Record<RolloutState, Level>> = {
  ...applyLevels,
  offline: 'info',
  disabled: 'info',
  superseded: 'info',
  lost: 'bad',
  'as before': 'info',
};

export interface RolloutRow {
  readonly id: string;
  readonly state: RolloutState;
  readonly detail: string;
  /** Undefined if the router is offline, has no health check, or is late with one. */
  readonly health?: RouterHealth | undefined;
  readonly hasDrifted?: boolean;
}

const noRows: readonly RolloutRow[] = [];
/** Caches the rows, so that thousands of routers are not evaluated again for every frame. */
const cached = new WeakMap<
  ReportSummary | StagedRollout,
  { readonly views: readonly RouterView[]; readonly rows: readonly RolloutRow[] }
>();

export function rolloutRows(state: State): readonly RolloutRow[] {
  const { value, staged } = state.rollout;
  const { views } = state.routers;
  const rollout = staged?.rollout;
  if (rollout && isReturning(rollout)) return cachedRows(rollout, views, () => returningRows(views, rollout.returning));
  return value === null ? noRows : cachedRows(value, views, () => summaryRows(state, value));
}

function cachedRows(
  source: ReportSummary | StagedRollout,
  views: readonly RouterView[],
  compute: () => readonly RolloutRow[],
): readonly RolloutRow[] {
  const known = cached.get(source);
  if (known?.views === views) return known.rows;
  const rows = compute();
  cached.set(source, { views, rows });
  return rows;
}

function summaryRows(state: State, summary: ReportSummary): readonly RolloutRow[] {
  const { staged } = state.rollout;
  const { views } = state.routers;
  const stages = staged?.details?.stages;
  const heard = views.filter((view) => view.missing !== true);
  const all =
    stages === undefined ? plainRows(heard, summary) : stagedRows(heard, summary, stages, staged?.rollout?.stage ?? 0);
  const named = followsUndo(state)
    ? all.map((row): RolloutRow => (row.state === 'applied' ? { ...row, state: 'as before' } : row))
    : all;
  // An unhealthy router is listed with the lost ones, even if it has applied the change. A router that still waits for its
  // window is not, because its health says nothing about the change.
  const byState = Map.groupBy(named, (row) =>
    row.health?.healthy === false && row.state !== 'rejected' && row.state !== 'waiting' ? 'lost' : row.state,
  );
  const rows = order.flatMap((each) => byState.get(each) ?? []);
  // List the routers on which the rollout failed first, because after the undo they look like any other router.
  const ended = outcomeShown(state);
  const { failed = [], others = [] } = Object.groupBy(rows, ({ id }) =>
    ended?.failedOn?.includes(id) ? 'failed' : 'others',
  );
  const mark = ended?.stage === 1 ? 'canary; the rollout failed here' : 'the rollout failed here';
  return [...failed.map((row) => ({ ...row, detail: row.detail === '' ? mark : `${mark}: ${row.detail}` })), ...others];
}

const neverConnected = { state: 'offline', detail: 'has not connected yet' } as const;

/** The leader has no summary before the first stage, so these rows show only the routers' own reports. */
function returningRows(views: readonly RouterView[], returning: readonly string[]): readonly RolloutRow[] {
  const ids = new Set(returning);
  return views
    .filter(({ id }) => ids.has(id))
    .map(({ id, online, applied }): RolloutRow => {
      if (!online) return { id, state: 'offline', detail: 'is not connected' };
      const reason = applied?.rejected[0]?.reason;
      const state = reason === undefined ? 'waiting' : 'rejected';
      return { id, state, detail: reason ?? 'returns to the stable data', health: applied?.health };
    });
}

function plainRows(views: readonly RouterView[], rollout: ReportSummary): readonly RolloutRow[] {
  const listed = new Set(views.map(({ id }) => id));
  const absent = rollout.offline.filter((id) => !listed.has(id));
  const unconcerned = new Set(rollout.listed);
  const concerned = views.filter(({ id }) => !unconcerned.has(id));
  return [...concerned.map((view) => rowOf(view, rollout)), ...absent.map((id) => ({ id, ...neverConnected }))];
}

function stagedRows(
  views: readonly RouterView[],
  rollout: ReportSummary,
  stages: readonly (readonly string[])[],
  current: number,
): readonly RolloutRow[] {
  const byId = new Map(views.map((view) => [view.id, view]));
  return stages.flatMap((routers, at) =>
    routers.map((id): RolloutRow => {
      const view = byId.get(id);
      const row = view === undefined ? { id, ...neverConnected } : rowOf(view, rollout);
      const stage = at === 0 && stages.length > 1 ? 'stage 1, canary' : `stage ${at + 1}`;
      if (at >= current) return { ...row, state: 'waiting', detail: stage };
      const state = rollout.lost?.some(({ router }) => router === id) === true ? 'lost' : row.state;
      return { ...row, state, detail: row.detail === '' ? stage : `${stage}: ${row.detail}` };
    }),
  );
}

/** The leader names the routers that the change disabled after the other offline ones, as far as its list has room. */
function wasDisabled({ id, refused }: RouterView, { counts, offline }: ReportSummary): boolean {
  if (counts.disabled === undefined) return false;
  const away = counts.offline - counts.disabled;
  if (offline.includes(id)) return offline.indexOf(id) >= away;
  return away <= offline.length && offline.length < counts.offline && refused !== null;
}

function rowOf(view: RouterView, rollout: ReportSummary): RolloutRow {
  const { id, applied, position } = view;
  const isKnown = view.online && (isUnhealthy(view) || !reportOf(view)?.programs.some(isOverdue));
  const health = isKnown ? applied?.health : undefined;
  const row = (state: RolloutState, detail = health?.reason ?? ''): RolloutRow => ({
    id,
    state,
    detail,
    health,
    hasDrifted: hasDrifted(view),
  });
  const named = rollout.rejections.find(({ router }) => router === id);
  if (named !== undefined) return row('rejected', `${named.kind} ${named.name}: ${named.reason}`);
  if (wasDisabled(view, rollout)) return row('disabled', 'was online until this change');
  if (!view.online) return row('offline', view.refused?.message ?? 'is not connected');
  if (position === null) return row('pending', 'has not received the model yet');
  if (!hasReached(position, rollout.position)) return row('pending', 'has not received this change yet');
  if (applied === undefined) return row('received', 'does not report what it applies');
  if (!hasReached(applied.position, rollout.position)) return row('pending', 'received, and not applied yet');
  const wait = applied.window?.waiting?.find((each) => !hasReached(each.position, rollout.position));
  if (wait && rollout.counts.waiting) return row('waiting', `until ${openingText(wait.until)}`);
  // The leader names only the first rejecting routers, and its answer may be older than this router's report.
  const isCut = rollout.counts.rejected > rollout.rejections.length;
  const own = applied.rejected.find(
    (each) =>
      each.position?.index === rollout.position.index ||
      (isCut && rollout.rejections.some(({ kind, id: entity }) => kind === each.kind && entity === each.id)),
  );
  if (own !== undefined) return row('rejected', `${own.kind} ${own.id}: ${own.reason}`);
  const replaced = applied.replaced?.find((each) => each.position?.index === rollout.position.index);
  if (replaced?.reason !== undefined && isCut)
    return row('rejected', `${replaced.kind} ${replaced.id}: ${replaced.reason}`);
  const isUnknown = applied.completeAfter === undefined || hasReached(applied.completeAfter, rollout.position);
  if (rollout.counts.superseded !== undefined && (replaced !== undefined || isUnknown))
    return row('superseded', 'has received a later version');
  const [other] = applied.rejected;
  if (other === undefined) return row('applied');
  return row(isCut ? 'received' : 'applied', `rejects ${other.kind} ${other.id}: ${other.reason}`);
}

export const rolloutColumns: readonly Column<RolloutRow, State>[] = [
  {
    key: 'id',
    title: 'Router',
    names: true,
    width: 12,
    widthMax: 24,
    cell: (row, state) => ({ text: routerName(state, row.id), tone: 'strong' }),
    by: (row, state) => routerName(state, row.id),
  },
  {
    key: 'state',
    title: 'State',
    width: 11,
    cell: ({ state }) => stateCell(rolloutLevels[state], state),
    by: ({ state }) => order.indexOf(state),
  },
  {
    key: 'health',
    title: 'Health',
    width: 11,
    cell: ({ health, hasDrifted }) => {
      if (health?.healthy === false) return stateCell('bad', 'unhealthy');
      if (hasDrifted) return stateCell('warn', 'drifted');
      return health === undefined ? { text: '' } : stateCell('ok', 'healthy');
    },
    by: ({ health }) => (health === undefined ? 2 : Number(health.healthy)),
  },
  {
    key: 'detail',
    title: 'Details',
    width: 12,
    widthMax: 400,
    cell: ({ state, detail }) => ({ text: detail, tone: state === 'rejected' ? 'bad' : 'dim' }),
    by: (row) => row.detail,
  },
];
