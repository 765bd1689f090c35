/** Flags and arguments of `quorate auth` and `quorate deploy`, which share the folder of keys. */

import * as z from 'zod';
import { managedRoles, nameSchemaOf } from '../../auth/folder/deployment.js';
import { defaultFolder } from '../../auth/folder/folder-flags.js';
import { hostSchema } from '../../auth/folder/host.js';
import { choice, list, path, text } from '../../formats/value-schemas.js';
import {
  connectionSettings,
  dryRunSetting,
  setting,
  switchSetting,
  understoodSetting,
  verboseSetting,
  yesSetting,
} from '../config/common.js';
import { type SettingTable, settingNames, timeValue } from '../config/setting.js';
import { argument, requiredArgument } from '../framework/command.js';

export const folderSetting = setting({
  ...settingNames('dir', 'auth.dir', 'auth'),
  placeholder: 'DIR',
  completes: 'directory',
  describe: 'Folder with the seeds and the configuration of nats-server; anyone who can read it has full access',
  defaultText: './quorate-auth',
  schema: path.default(defaultFolder),
});

/** The NATS addresses that the registrar connects to, and that are used to test whether a change has taken effect. */
export const reachSetting = setting({
  ...connectionSettings.nats,
  defaultText: 'the hosts of the deployment',
  // `.optional()` is not used here, because it would apply the default when the flag is absent.
  schema: z.union([z.undefined(), connectionSettings.nats.schema]),
});

export const folderSettings = {
  directory: folderSetting,
  servers: reachSetting,
  tlsFirst: connectionSettings.tlsFirst,
} as const satisfies SettingTable;

export const acceptUntestedSetting = switchSetting({
  ...settingNames('accept-untested', 'auth.acceptUntested', 'auth'),
  describe: 'Trust the confirmation of a server or leaf node that cannot be tested from this machine',
});

export const roleArgument = argument({
  placeholder: 'ROLE',
  required: true,
  choices: [...managedRoles],
  describe: 'controller, router or operator',
  schema: choice(managedRoles),
});

export const nameArgument = requiredArgument(
  'NAME',
  'Id of the controller or router, or name of the operator',
  text(nameSchemaOf('router')),
);

export const keyWorkflowSettings = {
  dryRun: dryRunSetting('Run the checks, and change nothing'),
  yes: yesSetting,
  understood: understoodSetting(
    'ID',
    'With --yes: cut this controller off even if a check fails, for example if its key was stolen',
  ),
  verbose: verboseSetting(),
} as const satisfies SettingTable;

/** The fields of a setting that lists hosts. */
export const hostsValue = {
  placeholder: 'HOST,...',
  repeatable: true,
  schema: z.union([z.undefined(), list(text(hostSchema))]),
};

export const sshUserSchema = text(z.string().regex(/^\w[\w.-]*$/, 'is not the name of a user, such as root'));

export const archiveSetting = setting({
  flag: 'archive',
  placeholder: 'FILE',
  completes: 'file',
  describe: 'With --ssh: put this quorate-VERSION-linux-ARCH.tar.gz, which includes Node, on hosts that lack Quorate',
  schema: path.optional(),
});

export const hostTimeoutSetting = setting({
  flag: 'host-timeout',
  describe: 'With --ssh: how long each step on a host may take',
  ...timeValue({ min: 1_000, max: 3_600_000, byDefault: 300_000 }),
});

export const acceptDowntimeSetting = switchSetting({
  flag: 'accept-downtime',
  describe: 'Stop the services of this host even if the cluster then loses its quorum',
});
