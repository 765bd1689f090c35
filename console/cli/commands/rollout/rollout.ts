/** `quorate rollout`: shows a staged rollout, and continues, completes or undoes it from any machine. */

import {
  abortAndFollow,
  confirmAndPromote,
  statusLines,
  unfinished,
  watchRollout,
} from '../../../rollout/flows/control.js';
import { continueRollout, judgeRollout, printCompleted } from '../../../rollout/flows/follow.js';
import { clientSettings, understoodSetting, watchSetting, yesSetting } from '../../config/common.js';
import { driveSettings, waitSettings } from '../../flags/rollout.js';
import { always, defineGroup, defineSessionCommand } from '../../framework/command.js';

const group = defineGroup({
  path: ['rollout'],
  summary: 'Show, continue, complete or undo a staged rollout',
  description: 'A rollout is started by `quorate apply`, or by an edit of a config.',
  examples: { 'Start a rollout': 'quorate apply -f fleet/' },
});

const statusCommand = defineSessionCommand({
  path: ['rollout', 'status'],
  summary: 'Show the current or most recent staged rollout',
  settings: {
    watch: { ...watchSetting, describe: 'Follow the rollout until it ends or pauses; exit with 1 if it was undone' },
    ...clientSettings,
  },
  examples: { 'Wait for the outcome of a detached rollout': 'quorate rollout status --watch' },
  async run(context, given, { client }) {
    const { out } = context;
    if (given.watch) return watchRollout(context, client);
    const view = await out.during('Asking the leader', client.request('rollout.get', { details: true }));
    out.result(view, () => statusLines(context, view));
  },
});

const resumeCommand = defineSessionCommand({
  path: ['rollout', 'resume'],
  summary: 'Continue a rollout that is paused, or whose command has ended',
  description:
    'The plan is in the model, so the files are not needed. The bake time of the current stage starts again, unless that stage has passed.',
  changes: always,
  settings: { waitTimeoutMs: waitSettings.waitTimeoutMs, ...driveSettings, ...clientSettings, yes: yesSetting },
  examples: { 'Continue, stage by stage': 'quorate rollout resume' },
  async run(context, given, { client }) {
    const ended = await continueRollout(context, client, await unfinished(client), {
      ...given,
      timeoutMs: given.waitTimeoutMs,
    });
    printCompleted(context, await judgeRollout(context, client, ended));
  },
});

const promoteCommand = defineSessionCommand({
  path: ['rollout', 'promote'],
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
  summary: 'Stop a rollout, and undo all that it has written',
  changes: always,
  settings: { ...clientSettings, yes: yesSetting },
  examples: { 'Return the routers of the stages to the previous state': 'quorate rollout abort' },
  run: (context, _given, { client }) => abortAndFollow(context, client),
});

export const rolloutCommands = [group, statusCommand, resumeCommand, promoteCommand, abortCommand];
