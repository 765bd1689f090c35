/** Decides which data waits for the router's window. Outside the window, a healthy program keeps the data that it runs. Pure. */

import { routerLimits as limits } from '../limits.js';
import type { Content } from './config-store.js';
import {
  baseOf,
  type GuardContext,
  type GuardState,
  passedContents,
  reportedHealth,
  withRecord,
} from './guard-state.js';
import { dataKeyOf, hasSameData } from './variants.js';

/**
 * Whether the trial of the wanted data must wait for the window. A revert, a start and disabling need no trial, and never wait.
 */
export function mustWait(state: GuardState, context: GuardContext): boolean {
  return (context.opensInMs ?? 0) > 0 && state.record.isUrgent !== true && !needsRepair(state, context);
}

/**
 * Whether an unhealthy program takes new data outside the window. A short failure, as after a reboot, is not enough, unless the
 * new data undoes the last change, which may have caused the failure.
 */
function needsRepair(state: GuardState, { nowMs, times }: GuardContext): boolean {
  const { unhealthySinceMs = nowMs, record, wanted } = state;
  const isUndo = wanted !== null && record.changed?.from.includes(dataKeyOf(wanted.key)) === true;
  const hasLasted = nowMs - unhealthySinceMs >= Math.min(times.probationMs, limits.windowUnhealthyMaxMs);
  return reportedHealth(state)?.healthy === false && (isUndo || hasLasted);
}

export function withUnhealthySince(state: GuardState, { nowMs }: GuardContext): GuardState {
  const unhealthySinceMs = reportedHealth(state)?.healthy === false ? (state.unhealthySinceMs ?? nowMs) : undefined;
  return unhealthySinceMs === state.unhealthySinceMs ? state : { ...state, unhealthySinceMs };
}

/** Whether untried data is waiting for the window. */
export function hasWaitingData(state: GuardState, context: GuardContext): boolean {
  const { wanted, running, resumed, rejected, phase } = state;
  if (wanted === null || context.isDisabled || rejected.has(wanted.key) || !mustWait(state, context)) return false;
  const hasStarted = running !== null || (baseOf(state, context) === null && resumed === null);
  return hasStarted && !hasSameData(running, wanted) && (phase.name === 'idle' || phase.name === 'checking');
}

/** Records the time of a change, and the data that an undo of it would restore. */
export function withChangeNoted(state: GuardState, content: Content, { wallMs = 0 }: GuardContext): GuardState {
  if (content === state.resumed) return state;
  const from = passedContents(state).flatMap((each) => (hasSameData(each, content) ? [] : dataKeyOf(each.key)));
  return withRecord(state, { changed: { at: wallMs, from } });
}

/** Whether new data undoes the last change within the probation time. */
export function isPromptUndo(
  { record: { changed } }: GuardState,
  { key }: Content,
  { wallMs = 0, times }: GuardContext,
): boolean {
  return changed?.from.includes(key) === true && Math.abs(wallMs - changed.at) < times.probationMs;
}
