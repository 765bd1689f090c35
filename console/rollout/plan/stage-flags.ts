/** Chooses the stages of a command from its flags, the policy and the config file. Pure. */

import { defaultBakeMs, parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import type { CurrentPolicy } from '../../../messaging/wire/schemas/rollout-policy.js';
import { usageError } from '../../terminal/context.js';
import type { Staging } from './plan-delivery.js';

export interface StageFlags extends Partial<Pick<Staging, 'bakeMs' | 'tolerate' | 'spread' | 'untilStage' | 'detach'>> {
  /** Null turns the default stages off. */
  readonly stages?: Staging['sizes'] | null;
  readonly defaultStages?: Staging['sizes'] | null;
  readonly defaultBakeMs?: number;
  readonly retry: boolean;
  readonly overridePolicy?: string;
  readonly waitTimeoutMs?: number;
}

export interface GivenStaging extends Staging {
  /** True if the stages come from the policy or the config file, not from `--stages`. */
  readonly isDefault: boolean;
  /** True if only the config file asks for stages. */
  readonly isPreference: boolean;
}

/**
 * Returns the stages that the flags, the policy or the config file ask for, or null.
 * @throws QuorateError `usage`
 */
export function stagingOf(given: StageFlags, policy: CurrentPolicy | null = null): GivenStaging | null {
  const configured = given.overridePolicy === undefined ? given.defaultStages : undefined;
  const defaults = policy === null ? configured : parseStages(policy.stages);
  const sizes = given.stages === undefined ? defaults : given.stages;
  if (sizes === undefined && given.bakeMs !== undefined)
    throw usageError('--bake needs --stages', 'Add stages, such as --stages 1,25%,100%.');
  const { tolerate, spread, untilStage, detach } = given;
  const hasOptions = (tolerate ?? spread ?? untilStage) !== undefined || detach;
  if (sizes == null && hasOptions)
    throw usageError(
      '--tolerate, --spread, --until-stage and --detach need stages',
      'Add stages, such as --stages 1,25%,100%.',
    );
  if (sizes == null) return null;
  return {
    isDefault: given.stages === undefined,
    sizes,
    bakeMs: given.bakeMs ?? policy?.bakeMs ?? given.defaultBakeMs ?? defaultBakeMs,
    timeoutMs: given.waitTimeoutMs,
    tolerate: tolerate ?? policy?.tolerate,
    spread: spread ?? policy?.spread,
    isOptional: policy !== null && !hasOptions && (given.stages ?? given.bakeMs) === undefined,
    isPreference: policy === null && !hasOptions && given.stages === undefined,
    untilStage,
    detach,
  };
}
