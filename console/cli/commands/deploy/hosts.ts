/** `quorate deploy add` and `quorate deploy remove`: change the hosts of a planned cluster. */

import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { hostSchema } from '../../../auth/folder/host.js';
import { readArchive } from '../../../deploy/remote/archive.js';
import { text } from '../../../formats/value-schemas.js';
import { clientSettings, dryRunSetting, setting, switchSetting, yesSetting } from '../../config/common.js';
import {
  acceptUntestedSetting,
  archiveSetting,
  folderSetting,
  hostTimeoutSetting,
  sshUserSchema,
} from '../../flags/deployment.js';
import { operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, argument, defineFolderCommand, requiredArgument } from '../../framework/command.js';

const shared = {
  directory: folderSetting,
  acceptsUntested: acceptUntestedSetting,
  dryRun: dryRunSetting(),
  yes: yesSetting,
  verbose: operationSettings.verbose,
  ...understoodSettings,
  ...clientSettings,
} as const;

export const deployAddCommand = defineFolderCommand({
  path: ['deploy', 'add'],
  summary: 'Add a host to a planned cluster, or replace one',
  description:
    'Checks the cluster, writes the bundle of the new host, and installs it there with --ssh, or waits while you do. Then it joins the new controller, with the checks and the confirmation of `quorate members join`. With --replaces it runs `quorate members replace` instead, and revokes the key of the old controller, which may be dead. Nothing changes on the other hosts. If it is interrupted, run it again.',
  changes: always,
  args: {
    address: requiredArgument('HOST', 'Name or address of the new host', hostSchema),
  },
  settings: {
    id: setting({
      flag: 'id',
      placeholder: 'ID',
      describe: 'Id of the new controller',
      defaultText: 'the first of ctrl1, ctrl2 and so on that was never used',
      schema: text(nodeIdSchema).optional(),
    }),
    replaces: setting({
      flag: 'replaces',
      placeholder: 'ID',
      completes: 'member',
      describe: 'Id of the controller to replace; the new host may have the same address',
      schema: text(nodeIdSchema).optional(),
    }),
    sshUser: setting({
      flag: 'ssh',
      placeholder: 'USER',
      describe: 'Install the bundle through ssh, as root or as a user who may use sudo without a password',
      defaultText: 'you install it',
      schema: sshUserSchema.optional(),
    }),
    archivePath: archiveSetting,
    hostTimeoutMs: hostTimeoutSetting,
    noWait: switchSetting({
      flag: 'no-wait',
      describe: 'Only write the bundle; run the command again without this flag when the host is installed',
    }),
    ...shared,
  },
  examples: {
    'A fourth host': 'quorate deploy add 10.0.0.4 --ssh root',
    'In place of a host that is lost': 'quorate deploy add 10.0.0.4 --replaces ctrl3',
  },
  run: async (context, given) =>
    (await import('../../../deploy/flows/add-host.js')).addHost(context, { ...given, archive: readArchive(given) }),
});

export const deployRemoveCommand = defineFolderCommand({
  path: ['deploy', 'remove'],
  summary: 'Remove a host from a planned cluster, and revoke its key',
  description:
    'If its controller is a member, this first runs `quorate members remove`, with its checks and its confirmation. It also undoes a `quorate deploy add` whose host was never installed. The host itself need not run. Name all lost hosts in one command, so that it does not wait for their NATS servers. To confirm the removal of several members in a script, separate their ids by commas in --i-understand.',
  changes: always,
  args: {
    ids: argument({
      placeholder: 'ID',
      required: true,
      repeatable: true,
      completes: 'controller',
      describe: 'Id of the controller on that host. Several may be given',
      schema: nodeIdSchema.array(),
    }),
  },
  settings: shared,
  examples: {
    'Preview the effect': 'quorate deploy remove ctrl4 --dry-run',
    'In a script': 'quorate deploy remove ctrl4 --yes --i-understand ctrl4',
    'The hosts that a recovery has left behind': 'quorate deploy remove ctrl2 ctrl3',
  },
  run: async (context, given) => (await import('../../../deploy/flows/remove-hosts.js')).removeHosts(context, given),
});
