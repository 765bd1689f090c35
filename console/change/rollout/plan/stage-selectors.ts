/**
 * Refuses a stage whose selector has a typo in an exclusion, and would therefore include routers that it is meant to exclude.
 * Pure.
 */

import { parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { nearMissesAmong } from '../../reconcile/near-misses.js';
import type { FleetChange } from './split-stages.js';

/**
 * Only exclusions are checked, because a typo in any other term just makes the stage smaller. The policy's own stages are not
 * checked.
 */
export function stageTypoRefusal({ sizes, after, policy }: Omit<FleetChange, 'routers'>): QuorateError | null {
  const accepted = new Set(policy ? parseStages(policy.stages)?.map(({ text }) => text) : []);
  for (const size of sizes) {
    if (size.type !== 'selector' || accepted.has(size.text)) continue;
    const exclusions = size.terms?.filter(({ isNegated }) => isNegated) ?? [];
    const [miss] = nearMissesAmong([...routersById(after).values()])(exclusions);
    if (miss === undefined) continue;
    return new QuorateError(
      'check-failed',
      `the stage ${size.text} names ${JSON.stringify(miss.written)}, but the router ${miss.router.name} has ${JSON.stringify(miss.found)}`,
      'Nothing was changed. Correct the stage or the router, so that both have the same spelling, or select the routers of the stage by name (`@ID`).',
    );
  }
  return null;
}
