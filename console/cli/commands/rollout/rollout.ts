/** `quorate rollout`: shows a staged rollout, and pauses, continues, completes or undoes it from any machine. */

import {
  abortAndFollow,
  confirmAndPromote,
  pauseRollout,
  showRollouts,
  unfinished,
  watchRollout,
} from '../../../change/rollout/flows/control.js';
import { continueRollout, judgeRollout, printCompleted } from '../../../change/rollout/flows/follow.js';
import { anyText } from '../../../formats/value-schemas.js';
import { clientSettings, understoodSetting, watchSetting, yesSetting } from '../../config/common.js';
import { driveSettings, nowSetting, waitSettings } from '../../flags/rollout.js';
import { always, argument, defineGroup, defineSessionCommand } from '../../framework/command.js';

const group = defineGroup({
  path: ['rollout'],
  summary: 'Show, pause, continue, complete or undo a staged rollout',
  description: 'A rollout is started by `quorate apply`, or by an edit of a config.',
  examples: { 'Start a rollout': 'quorate apply -f fleet/' },
});

const args = {
  name: argument({
    placeholder: 'NAME',
    describe: 'Which rollout, if several are unfinished; `quorate rollout status` shows the names',
    schema: anyText.optional(),
  }),
};

const statusCommand = defineSessionCommand({
  path: ['rollout', 'status'],
  args,
  summary: 'Show the unfinished rollouts, or the most recent one',
  settings: {
    watch: { ...watchSetting, describe: 'Follow the rollout until it ends or pauses; exit with 1 if it was undone' },
    ...clientSettings,
  },
  examples: { 'Wait for the outcome of a detached rollout': 'quorate rollout status --watch' },
  run: (context, { watch, name }, { client }) => (watch ? watchRollout : showRollouts)(context, client, name),
});

const pauseCommand = defineSessionCommand({
  path: ['rollout', 'pause'],
  args,
  summary: 'Keep a rollout from reaching further routers',
  description:
    'The rollout is still undone if a router with the change fails. Only `quorate rollout resume`, or `quorate apply` with other values, ends the pause.',
  changes: always,
  settings: { ...clientSettings, yes: yesSetting },
  examples: { 'Pause the rollout in its current stage': 'quorate rollout pause' },
  run: (context, { name }, { client }) => pauseRollout(context, client, name),
});

const resumeCommand = defineSessionCommand({
  path: ['rollout', 'resume'],
  args,
  summary: 'Continue a rollout that is paused, or stands still',
  description:
    'The plan is in the model, so the files are not needed. After a pause, the bake time of the current stage starts again, unless that stage has passed.',
  changes: always,
  settings: {
    waitTimeoutMs: waitSettings.waitTimeoutMs,
    ...driveSettings,
    now: nowSetting,
    ...clientSettings,
    yes: yesSetting,
  },
  examples: { 'Continue, stage by stage': 'quorate rollout resume' },
  async run(context, given, { client }) {
    const ended = await continueRollout(context, client, await unfinished(client, given.name), {
      ...given,
      timeoutMs: given.waitTimeoutMs,
      resume: true,
    });
    printCompleted(context, await judgeRollout(context, client, ended));
  },
});

const promoteCommand = defineSessionCommand({
  path: ['rollout', 'promote'],
  args,
  summary: 'Complete a rollout at once, without its remaining stages and bake times',
  description: 'It then waits for the routers.',
  changes: always,
  settings: {
    waitTimeoutMs: waitSettings.waitTimeoutMs,
    ...clientSettings,
    yes: yesSetting,
    understood: understoodSetting(
      'CLUSTER',
      'Complete it although a router rejects the change, was lost or is unhealthy, or although the rollout policy forbids it',
    ),
  },
  examples: { 'Give the change to all routers now': 'quorate rollout promote' },
  run: confirmAndPromote,
});

const abortCommand = defineSessionCommand({
  path: ['rollout', 'abort'],
  args,
  summary: 'Stop a rollout, and undo all that it has written',
  changes: always,
  settings: { now: nowSetting, ...clientSettings, yes: yesSetting },
  examples: { 'Return the routers of the stages to the previous state': 'quorate rollout abort' },
  run: (context, { name }, { client }) => abortAndFollow(context, client, name),
});

export const rolloutCommands = [group, statusCommand, pauseCommand, resumeCommand, promoteCommand, abortCommand];
