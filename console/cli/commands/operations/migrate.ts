/** `quorate migrate` and `quorate upgrade`: change the mode or the version of the controllers. */

import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { text } from '../../../formats/value-schemas.js';
import { runOperation } from '../../../operations/run.js';
import { upgradeMembers } from '../../../operations/upgrade.js';
import { clientSettings, nodeSetting, setting, switchSetting } from '../../config/common.js';
import { listValue } from '../../config/setting.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, argument, defineCommand } from '../../framework/command.js';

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

export const upgradeCommand = defineCommand({
  path: ['upgrade'],
  summary: 'Run a guided rolling upgrade, one member at a time',
  description:
    'For each member: leadership is handed over if necessary; then you stop the member, install the new version and start it with the same command; the operation waits until it has caught up and is healthy. This command never stops a process itself. Without an ID, it covers all members that do not run the version of this program, the leader last, and warns if that means a downgrade. You can interrupt it and run it again. For the hosts of `quorate deploy`, `quorate deploy upgrade` does all of this for you.',
  changes: always,
  args: {
    node: argument({
      placeholder: 'ID',
      completes: 'member',
      describe: 'Id of the member; without it, all members that do not run the version of this program',
      schema: nodeIdSchema.optional(),
    }),
  },
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'Preview the upgrade of ctrl2': 'quorate upgrade ctrl2 --dry-run',
    'Bring all members to the version of this program, the leader last': 'quorate upgrade',
  },
  run: upgradeMembers,
});
