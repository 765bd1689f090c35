/** Chooses the stages of a command from its flags, the policy and the defaults. Pure. */

import { builtInStages, defaultBakeMs, parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import type { CurrentPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import { usageError } from '../../../terminal/context.js';
import type { Staging } from './plan-delivery.js';

export interface StageFlags
  extends Partial<Pick<Staging, 'bakeMs' | 'tolerate' | 'spread' | 'untilStage' | 'detach' | 'now'>> {
  /** Null turns the default stages off. */
  readonly stages?: Staging['sizes'] | null;
  /** From the environment or the config file. They replace the built-in stages. */
  readonly defaultStages?: Staging['sizes'] | null;
  readonly defaultBakeMs?: number;
  readonly retry: boolean;
  readonly overridePolicy?: string;
  readonly waitTimeoutMs?: number;
}

export interface GivenStaging extends Staging {
  /** True if the stages do not come from `--stages`. */
  readonly isDefault: boolean;
}

/**
 * Returns the stages of `--stages`, else those of the policy, else the default ones. An override turns off both the policy's
 * stages and the default stages.
 * @throws QuorateError `usage`
 */
export function stagingOf(given: StageFlags, policy: CurrentPolicy | null = null): GivenStaging | null {
  const { stages, defaultStages = builtInStages, bakeMs, tolerate, spread, untilStage, detach } = given;
  const isDefault = stages === undefined;
  const implied = given.overridePolicy === undefined ? defaultStages : null;
  const sizes = isDefault ? (policy === null ? implied : parseStages(policy.stages)) : stages;
  if (sizes === null) {
    if ((spread ?? untilStage ?? (isDefault ? bakeMs : undefined)) === undefined && !detach) return null;
    throw usageError(
      '--bake, --spread, --until-stage and --detach need stages',
      'Add stages, such as --stages 1,25%,100%.',
    );
  }
  const hasOptions = (bakeMs ?? tolerate ?? spread) !== undefined || detach === true;
  return {
    isDefault,
    sizes,
    bakeMs: bakeMs ?? policy?.bakeMs ?? given.defaultBakeMs ?? defaultBakeMs,
    timeoutMs: given.waitTimeoutMs,
    tolerate: tolerate ?? policy?.tolerate,
    spread: spread ?? policy?.spread,
    // A pause needs a rollout. Under a policy, every other option asks for one too.
    isOptional: isDefault && untilStage === undefined && (policy === null || !hasOptions),
    isImplied: isDefault && policy === null,
    untilStage,
    detach,
    ...(given.now && { now: true }),
  };
}
