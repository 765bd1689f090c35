/** `quorate doctor` and `quorate reset`: examine or empty a stopped controller's data directory. */

import { existsSync } from 'node:fs';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import * as at from '../../../deploy/host/layout.js';
import { text } from '../../../formats/value-schemas.js';
import type { ExitCode } from '../../../terminal/context.js';
import {
  connectionSettings,
  controllerIdFlag,
  dataDirectorySetting,
  dryRunSetting,
  setting,
  switchSetting,
  understoodSetting,
  yesSetting,
} from '../../config/common.js';
import { loadConfigFile } from '../../config/file.js';
import { asHostController, isControllerConfig } from '../../config/host.js';
import { resolveSettings, sourceOf } from '../../config/resolve.js';
import { type Command, defineCommand } from '../../framework/command.js';

const loadDoctor = () => import('../../../data-directory/doctor.js');

const doctorSettings = {
  dataDirectory: dataDirectorySetting,
  id: setting({
    ...controllerIdFlag,
    describe: 'Id that the controller would be started with',
    defaultText: 'as the directory says',
    schema: text(nodeIdSchema).optional(),
  }),
  cluster: setting({
    ...connectionSettings.cluster,
    group: 'Options',
    describe: 'Name of the cluster that the controller would be started with',
    defaultText: 'as the directory says',
    schema: text(identifierSchema).optional(),
  }),
} as const;

export const doctorCommand = defineCommand({
  path: ['doctor'],
  summary: 'Examine the data directory of a stopped controller',
  description:
    'Reads both databases page by page, every log entry with its checksum, every entity, and every snapshot in the directory. Reports whether the log and the model are consistent, how much space is left, and how the controller would start. Changes nothing. Also works on a backup that `quorate reset` has made. Exit code 1 if something is wrong. It cannot detect data that was changed but is still well-formed: for that, `quorate verify` compares the members.\nOn a host of `quorate deploy`, root needs no options. While the controller of that host runs, the command checks its services, its certificates, its disk and its health instead of its files.',
  settings: doctorSettings,
  examples: {
    'Why does it not start?': 'quorate doctor --data-dir /var/lib/quorate',
    'In a script: what is wrong':
      'quorate doctor --data-dir /var/lib/quorate --json | jq \'.findings[] | select(.outcome == "fail")\'',
  },
  run: async (context, given) => (await loadDoctor()).examineStopped(context, given, []),
});

/** Makes the doctor examine the controller of this host if no directory is given, even while that controller runs. */
export function withHostDefault(doctor: Command): Command {
  return {
    ...doctor,
    async execute(context, sources, words): Promise<ExitCode> {
      const source = sourceOf(dataDirectorySetting, sources);
      const isOfHost =
        words.length === 0 &&
        existsSync(at.recordFile) &&
        (source === undefined || isControllerConfig(source.file ?? null));
      if (!isOfHost) return (await doctor.execute?.(context, sources, words)) ?? 0;
      const file = loadConfigFile(at.hostConfigPaths.controller, null);
      const ofHost = await (await import('../../../deploy/flows/host-doctor.js')).hostFindings(file);
      const { examineRunning, examineStopped } = await loadDoctor();
      try {
        return await examineStopped(context, resolveSettings(doctorSettings, { ...sources, file }), ofHost);
      } catch (error) {
        if (toQuorateError(error).code !== 'data-dir-locked') throw error;
        const connect = () => asHostController(String(file.get('node.id')));
        return examineRunning(context, String(file.get('node.dataDir')), connect, ofHost);
      }
    },
  };
}

export const resetCommand = defineCommand({
  path: ['reset'],
  summary: 'Make the data directory of a stopped controller blank again',
  description:
    'Shows what the directory holds, and asks you to type `reset` and the id of its controller (if that is unknown: the name of the directory). The old contents are moved to backups/reset-TIME inside it, unless you give --no-backup; snapshots stay where they are. If interrupted, it leaves the directory either unchanged or blank. Remove a member from its cluster first: `quorate members remove ID`. Exit code 1 if nothing was reset, unless the directory was blank already.',
  settings: {
    dataDirectory: dataDirectorySetting,
    dryRun: dryRunSetting('Show what the directory holds, and change nothing'),
    noBackup: switchSetting({
      flag: 'no-backup',
      describe: 'Delete the old contents instead of keeping a backup',
    }),
    yes: setting({ ...yesSetting, describe: 'Do not ask for confirmation; needs --i-understand' }),
    understood: understoodSetting('NODE', 'Id of the controller whose directory it is, instead of typing it'),
  },
  examples: {
    'What is in it?': 'quorate reset --data-dir /var/lib/quorate --dry-run',
    'Make it blank, after a typed confirmation': 'quorate reset --data-dir /var/lib/quorate',
    'In a script': 'quorate reset --data-dir /var/lib/quorate --yes --i-understand ctrl1',
  },
  run: async (context, given) => (await import('../../../data-directory/reset.js')).confirmAndReset(context, given),
});
