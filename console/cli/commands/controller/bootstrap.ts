/** `quorate bootstrap`: lets waiting controllers begin an empty cluster under a name that was used before. */

import { beginEmpty, recoverFrom } from '../../../operations/bootstrap.js';
import { withSession } from '../../../session/session.js';
import { replanning } from '../../../terminal/confirm.js';
import { usageError } from '../../../terminal/context.js';
import { clientSettings, dryRunSetting, fileSetting, nodeSetting } from '../../config/common.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, defineCommand } from '../../framework/command.js';

export const bootstrapCommand = defineCommand({
  path: ['bootstrap'],
  summary: 'Start a cluster on blank controllers under a name that was used before, empty or from a backup',
  description:
    'Controllers that were started with --bootstrap-expect do not form a cluster if they find a sign of an earlier cluster with this name: one of its members was seen, a router has its model, or its backups are in the backup directory. The volumes of that cluster may only be missing temporarily. This command makes the controllers start an empty cluster anyway. Backups of the earlier cluster are kept, and its routers keep their model until you run `quorate routers adopt`.\nWith --recover-from, one blank controller starts the successor of the lost cluster from a snapshot instead, and the old cluster never serves again. The other controllers join it by themselves if they run with --bootstrap-expect.',
  changes: always,
  settings: {
    recoverFrom: fileSetting({
      flag: 'recover-from',
      describe: 'Start the successor of the lost cluster from this snapshot',
    }),
    node: nodeSetting(
      'With --recover-from: FILE is the name of a backup that this blank controller can read',
      'FILE is a local file',
    ),
    dryRun: dryRunSetting('Only show the signs of the earlier cluster, or the checks of the snapshot'),
    yes: operationSettings.yes,
    ...understoodSettings,
    ...clientSettings,
  },
  examples: {
    'Why do the controllers wait?': 'quorate bootstrap --dry-run',
    'Start the cluster, after a typed confirmation': 'quorate bootstrap',
    'All members are lost: go back to a backup': 'quorate bootstrap --recover-from night.snapshot',
  },
  async run(context, given) {
    const { recoverFrom: file } = given;
    if (file !== undefined) return withSession(context, given, (session) => recoverFrom(context, given, session, file));
    if (given.node !== undefined) throw usageError('--node is for --recover-from', 'Give --recover-from NAME too.');
    return withSession(context, given, (session) => replanning(() => beginEmpty(context, given, session)));
  },
});
