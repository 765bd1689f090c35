/** `--stages` and `--bake`, for the commands that can roll a change out in stages. */
import * as z from 'zod';
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { entityKey } from '../../../../messaging/model/entity-key.js';
import { defaultBakeMs, parseStages, type StageSize } from '../../../../messaging/rollout/stage-sizes.js';
import {
  bakeMsMax,
  type CurrentPolicy,
  rolloutPolicySchema,
  toleranceSchema,
} from '../../../../messaging/schemas/rollout-policy.js';
import type { NodeStatus } from '../../../../messaging/schemas/status.js';
import type { Step } from '../../../model-files/apply/apply-plan.js';
import { settledRouters } from '../../../model-files/cluster/read-routers.js';
import { stageText } from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import type { DriveSettings } from '../../../rollout/drive.js';
import { planLines } from '../../../rollout/plan-text.js';
import { planWithinPolicy, readFailures, usesStages } from '../../../rollout/policy.js';
import type { StageInput, StagePlan } from '../../../rollout/stage-plan.js';
import { requireStages, startRollout, type UnfinishedRollout } from '../../../rollout/start.js';
import { setting, switchSetting } from '../../config/common.js';
import { durationMs, formatDuration, type SettingTable, type SettingValues, text } from '../../config/setting.js';
import { type CommandContext, usageError } from '../command.js';
import { driveSettings } from './drive-settings.js';
import { type CompletedRollout, followRollout, rolloutCommand } from './follow.js';
import { overrideSetting } from './policy-check.js';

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

export interface Staging extends DriveSettings {
  /** True if the stages come from the policy or the config file, not from `--stages`. */
  readonly isDefault: boolean;
  readonly sizes: readonly StageSize[];
  readonly bakeMs: number;
  readonly tolerate?: string;
  readonly spread?: string | undefined;
  readonly policy: CurrentPolicy | null;
  readonly retry: boolean;
  readonly isOverride: boolean;
  /** True if only the policy asks for stages. They are then used only for routers that get new data. */
  readonly isOptional: boolean;
  /** True if only the config file asks for stages. */
  readonly isPreference: boolean;
}

/**
 * Returns the stages that the flags, the policy or the config file ask for, or null.
 * @throws QuorateError `usage`
 */
export function stagingOf(
  given: SettingValues<typeof stageSettings> & { readonly waitTimeoutMs: number | undefined },
  policy: CurrentPolicy | null = null,
): Staging | null {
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
    policy,
    retry: given.retry,
    isOverride: given.overridePolicy !== undefined,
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

/** Refuses steps before any of them is written, if the unfinished rollout would refuse one, or if they need stages too. */
export function refuseConflict(
  context: CommandContext,
  unfinished: UnfinishedRollout | null,
  steps: readonly Step[],
  needsStages: boolean,
): void {
  if (unfinished === null) return;
  const locked = new Set(unfinished.details.entities);
  const step = steps.find(({ entity }) => locked.has(entityKey(entity)));
  if (step === undefined && !needsStages) return;
  const what = `the unfinished rollout of ${unfinished.rollout.title} by ${unfinished.rollout.startedBy}`;
  const message =
    step === undefined
      ? `a new rollout cannot start before ${what} has ended`
      : `the ${step.kind} ${step.entity.name} is part of ${what}`;
  throw new QuorateError('rollout-running', message, {
    remedy: `Nothing was changed. See \`${rolloutCommand(context, 'status')}\`. Wait for that rollout, or end it with \`quorate rollout resume\`, \`promote\` or \`abort\`. In an emergency, \`--i-understand CLUSTER\` aborts it and makes this change.`,
  });
}

/** A change with its stages. */
export class StagedChange {
  readonly #steps: readonly Step[];
  readonly #planned: StagePlan;
  readonly #staging: Staging;

  private constructor(steps: readonly Step[], planned: StagePlan, staging: Staging) {
    this.#steps = steps;
    this.#planned = planned;
    this.#staging = staging;
  }

  /** Returns null if the change needs no stages. */
  static async plan(
    { out }: CommandContext,
    client: ApiClient,
    leader: NodeStatus,
    change: Pick<StageInput, 'steps' | 'before' | 'after' | 'mayStop'> & { readonly input?: string },
    staging: Staging | null,
  ): Promise<StagedChange | null> {
    if (staging === null || change.steps.length === 0) return null;
    const input = { ...change, ...staging, routers: await settledRouters(client) };
    if (staging.policy !== null && !usesStages(input, leader)) return null;
    const planned = planWithinPolicy({
      ...input,
      failures: staging.isOverride ? [] : await readFailures(client, leader),
    });
    if (planned === null) {
      out.note('No stages: the change concerns no router that has connected.');
      return null;
    }
    requireStages(leader, staging);
    return new StagedChange(change.steps, planned, staging);
  }

  lines(): readonly string[] {
    return planLines(this.#planned, this.#staging.bakeMs).map((line) => `  ${line}`);
  }

  json(): Record<string, unknown> {
    const { plan, unstaged } = this.#planned;
    return {
      stages: plan.stages.map((routers) => ({ routers })),
      unstaged: unstaged.map(({ kind, entity: { id, name } }) => ({ kind, id, name })),
    };
  }

  /** @param input a hash of the command's input */
  async run(context: CommandContext, client: ApiClient, input: string, requestId?: string): Promise<CompletedRollout> {
    const { bakeMs, tolerate, retry } = this.#staging;
    const rollout = await startRollout(
      client,
      this.#steps,
      this.#planned,
      { input, bakeMs, tolerate, retry },
      requestId,
    );
    return followRollout(context, client, { rollout, stages: this.#planned.plan.stages }, this.#staging);
  }
}
