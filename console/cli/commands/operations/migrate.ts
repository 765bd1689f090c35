/** `quorate migrate`: turns a standalone controller into the first member of a cluster, and back. */
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { runOperation } from '../../../operations/run.js';
import { clientSettings, nodeSetting, setting, switchSetting } from '../../config/common.js';
import { listValue, text } from '../../config/setting.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, defineCommand } from '../../framework/command.js';

export const migrateCommand = defineCommand({
  path: ['migrate'],
  summary: 'Make a standalone controller the first member of a cluster, or go back',
  description:
    'The routers stay connected. The controller backs up its model, pauses writes (clients retry automatically), turns the model into the first snapshot of a new timeline in one transaction, and accepts writes again once the routers have followed. Then it verifies that each connected router has the same model on the new timeline. If the controller is killed at any moment, it starts again in its old or its new form, and continues. Join the other controllers afterwards, with `quorate members join ID`. With --rollback, one member becomes standalone again and the others are removed; its legacy indexes continue above any that was ever used.',
  changes: always,
  settings: {
    rollback: switchSetting({
      flag: 'rollback',
      describe: 'From a cluster to a standalone controller; the other members are removed permanently',
    }),
    node: nodeSetting('With --rollback: the member that stays', 'the leader', 'member'),
    leaveBehind: setting({
      flag: 'leave-behind',
      placeholder: 'ROUTER,...',
      completes: 'router',
      describe: 'Routers that do not understand the new indexes; they are refused until they are upgraded',
      ...listValue(text(identifierSchema)),
    }),
    ...operationSettings,
    ...understoodSettings,
    ...clientSettings,
  },
  examples: {
    'Only the checks: which routers would be left behind?': 'quorate migrate --dry-run',
    'Migrate, after a typed confirmation': 'quorate migrate',
    'Leave two routers behind that were not upgraded': 'quorate migrate --leave-behind edge-1,edge-2',
    'In a script': 'quorate migrate --yes --i-understand ctrl1',
    'Back to a standalone controller': 'quorate migrate --rollback --node ctrl1',
  },
  run: (context, given) =>
    runOperation(context, given, {
      workflow: given.rollback ? 'rollback' : 'migrate',
      node: given.node ?? null,
      leaveBehind: [...(given.leaveBehind ?? [])],
    }),
});
