/** Chooses the stages of a command from its flags, the policy and the defaults. Pure. */

import type { StageSize } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { builtInStages, defaultBakeMs, parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import type { CurrentPolicy } from '../../../../messaging/wire/schemas/rollout-policy.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { usageError } from '../../../terminal/context.js';
import type { DriveSettings } from '../drive/drive-options.js';

export interface Staging extends DriveSettings {
  readonly sizes: readonly StageSize[];
  readonly bakeMs: number;
  /** Set if nobody has chosen the bake time. A stage then lasts until the probation of its programs has ended. */
  readonly awaitsProbation?: boolean;
  readonly tolerate?: string;
  readonly spread?: string | undefined;
  /** True if no flag insists on stages. They are then used only for routers that get new data. */
  readonly isOptional?: boolean;
  /** True for the default stages of a cluster without a policy. */
  readonly isImplied?: boolean;
  /** The position of the change that the rollout takes back. */
  readonly undoes?: string;
}

export interface StageFlags
  extends Partial<Pick<Staging, 'bakeMs' | 'tolerate' | 'spread' | 'untilStage' | 'detach' | 'now'>> {
  /** Null turns the default stages off. */
  readonly stages?: Staging['sizes'] | null;
  /** From the environment or the config file. They replace the built-in stages. */
  readonly defaultStages?: Staging['sizes'] | null;
  readonly defaultBakeMs?: number;
  readonly retry: boolean;
  readonly overridePolicy?: string;
  readonly allowRemoval?: readonly string[];
  readonly waitTimeoutMs?: number;
}

export interface GivenStaging extends Staging {
  /** True if the stages do not come from `--stages`. */
  readonly isDefault: boolean;
}

/** The stages of the default policy, if that applies to a write with these flags. The writer's settings can replace them. */
export function defaultStagesOf(
  { stages, defaultStages, overridePolicy }: Pick<StageFlags, 'stages' | 'defaultStages' | 'overridePolicy'>,
  { rolloutPolicy, defaultPolicyOff }: Pick<NodeStatus, 'rolloutPolicy' | 'defaultPolicyOff'>,
): Policies['defaultStages'] {
  if (rolloutPolicy || stages !== undefined || overridePolicy !== undefined) return null;
  return defaultStages !== undefined ? defaultStages : defaultPolicyOff ? null : builtInStages;
}

export interface Policies {
  /** Null if there is none, or if the write overrides it. */
  readonly policy: CurrentPolicy | null;
  /** The stages of the default policy. Null if the cluster has a policy or has turned it off, or if the writer waives it. */
  readonly defaultStages: readonly StageSize[] | null;
}

/**
 * Returns the stages of `--stages`, else those of the policy, else the default ones.
 * @throws QuorateError `usage`
 */
export function stagingOf(given: StageFlags, { policy, defaultStages }: Policies): GivenStaging | null {
  const { stages, bakeMs, tolerate, spread, untilStage, detach } = given;
  const isDefault = stages === undefined;
  const sizes = isDefault ? (policy === null ? defaultStages : parseStages(policy.stages)) : stages;
  if (sizes === null) {
    if ((spread ?? untilStage ?? (isDefault ? bakeMs : undefined)) === undefined && !detach) return null;
    throw usageError(
      '--bake, --spread, --until-stage and --detach need stages',
      'Add stages, such as --stages 1,25%,100%.',
    );
  }
  const chosenBakeMs = bakeMs ?? policy?.bakeMs ?? given.defaultBakeMs;
  const hasOptions = (bakeMs ?? tolerate ?? spread) !== undefined || detach === true;
  return {
    isDefault,
    sizes,
    bakeMs: chosenBakeMs ?? defaultBakeMs,
    awaitsProbation: chosenBakeMs === undefined,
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
