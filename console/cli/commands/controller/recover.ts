/** `quorate recover` and `quorate bootstrap`: continue a cluster that has lost its quorum, or begin its successor. */

import { resolve } from 'node:path';
import { withRegularFile } from '../../../../messaging/files/given-file.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { anyText, text } from '../../../formats/value-schemas.js';
import { beginEmpty, recoverFrom } from '../../../operations/bootstrap.js';
import { recoverOnline } from '../../../operations/recover.js';
import { requireAccess } from '../../../session/access.js';
import { withSession } from '../../../session/session.js';
import { replanning } from '../../../terminal/confirm.js';
import { usageError } from '../../../terminal/context.js';
import {
  clientSettings,
  dataDirectorySetting,
  dryRunSetting,
  fileSetting,
  nodeSetting,
  requestIdSetting,
  setting,
  switchSetting,
  understoodSetting,
  yesSetting,
} from '../../config/common.js';
import { listValue } from '../../config/setting.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, argument, defineCommand } from '../../framework/command.js';

const optionSettings = {
  leaveBehind: setting({
    flag: 'leave-behind',
    placeholder: 'ID,...',
    completes: 'controller',
    describe: 'Discard the entries that these reachable members have and the chosen survivor lacks',
    ...listValue(text(nodeIdSchema)),
  }),
  fromRemoved: switchSetting({
    flag: 'from-removed',
    describe: 'Allow continuing with a controller that was removed from the cluster',
  }),
  dryRun: dryRunSetting('Show what the survivors hold, and change nothing'),
  yes: setting({ ...yesSetting, describe: 'Do not ask for confirmation; needs --i-understand' }),
  understood: understoodSetting('NODE', 'Id of the survivor to continue with, instead of typing it'),
  requestId: requestIdSetting,
} as const;

export const recoverCommand = defineCommand({
  path: ['recover'],
  summary: 'Continue with one survivor when the quorum is permanently lost',
  description:
    'Use this only if the missing voters will never come back: if they can be started again, start them instead. Shows what every reachable controller holds (voters, learners, and members that were removed), recommends the one with the newest log, shows how much would be lost, and asks you to type `recover` and its id. That controller then begins a new timeline as the only voter, with everything in its log, even entries not known to be committed; a snapshot of the previous state stays in its backups. All others are removed, and are notified if they come back; reset them, and join them again. A controller that was removed is used only with --from-removed. Refused if a leader or a quorum answers through the same NATS server as the survivor; warns of members that answer only through another. With --data-dir, it works on the directory of a stopped controller. Exit code 1 if nothing was recovered, except for a --dry-run that found it possible.',
  args: {
    node: argument({
      placeholder: 'NODE',
      completes: 'controller',
      describe: 'Id of the survivor to continue with; without it, the recommended one',
      schema: nodeIdSchema.optional(),
    }),
  },
  settings: {
    ...optionSettings,
    dataDirectory: setting({
      ...dataDirectorySetting,
      env: undefined,
      key: undefined,
      required: false,
      describe: 'Work on this data directory of a stopped controller',
      schema: anyText.optional(),
    }),
    id: setting({
      flag: 'id',
      placeholder: 'ID',
      describe: 'With --data-dir: id of the controller, if the directory no longer records it',
      defaultText: 'as the directory says',
      schema: text(nodeIdSchema).optional(),
    }),
    owner: setting({
      flag: 'owner-cluster',
      placeholder: 'NAME',
      describe: 'With --data-dir: name of its cluster, if the directory no longer records it',
      defaultText: 'as the directory says',
      schema: text(identifierSchema).optional(),
    }),
    ...clientSettings,
  },
  examples: {
    'What do the survivors hold, and which is the one to use?': 'quorate recover --dry-run',
    'Continue with the recommended one, after a typed confirmation': 'quorate recover',
    'In a script': 'quorate recover ctrl3 --yes --i-understand ctrl3',
    'On the directory of a stopped controller': 'quorate recover --data-dir /var/lib/quorate',
  },
  async run(context, given) {
    const { dataDirectory } = given;
    if (dataDirectory === undefined)
      return withSession(context, given, async ({ client, connection }) => {
        await requireAccess('admin', connection, given);
        return replanning(() => recoverOnline(context, given, client));
      });
    const { recoverOffline } = await import('../../../data-directory/recover.js');
    return replanning(() => recoverOffline(context, given, resolve(dataDirectory)));
  },
});

export const bootstrapCommand = defineCommand({
  path: ['bootstrap'],
  summary: 'Start a cluster on blank controllers under a name that was used before, empty or from a backup',
  description:
    'Controllers that were started with --bootstrap-expect do not form a cluster if they find a sign of an earlier cluster with this name: one of its members was seen, a router has its model, or its backups are in the backup directory. The volumes of that cluster may only be missing temporarily. This command makes the controllers start an empty cluster anyway. Backups of the earlier cluster are kept, and its routers keep their model until you run `quorate routers adopt`.\nWith --recover-from, one blank controller starts the successor of the lost cluster from a snapshot instead. The other controllers join it by themselves if they run with --bootstrap-expect. Keep the old hosts off: their controllers accept writes until they hear the successor.',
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
    const recover = (name: string) =>
      withSession(context, given, (session) => recoverFrom(context, given, session, name));
    if (file !== undefined) return given.node === undefined ? withRegularFile(file, recover) : recover(file);
    if (given.node !== undefined) throw usageError('--node is for --recover-from', 'Give --recover-from NAME too.');
    return withSession(context, given, (session) => replanning(() => beginEmpty(context, given, session)));
  },
});
