/**
 * An automatic undo must not take down a router that serves. If the program fails with the restored data, the guard
 * asks a controller who undid the change, and returns to the withdrawn data unless it was an operator. Pure.
 */
import type { Content } from './config-store.js';
import type { CallResult, GuardState } from './guard-state.js';
import { hasSameData } from './variants.js';

export interface Relapse {
  readonly withdrawn: Content;
  /** The key of the data that the model asks for. */
  readonly key: string;
  readonly reason: string;
  /** False if the router has run this data throughout, because it has rejected both the restored and the undone data. */
  readonly wasUndone: boolean;
}

/** Defined if a call shows that the program, which worked before the newest change, has nothing left that works. */
export function relapseOf(state: GuardState, { health, failure }: CallResult): Relapse | undefined {
  const { phase, wanted, rejected, record } = state;
  const { withdrawn, fallbacks = [] } = record;
  const loaded =
    phase.name === 'applying' ? phase.trial.content : phase.name === 'restoring' ? phase.base : state.running;
  if (phase.name === 'awaiting-start') return;
  if (withdrawn === undefined || wanted === null || state.demand === 'deleted' || rejected.has(withdrawn.key)) return;
  if ([wanted, loaded].some((each) => hasSameData(each, withdrawn))) return;
  if (!hasSameData(loaded, wanted) && (phase.name === 'applying' || !rejected.has(wanted.key))) return;
  // If the router has rejected the restored data before, it first tries what it ran at that time.
  const ran = fallbacks.find((each) => wanted.key.startsWith(each.rejected))?.ran;
  if (phase.name === 'applying' && (failure || (ran?.data != null && !hasSameData(ran, withdrawn)))) return;
  const reason = health?.healthy === false ? `health check failed (${health.reason})` : failure?.reason;
  return reason === undefined
    ? undefined
    : { withdrawn, key: wanted.key, reason, wasUndone: !hasSameData(ran, withdrawn) };
}
