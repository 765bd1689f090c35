/** `--stages` and `--bake`, for the commands that can roll a change out in stages. */
import * as z from 'zod';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { defaultBakeMs, parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  bakeMsMax,
  type CurrentPolicy,
  rolloutPolicySchema,
  toleranceSchema,
} from '../../../../messaging/wire/schemas/rollout-policy.js';
import { stageText } from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import type { DriveSettings } from '../../../rollout/drive.js';
import type { Staging } from '../../../rollout/plan-write.js';
import type { UnfinishedRollout } from '../../../rollout/start.js';
import { setting, switchSetting, understoodSetting } from '../../config/common.js';
import { durationMs, formatDuration, type SettingTable, type SettingValues, text } from '../../config/setting.js';
import { type CommandContext, usageError } from '../command.js';
import { driveSettings } from './drive-settings.js';
import { type CompletedRollout, followRollout } from './follow.js';

/** Undefined if the setting is not given, and null for `none`. A YAML list is read like text with commas. */
const stagesSchema = z
  .unknown()
  .transform((raw, context) => {
    try {
      return raw === undefined ? undefined : parseStages([raw].flat().map(String).join(','));
    } catch (error) {
      context.addIssue({ code: 'custom', message: `is not valid: ${toQuorateError(error).message}` });
      return z.NEVER;
    }
  })
  .optional();
const bakeSchema = z.preprocess((raw) => (raw === 0 || raw === '0' ? '0s' : raw), durationMs(0, bakeMsMax)).optional();

export const stageDefaults = {
  defaultStages: setting({
    key: 'rollout.stages',
    placeholder: 'LIST',
    describe: 'The stages of `apply` and of edits of configs, unless --stages is given',
    schema: stagesSchema,
  }),
  defaultBakeMs: setting({
    key: 'rollout.bake',
    placeholder: 'TIME',
    describe: 'The bake time, unless --bake is given',
    schema: bakeSchema,
  }),
} as const satisfies SettingTable;

export const overrideSetting = understoodSetting(
  'CLUSTER',
  'In an emergency, override the rollout policy of this cluster, and abort a rollout that is in the way; the history records that',
);

export const stageSettings = {
  stages: setting({
    flag: 'stages',
    placeholder: 'LIST',
    describe:
      'Roll the change out in stages: counts, percentages, selectors or @names, such as 1,25%,100% or site=lab,50%; a rollout policy replaces the default',
    defaultText: 'rollout.stages in the config file, else none',
    schema: stagesSchema,
  }),
  bakeMs: setting({
    flag: 'bake',
    placeholder: 'TIME',
    describe:
      'How long the routers of each stage must stay connected and healthy; a rollout policy replaces the default',
    defaultText: `rollout.bake in the config file, else ${formatDuration(defaultBakeMs)}`,
    schema: bakeSchema,
  }),
  tolerate: setting({
    flag: 'tolerate',
    placeholder: 'AMOUNT',
    describe: 'How many routers may fail without undoing the rollout: a count, or a percentage of those reached so far',
    defaultText: 'that of the rollout policy, else 0',
    schema: z.preprocess(String, toleranceSchema).optional(),
  }),
  spread: setting({
    flag: 'spread',
    placeholder: 'TAG',
    describe: 'Never put all routers that share a value of this tag into one stage',
    defaultText: 'that of the rollout policy',
    schema: text(rolloutPolicySchema.shape.spread.unwrap()).optional(),
  }),
  retry: switchSetting({
    flag: 'retry-failed',
    describe: 'Repeat a change that has failed or was aborted, under a rollout policy with `--retry manual`',
  }),
  overridePolicy: overrideSetting,
  ...driveSettings,
  ...stageDefaults,
} as const satisfies SettingTable;

export type StageFlags = SettingValues<typeof stageSettings> & { readonly waitTimeoutMs: number | undefined };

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

/** Continues the rollout that an earlier run of the same command left unfinished. */
export function continueRollout(
  context: CommandContext,
  client: ApiClient,
  { rollout, details }: UnfinishedRollout,
  settings: DriveSettings,
): Promise<CompletedRollout> {
  const at = stageText(rollout.stage, rollout.stages.length);
  context.out.note(`Continuing the rollout of ${clean(rollout.title)} at ${at}, with its own stages and bake time.`);
  return followRollout(context, client, { rollout, stages: details.stages }, settings);
}
