/** Words which change the routers run, for the command line and the console. */
import { namesText } from '../../messaging/rules/rollout/reports.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { isCurrent, type RunningConfig, runningStates } from '../../messaging/wire/schemas/running-configs.js';
import { byText, formatAge, formatTime } from './format.js';
import { messageText } from './past-changes.js';

const stateTexts = {
  current: 'current',
  staged: 'staged',
  'not-received': 'not yet received',
  'gone-back': 'gone back',
  unknown: 'unknown',
} as const;
const namedMax = 3;

export const runningName = ({ config, type }: RunningConfig): string => config ?? `${type} (sites)`;

/** For offline routers, the age of the oldest report. */
function offlineText({ reportedMsAgo }: RunningConfig): string {
  if (reportedMsAgo === undefined) return '';
  const age = formatAge(reportedMsAgo.reduce((one, other) => Math.max(one, other), 0));
  return ` (${reportedMsAgo.length > 1 ? 'up to ' : ''}${age} offline)`;
}

export const runningState = ({ state, unhealthy }: RunningConfig): string =>
  `${stateTexts[state]}${unhealthy ? ', unhealthy' : ''}`;

/** The position of the change that the routers lack; empty if they are current. */
export const lackedPosition = ({ lacks }: RunningConfig): string =>
  typeof lacks === 'object' ? formatPosition(lacks.position) : (lacks ?? '');

/** Why the routers are not current, or are unhealthy: `lacks r42@1 "Open later" (gone back: check failed)` */
export function shortfallText(row: RunningConfig): string {
  const { lacks, reason } = row;
  if (isCurrent(row)) return runningState(row);
  const change = typeof lacks === 'object' ? ` ${lackedPosition(row)} ${messageText(lacks)}`.trimEnd() : '';
  const why = `${runningState(row)}${reason === undefined ? '' : `: ${reason}`}`;
  return change === '' ? why : `${row.state === 'unknown' ? 'may lack' : 'lacks'}${change} (${why})`;
}

/** For a row about one router, which does not list its routers. */
export const runningStateAndAge = (row: RunningConfig): string => `${runningState(row)}${offlineText(row)}`;

export const runningPosition = ({ change }: RunningConfig): string =>
  typeof change === 'string' ? change : formatPosition(change.position);

export function runningRouters(row: RunningConfig): string {
  const { length } = row.routers;
  return `${length}${offlineText(row)}: ${namesText(row.routers.toSorted(byText).slice(0, namedMax), length)}`;
}

/** The change in one sentence, or why it is unknown. */
export function runningChange(row: RunningConfig): string {
  const { change, reason } = row;
  if (typeof change === 'string') return change === 'none' ? 'no config yet' : (reason ?? 'unknown');
  const lacked = typeof row.lacks === 'object' ? `; lacks ${lackedPosition(row)}` : '';
  return `${runningPosition(row)} ${messageText(change)}by ${change.by}, ${formatTime(change.at)}${lacked}`;
}

/** By config, then by state, with the newest change first. */
export function sortedRunning(rows: readonly RunningConfig[]): RunningConfig[] {
  const timeOf = ({ change }: RunningConfig): number => (typeof change === 'string' ? 0 : change.at);
  return rows.toSorted(
    (a, b) =>
      byText(runningName(a), runningName(b)) ||
      runningStates.indexOf(a.state) - runningStates.indexOf(b.state) ||
      timeOf(b) - timeOf(a),
  );
}
