/** Interprets the settings of a rollout policy. Pure. */

import { formatDuration } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import type { PolicyChange, RolloutPolicy } from '../../wire/schemas/rollout-policy.js';
import { parseStages } from '../rollout/stage-sizes.js';

/** @throws QuorateError `usage` if the policy is invalid, or would limit nothing */
export function checkPolicy({ stages, bakeMs }: RolloutPolicy): void {
  const [first] = parseStages(stages) ?? [];
  const hasAll = first === undefined || (first.type === 'percent' && first.amount === 100);
  if (!hasAll && bakeMs > 0) return;
  throw new QuorateError(
    'usage',
    `a policy ${hasAll ? 'with all routers in its first stage' : 'without a bake time'} limits nothing`,
    'Give, for example, `--stages 1,25%,100% --bake 1m`. To return to the default policy: `quorate rollout policy clear`. To have none at all: `--stages none`.',
  );
}

/** The number of routers that may fail, among those that a rollout has reached. */
export function toleratedAmong(reached: number, tolerate = '0'): number {
  const amount = Number.parseFloat(tolerate);
  return tolerate.endsWith('%') ? Math.floor((reached * amount) / 100) : amount;
}

/** `stages 1,25%,100%, bake 1m, tolerate 2%, spread site` */
export function policyText({ stages, bakeMs, tolerate, spread, retry }: RolloutPolicy): string {
  return Object.entries({ stages, bake: formatDuration(bakeMs), tolerate, spread, retry })
    .flatMap(([name, value]) => (value === undefined ? [] : `${name} ${value}`))
    .join(', ');
}

/** `set the rollout policy: stages 1,100%, bake 1m` */
export function policyChangeText({ policy, isOff }: PolicyChange): string {
  if (policy !== null) return `set the rollout policy: ${policyText(policy)}`;
  return isOff ? 'turned the rollout policy off' : 'cleared the rollout policy';
}
