/** Flags and arguments of the commands that run an operation. */

import { identifierSchema } from '../../../messaging/wire/identifiers.js';
import {
  dryRunSetting,
  requestIdSetting,
  switchSetting,
  understoodSetting,
  verboseSetting,
  yesSetting,
} from '../config/common.js';
import type { Asked, SettingTable } from '../config/setting.js';
import { requiredArgument } from '../framework/command.js';

export const understoodSettings = {
  understood: understoodSetting(
    'NAME',
    'The name that you would have to type; needed with --yes if the operation cannot be undone',
  ),
} as const satisfies SettingTable;

export const operationSettings = {
  dryRun: dryRunSetting('Run the checks, show what would change, and change nothing'),
  yes: yesSetting,
  detach: switchSetting({
    flag: 'detach',
    describe: 'Do not wait until it is done; print the id of the operation',
  }),
  requestId: requestIdSetting,
  verbose: verboseSetting(),
} as const satisfies SettingTable;

export const operationArgument = (completes: Extract<Asked, `${string}operation`>) =>
  requiredArgument('ID', 'Id of the operation', identifierSchema, completes);
