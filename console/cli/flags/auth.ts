/** Flags and arguments of the commands that use the folder of keys. */

import * as z from 'zod';
import { managedRoles, nameSchemaOf } from '../../admin/auth/deployment.js';
import { defaultFolder } from '../../admin/auth/folder-flags.js';
import {
  connectionSettings,
  dryRunSetting,
  setting,
  switchSetting,
  understoodSetting,
  verboseSetting,
  yesSetting,
} from '../config/common.js';
import { choice, path, type SettingTable, text } from '../config/setting.js';
import { argument } from '../framework/command.js';

export const folderSetting = setting({
  flag: 'dir',
  env: 'QUORATE_AUTH_DIR',
  key: 'auth.dir',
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

export const reachSettings = {
  servers: reachSetting,
  tlsFirst: connectionSettings.tlsFirst,
} as const satisfies SettingTable;

export const acceptUntestedSetting = switchSetting({
  flag: 'accept-untested',
  env: 'QUORATE_AUTH_ACCEPT_UNTESTED',
  key: 'auth.acceptUntested',
  describe: 'Trust the confirmation of a server or leaf node that cannot be tested from this machine',
});

export const roleArgument = argument({
  placeholder: 'ROLE',
  required: true,
  choices: [...managedRoles],
  describe: 'controller, router or operator',
  schema: choice(managedRoles),
});

export const nameArgument = argument({
  placeholder: 'NAME',
  required: true,
  describe: 'Id of the controller or router, or name of the operator',
  schema: text(nameSchemaOf('router')),
});

export const keyWorkflowSettings = {
  dryRun: dryRunSetting('Run the checks, and change nothing'),
  yes: yesSetting,
  understood: understoodSetting(
    'ID',
    'With --yes: cut this controller off even if a check fails, for example if its key was stolen',
  ),
  verbose: verboseSetting(),
} as const satisfies SettingTable;
