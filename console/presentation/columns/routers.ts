/** Columns of the table of routers. */

import { staleAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { type ClusterFacts, leaderOf } from '../../../messaging/rules/health/judge/members.js';
import {
  driftText,
  type ProgramReport,
  reportOf,
  unservedTypesOf,
  unstartedTypesOf,
} from '../../../messaging/rules/rollout/programs.js';
import { type ApplyState, applyStateOf, healthReasonOf } from '../../../messaging/rules/rollout/reports.js';
import { comparable, type Position } from '../../../messaging/wire/position.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import type { ConfigVerdict } from '../../../messaging/wire/schemas/running-configs.js';
import { formatAge, formatDuration } from '../format.js';
import { rulesText } from '../rule-sets.js';
import type { Level } from '../tones.js';
import {
  type Cell,
  type Columns,
  keyedByName,
  none,
  numberCell,
  positionColumn,
  sortedText,
  stateCell,
} from './column.js';

/** The present time, and the time at which the list of routers was read. */
export interface RouterReading {
  readonly now: number;
  readonly routers: { readonly readAt: number | null };
}

/**
 * The position of the newest model change that the leader has published. The leader's log index cannot be used for
 * this, because the log also contains entries that do not change the model.
 */
export function newestChange(facts: ClusterFacts): Position | null {
  const status = leaderOf(facts)?.record.status;
  if (status === undefined || status.position === null || status.publishedIndex === 0) return null;
  return { ...status.position, index: status.publishedIndex };
}

/** Number of log entries between a router and the newest change to the model; null if the positions are not comparable. */
export function routerBehind(router: RouterView, newest: Position | null): number | null {
  if (router.inSync) return 0;
  if (router.contents === 'differs') return null;
  if (router.position === null || newest === null || !comparable(router.position, newest)) return null;
  return Math.max(0, newest.index - router.position.index);
}

export function routerState(router: RouterView): Cell {
  if (router.refused !== null) return stateCell('bad', 'refused');
  if (router.missing === true) return stateCell('warn', 'missing');
  return router.online ? stateCell('ok', 'online') : stateCell('warn', 'offline');
}

export function routerSync(router: RouterView): Cell {
  if (router.missing === true) return none;
  if (router.inSync) return stateCell('ok', 'in sync');
  if (router.contents === 'differs') return stateCell('bad', 'differs');
  if (router.stalled !== undefined) return stateCell('warn', 'stalled');
  if (router.stuck === true) return stateCell('warn', 'stuck');
  if (router.contents === 'checking') return stateCell('info', 'checking', 'dim');
  if (router.position === null) return stateCell('info', 'empty', 'dim');
  // The position of an offline router is unknown.
  return router.online ? stateCell('warn', 'behind') : stateCell('info', 'unknown', 'dim');
}

/** The level of each apply state. Only a change that the router has confirmed as applied is shown as a success. */
export const applyLevels = {
  applied: 'ok',
  received: 'info',
  waiting: 'info',
  pending: 'warn',
  rejected: 'bad',
} as const satisfies Record<ApplyState, Level>;

/** Whether the router's program has applied the model. This is unknown while the router is offline. */
export function routerApplied(router: RouterView): Cell {
  if (!router.online) return none;
  const reported = applyStateOf(router);
  if (reported === 'applied' && unprovenConfigs(router).length > 0) return stateCell('warn', 'unknown');
  const isBehind = reported === 'received' ? !router.inSync : reported === 'applied' && router.notCurrent !== undefined;
  const state = isBehind ? 'pending' : reported;
  return stateCell(applyLevels[state], state, state === 'received' ? 'dim' : undefined);
}

/** The configs of which the report of the router's program proves nothing. */
export function unprovenConfigs({ applied, notCurrent = [] }: RouterView): readonly ConfigVerdict[] {
  return applied?.position == null ? [] : notCurrent.filter(({ state }) => state === 'unknown');
}

export function isRejecting(router: RouterView): boolean {
  return router.online && applyStateOf(router) === 'rejected';
}

export function reportsHealth(router: RouterView): boolean {
  return healthFindings(router).length > 0;
}

export function isNotServing(router: RouterView): boolean {
  return router.online && unservedTypesOf(reportOf(router)).length > 0;
}

export function hasDrifted(router: RouterView): boolean {
  return router.online && reportOf(router)?.drift !== undefined;
}

export function isUnhealthy({ online, applied }: RouterView): boolean {
  return online && applied?.health?.healthy === false;
}

/** Whether a program that was healthy has not been checked in time. Its health is then unknown. */
export const isOverdue = ({ isHeldUp, health }: ProgramReport): boolean => isHeldUp && health?.healthy === true;

/** What the router reports about its program, worst first. Nothing is known while the router is offline. */
export function healthFindings(router: RouterView): readonly Cell[] {
  const applied = reportOf(router);
  const found: Cell[] = [];
  if (isNotServing(router)) found.push(stateCell('bad', `not serving: ${unservedTypesOf(applied).join(', ')}`));
  const since = router.unhealthyForMs === undefined ? '' : ` (for ${formatAge(router.unhealthyForMs)})`;
  if (isUnhealthy(router)) found.push(stateCell('bad', `unhealthy: ${healthReasonOf(applied)}${since}`));
  const unstarted = router.online ? unstartedTypesOf(applied) : [];
  if (unstarted.length > 0) found.push(stateCell('bad', `runs no config: ${unstarted.join(', ')}`));
  if (hasDrifted(router)) found.push(stateCell('warn', `drift: ${applied?.drift && driftText(applied.drift)}`));
  // A rejection and drift have their own text.
  const unproven = applied?.rejectedCount || hasDrifted(router) ? [] : unprovenConfigs(router);
  for (const { type, reason } of unproven) found.push(stateCell('warn', `${type}: ${reason}`));
  const overdue = router.online ? (applied?.programs.filter(isOverdue) ?? []) : [];
  if (overdue.length > 0)
    found.push(stateCell('info', `overdue: the check of ${overdue.map(({ types }) => types[0]).join(', ')}`));
  return found.length === 0 && router.online && applied?.health !== undefined ? [stateCell('ok', 'healthy')] : found;
}

export function routerHealth(router: RouterView): Cell {
  return healthFindings(router)[0] ?? none;
}

/** The newest rejection, such as `config web: port 8443 is in use (and 2 more)`; empty if there is none. */
export function rejectionText({ applied }: RouterView): string {
  const [newest] = applied?.rejected ?? [];
  if (applied === undefined || newest === undefined) return '';
  const more = applied.rejectedCount > 1 ? ` (and ${applied.rejectedCount - 1} more)` : '';
  return `${newest.kind} ${newest.id}: ${newest.reason}${more}`;
}

/** The sync state for the command line. Every offline router that is not in sync is reported as `unknown`. */
function syncWord({ inSync, online, contents, stuck }: RouterView): string {
  if (inSync) return 'in sync';
  return online ? (contents ?? (stuck === true ? 'stuck' : 'behind')) : 'unknown';
}

/** Dims a value if the list of routers is stale. The list's heading shows its age. */
function asRead({ now, routers: { readAt } }: RouterReading, cell: Cell): Cell {
  return readAt !== null && now - readAt <= staleAfterMs ? cell : { ...cell, tone: 'dim' };
}

const sortedState = (stateOf: (router: RouterView) => Cell) => ({
  cell: (row: RouterView, reading: RouterReading) => asRead(reading, stateOf(row)),
  by: (row: RouterView) => stateOf(row).text,
});

/** Time since the router's last message, including the age of the list. */
function contactCell(row: RouterView, { now, routers: { readAt } }: RouterReading): Cell {
  if (row.missing === true) return none;
  const ageMs = row.lastContactMs + Math.max(0, now - (readAt ?? now));
  return { text: formatAge(ageMs), plain: formatDuration(ageMs), tone: row.online ? 'plain' : 'dim' };
}

export const routerColumns = keyedByName({
  id: { title: 'Router', header: 'ID', names: true, width: 12, widthMax: 32, ...sortedText((row) => row.id, 'strong') },
  state: { title: 'State', width: 10, ...sortedState(routerState) },
  sync: {
    title: 'Model',
    header: 'SYNC',
    width: 10,
    cell: (row, reading) => asRead(reading, { ...routerSync(row), plain: syncWord(row) }),
    by: (row) => routerSync(row).text,
  },
  applied: { title: 'Changes', width: 10, ...sortedState(routerApplied) },
  rejected: {
    title: 'Rejected',
    width: 10,
    widthMax: 120,
    dropOrder: 1,
    cell: (row) => ({ text: rejectionText(row), tone: 'bad' }),
  },
  health: { title: 'Health', width: 11, widthMax: 120, ...sortedState(routerHealth) },
  rules: { title: 'Rules', width: 11, widthMax: 22, dropOrder: 3, ...sortedText(rulesText) },
  position: positionColumn,
  version: { title: 'Version', width: 9, widthMax: 14, dropOrder: 2, ...sortedText((row) => row.version) },
  controller: {
    title: 'Controller',
    width: 10,
    widthMax: 20,
    dropOrder: 4,
    cell: (row) => (row.connectedTo === null ? none : { text: row.connectedTo }),
    by: (row) => row.connectedTo ?? '',
  },
  contact: {
    restless: true,
    title: 'Last seen',
    header: 'CONTACT',
    width: 9,
    align: 'right',
    dropOrder: 1,
    cell: contactCell,
    by: (row) => row.lastContactMs,
  },
  protocol: {
    title: 'Protocol',
    width: 8,
    align: 'right',
    dropOrder: 5,
    cell: (row) => numberCell(row.protocolVersion),
  },
  refused: {
    title: 'Refused',
    width: 10,
    widthMax: 120,
    dropOrder: 1,
    cell: (row) => ({ text: row.refused?.message ?? '' }),
  },
} satisfies Columns<RouterView, RouterReading>);
