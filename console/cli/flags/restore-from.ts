/** The flags of `quorate restore --from`, and the flags with which the restored controller must be started. */

import { absoluteOrDash } from '../../../messaging/files/given-file.js';
import { isWebSocket } from '../../../messaging/nats/address.js';
import { holderOfCreds } from '../../../messaging/nats/credentials/creds.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../messaging/wire/identifiers.js';
import { isOfService, startService } from '../../deploy/host/own-place.js';
import { path, text } from '../../formats/value-schemas.js';
import { listed } from '../../presentation/format.js';
import { type FlagValue, startCommand } from '../../presentation/start-command.js';
import type { ClientSettings } from '../../session/session.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import {
  connectionSettings,
  controllerIdFlag,
  dataDirectoryFlag,
  defaultServer,
  fileSetting,
  setting,
  switchSetting,
} from '../config/common.js';
import type { SettingValues } from '../config/setting.js';

const withFrom = 'With --from: ';
const conflicting = { hidden: true, describe: 'Read only to detect a conflict with --from' };

export const restoreFromSettings = {
  from: fileSetting({
    flag: 'from',
    describe: 'Start a new cluster from this snapshot, in the blank directory of a stopped controller',
  }),
  dataDirectory: setting({
    ...dataDirectoryFlag,
    describe: `${withFrom}data directory of the first controller; created if missing`,
    schema: path.optional(),
  }),
  id: setting({
    ...controllerIdFlag,
    describe: `${withFrom}id of that controller`,
    schema: text(nodeIdSchema).optional(),
  }),
  cluster: setting({
    ...connectionSettings.cluster,
    defaultText: 'default; with --from that of the file',
    schema: text(identifierSchema).optional(),
  }),
  // These settings name other sources of the initial model. They are read only to detect a conflict with --from,
  // because they may be configured for the next start.
  bootstrap: switchSetting({ ...conflicting, env: 'QUORATE_BOOTSTRAP', key: 'node.bootstrap' }),
  standalone: switchSetting({ ...conflicting, env: 'QUORATE_STANDALONE', key: 'node.standalone' }),
  restoreFrom: setting({
    ...conflicting,
    env: 'QUORATE_RESTORE_FROM',
    key: 'node.restoreFrom',
    schema: path.optional(),
  }),
} as const;

export type RestoreFromSettings = Omit<ClientSettings, 'cluster'> &
  SettingValues<typeof restoreFromSettings> & { readonly dryRun: boolean };

export function restoreOptionsOf(context: CommandContext, given: RestoreFromSettings, from: string) {
  const file = absoluteOrDash(from);
  const { dataDirectory, id: nodeId } = given;
  if (dataDirectory === undefined || nodeId === undefined)
    throw usageError(
      `--from needs ${dataDirectory === undefined ? 'the directory' : 'the id'} of the controller that begins the cluster`,
      'Give --data-dir DIR and --id ID, the same as for `quorate node`.',
    );
  refuseOtherSources(given, file);
  return { ...given, file, dataDirectory, nodeId, startCommand: startCommandOf.bind(null, context, given) };
}

/** Fails if another source of the initial model is configured, because the next start would silently ignore it. */
function refuseOtherSources({ bootstrap, standalone, restoreFrom: other }: RestoreFromSettings, file: string): void {
  const others = [
    ...(bootstrap ? ['bootstrap'] : []),
    ...(standalone ? ['standalone'] : []),
    ...(other !== undefined && absoluteOrDash(other) !== file ? [`restoreFrom ${other}`] : []),
  ];
  if (others.length === 0) return;
  throw new QuorateError(
    'invalid-config',
    `more than one source is given: --from ${file}, and the settings of this controller name ${listed(others)}`,
    { remedy: 'A model has one source: remove the others from the environment and the config file.' },
  );
}

/**
 * Builds the command line that starts the restored controller, with those connection options of this command that a
 * controller can use. Secrets have no flags, so none is printed.
 */
function startCommandOf(
  { target, env }: CommandContext,
  given: RestoreFromSettings,
  isOwnKey: boolean,
  { directory, cluster, nodeId }: { readonly directory: string; readonly cluster: string; readonly nodeId: string },
) {
  const config = target?.namedFile;
  if (isOfService(directory, config)) return { start: startService, missing: [] };
  const flags: Record<string, FlagValue> = { config, cluster, id: nodeId, 'data-dir': directory };
  for (const name of Object.keys(connectionSettings) as (keyof typeof connectionSettings)[]) {
    const { flag } = connectionSettings[name];
    const isKey = name === 'credsFile' || name === 'nkeySeedFile';
    if (flag !== undefined && (isOwnKey || !isKey)) flags[flag] ??= given[name];
  }
  const hasWebSockets = given.nats.some(isWebSocket);
  if (hasWebSockets || given.nats.join(',') === defaultServer) flags['nats'] = undefined;
  const keyFlag = given.credsFile === undefined ? '--nkey-seed-file' : '--creds-file';
  const missing = [
    ...(isOwnKey ? [] : [`${keyFlag} with the key of ${nodeId}`]),
    // A password or token from the settings of the NATS tools is ignored once --nats is given, so it must be passed in
    // a file.
    ...(['password', 'token'] as const)
      .filter((secret) => given[secret] !== undefined && !env[connectionSettings[secret].env ?? ''])
      .map((secret) => `--${secret}-file`),
    ...(config === undefined && holderOfCreds(given.credsFile) !== null ? ['--router-signing-key-file'] : []),
    ...(hasWebSockets ? ['--nats with addresses that are not WebSockets'] : []),
  ];
  return { start: startCommand(flags), missing };
}
