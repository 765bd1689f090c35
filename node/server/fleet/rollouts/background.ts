/** Tells the ordinary trouble of a fleet from the harm of a change. Pure. */
import { type GivenRouter, isUndecided, isWorse, type StageFacts } from './stage-state.js';

const backgroundPercentMax = 2;

/** In a fleet of two, the other router's illness is all the indirect harm that a change can do. */
function backgroundMaxOf(fleetSize: number): number {
  return fleetSize <= 2 ? 0 : Math.ceil((fleetSize * backgroundPercentMax) / 100);
}

/**
 * Returns the routers that would count against the tolerance, but whose illness began without the change. They are only
 * named. If they are too many, the change may have harmed them indirectly, and all of them count.
 *
 * Example: a fleet of 210 has room for 5. Three routers fell ill before their stage, and one outside the rollout, so
 * these four are background. A fifth, which was healthy when it got the change, is harmed. If two more fall ill outside
 * the rollout, the six are no longer background, and seven routers have failed.
 */
export function backgroundIn({ given, fleetSize, illAhead }: StageFacts): readonly GivenRouter[] {
  const ill = given.filter((each) => each.isIllWithoutChange && (isWorse(each) || isUndecided(each)));
  const failing = ill.filter(({ state, hasTime }) => state.type !== 'pending' || !hasTime);
  if (failing.length + illAhead.length > backgroundMaxOf(fleetSize)) return [];

  // Other routers must confirm the data that such a router has, or still be trying it.
  const witnesses = given.filter(({ isExcused }) => !isExcused);
  const covered = new Set(
    witnesses.flatMap((each) => {
      if (each.state.type === 'good' || each.isPartlyGood) return [...each.tests, ...each.renders];
      return ['pending', 'waiting'].includes(each.state.type) && !failing.includes(each) ? each.subjects : [];
    }),
  );
  return failing.filter(({ subjects, isExcused }) => !isExcused && subjects.every((each) => covered.has(each)));
}
