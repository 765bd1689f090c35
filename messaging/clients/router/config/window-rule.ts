/** Outside its window, a healthy program keeps what it runs. This decides which data waits. Pure. */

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

/** Whether no trial of the wanted data may begin now. Going back, a start and a disabled router need no trial. */
export function mustWait(state: GuardState, context: GuardContext): boolean {
  return (context.opensInMs ?? 0) > 0 && state.record.isUrgent !== true && !needsCure(state, context);
}

/** A short illness, as after a reboot, is no reason for a change. An undo of the last one may be the cure, and goes at once. */
function needsCure(state: GuardState, { nowMs, times }: GuardContext): boolean {
  const { illSinceMs = nowMs, record, wanted } = state;
  const isUndo = wanted !== null && record.changed?.from.includes(dataKeyOf(wanted.key)) === true;
  const hasLasted = nowMs - illSinceMs >= Math.min(times.probationMs, limits.windowIllnessMs);
  return reportedHealth(state)?.healthy === false && (isUndo || hasLasted);
}

export function withIllnessNoted(state: GuardState, { nowMs }: GuardContext): GuardState {
  const illSinceMs = reportedHealth(state)?.healthy === false ? (state.illSinceMs ?? nowMs) : undefined;
  return illSinceMs === state.illSinceMs ? state : { ...state, illSinceMs };
}

/** Whether the program waits with data that it has not tried. */
export function keepsDataBack(state: GuardState, context: GuardContext): boolean {
  const { wanted, running, resumed, rejected, phase } = state;
  if (wanted === null || context.isDisabled || rejected.has(wanted.key) || !mustWait(state, context)) return false;
  const hasStarted = running !== null || (baseOf(state, context) === null && resumed === null);
  return hasStarted && !hasSameData(running, wanted) && (phase.name === 'idle' || phase.name === 'checking');
}

/** Notes when a change is made, and which data an undo of it would bring. */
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
