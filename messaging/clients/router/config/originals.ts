/**
 * An agent without a config reports the health of its hand-written files, so that a rollout does not choose a router
 * that is already down as its canary. Pure.
 */
import type { RouterHealth } from '../../../wire/schemas/rollout.js';
import { type GuardContext, type GuardState, withRecord } from './guard-state.js';

export function runsOriginals({ running, demand }: GuardState, { hasFiles, isDisabled }: GuardContext): boolean {
  return running?.data === null && hasFiles && !isDisabled && demand !== 'deleted';
}

/**
 * A failure counts only if the check has passed with such files before. It may ask for something that only rendered
 * files provide, and a router that wrongly counts as unhealthy would excuse a harmful first config.
 */
export function withOriginalsHealth(
  state: GuardState,
  health: RouterHealth | undefined,
  context: GuardContext,
): GuardState {
  const counts = runsOriginals(state, context) && (health?.healthy || state.record.wereOriginalsHealthy);
  if (!counts) return { ...state, originalsHealth: undefined };
  return { ...withRecord(state, { wereOriginalsHealthy: true }), originalsHealth: health };
}
