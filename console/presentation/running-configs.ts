/** Words which change the routers run, for the command line and the console. */
import { namesText } from '../../messaging/rules/rollout/reports.js';
import { formatPosition } from '../../messaging/wire/position.js';
import { type RunningConfig, runningStates } from '../../messaging/wire/schemas/running-configs.js';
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

export const runningState = ({ state }: RunningConfig): string => stateTexts[state];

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
  return `${runningPosition(row)} ${messageText(change)}by ${change.by}, ${formatTime(change.at)}`;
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
