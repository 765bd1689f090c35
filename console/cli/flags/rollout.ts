/** The flags with which a write waits for the routers, or is rolled out in stages. */

import * as z from 'zod';
import { defaultBakeMs, parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import { exactDuration } from '../../../messaging/util/words.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { bakeMsMax, rolloutPolicySchema, toleranceSchema } from '../../../messaging/wire/schemas/rollout-policy.js';
import { stagesMax } from '../../../messaging/wire/schemas/stages.js';
import { waitDefaultMs } from '../../change/rollout/flows/wait.js';
import { anyText, durationMs, integer, text } from '../../formats/value-schemas.js';
import { setting, switchSetting, understoodSetting } from '../config/common.js';
import { onOff, repeated, type SettingTable } from '../config/setting.js';

export const driveSettings = {
  untilStage: setting({
    flag: 'until-stage',
    placeholder: 'N',
    describe: 'Pause the rollout once this stage has passed, until `quorate rollout resume`',
    schema: integer(1, stagesMax).optional(),
  }),
  detach: switchSetting({
    flag: 'detach',
    describe: 'Return at once, without following the rollout',
  }),
} as const satisfies SettingTable;

export const waitSettings = {
  wait: setting({
    flag: 'wait',
    env: 'QUORATE_WAIT',
    describe: 'Wait for the online routers that the change concerns, and fail unless they run it',
    defaultText: 'true',
    schema: onOff.default(true),
  }),
  noWait: switchSetting({
    flag: 'no-wait',
    describe: 'Do not wait for the routers after a change without stages; only --detach leaves stages',
  }),
  waitTimeoutMs: setting({
    flag: 'wait-timeout',
    placeholder: 'TIME',
    describe: 'Wait for the routers, and fail after this time; stages or --undo-on-reject double the default',
    defaultText: exactDuration(waitDefaultMs),
    schema: durationMs(1, 86_400_000).optional(),
  }),
  undoOnReject: switchSetting({
    flag: 'undo-on-reject',
    describe: 'Wait for the routers, and undo the change if one rejects it or is lost',
  }),
} as const satisfies SettingTable;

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
    env: 'QUORATE_STAGES',
    key: 'rollout.stages',
    placeholder: 'LIST',
    describe: 'The stages of a change, or none, unless --stages is given or the cluster has a rollout policy',
    defaultText: '1,25%,100%',
    schema: stagesSchema,
  }),
  defaultBakeMs: setting({
    key: 'rollout.bake',
    placeholder: 'TIME',
    describe: 'The bake time, unless --bake is given or the cluster has a rollout policy',
    defaultText: exactDuration(defaultBakeMs),
    schema: bakeSchema,
  }),
} as const satisfies SettingTable;

export const overrideSetting = understoodSetting(
  'CLUSTER',
  'In an emergency, override the rollout policy of this cluster, and abort a rollout that is in the way; the history records that',
);

export const messageSetting = setting({
  flag: 'message',
  env: 'QUORATE_MESSAGE',
  placeholder: 'TEXT',
  describe: 'One line that the history keeps with this change, such as a commit and its subject; cut at 200 bytes',
  schema: z.preprocess((given) => (typeof given === 'number' ? String(given) : given), z.string()).optional(),
});

export const nowSetting = switchSetting({
  flag: 'now',
  describe: "Do not wait for the routers' windows; stages stay, and the history records that",
});

export const stageSettings = {
  stages: setting({
    flag: 'stages',
    placeholder: 'LIST',
    describe:
      'Roll the change out in stages: counts, percentages, selectors or @names, such as 1,25%,100% or site=lab,50%; none writes it at once',
    defaultText:
      'those of the rollout policy, else QUORATE_STAGES, else rollout.stages in the config file, else 1,25%,100%',
    schema: stagesSchema,
  }),
  bakeMs: setting({
    flag: 'bake',
    placeholder: 'TIME',
    describe:
      'How long the routers of each stage must stay connected and healthy; a rollout policy replaces the default',
    defaultText: `rollout.bake in the config file, else ${exactDuration(defaultBakeMs)}`,
    schema: bakeSchema,
  }),
  tolerate: setting({
    flag: 'tolerate',
    placeholder: 'AMOUNT',
    describe: 'How many routers may fail without failing the command: a count, or a percentage of those reached so far',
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
  allowRemoval: setting({
    flag: 'allow-removal',
    placeholder: 'CONFIG',
    repeatable: true,
    describe: 'Take this config, or the configs of this type, from several routers, in stages',
    schema: repeated(anyText),
  }),
  now: nowSetting,
  overridePolicy: overrideSetting,
  message: messageSetting,
  ...driveSettings,
  ...stageDefaults,
} as const satisfies SettingTable;

/** For a command that has no stages, but that the default stages can refuse. */
export const noStagesSettings = {
  stages: setting({
    flag: 'stages',
    placeholder: 'none',
    describe: 'Turn off the refusals of the default stages',
    schema: stagesSchema.refine((sizes) => sizes == null, 'must be none, because this command has no stages'),
  }),
  defaultStages: stageDefaults.defaultStages,
} as const satisfies SettingTable;
