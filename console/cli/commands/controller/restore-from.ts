/**
 * `quorate restore --from FILE`: begins a new cluster with the model from a file, in a blank data directory of a stopped
 * controller.
 */

import { resolve } from 'node:path';
import { isWebSocket } from '../../../../messaging/nats/address.js';
import { holderOfCreds } from '../../../../messaging/nats/creds.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import { countsInWords, formatBytes, listed } from '../../../presentation/format.js';
import { type FlagValue, startCommand } from '../../../presentation/start-command.js';
import {
  connectionSettings,
  controllerIdFlag,
  dataDirectoryFlag,
  defaultServer,
  fileSetting,
  setting,
  switchSetting,
} from '../../config/common.js';
import { isOfService, startService } from '../../config/host.js';
import type { SettingValues } from '../../config/setting.js';
import { path, text } from '../../config/setting.js';
import { type CommandContext, usageError } from '../command.js';
import { type ClientSettings, originOf, type Session, withSession } from '../session.js';

/** Loaded on demand, so that `--help` does not wait for SQLite. */
const loadOffline = () => import('../../../../node/server/start/restore-offline.js');
type Offline = Awaited<ReturnType<typeof loadOffline>>;
type SnapshotFile = ReturnType<Offline['readForRestore']>;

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

export async function restoreFrom(context: CommandContext, given: RestoreFromSettings, from: string): Promise<0> {
  const { out } = context;
  const file = resolve(from);
  const { dataDirectory, id: nodeId } = given;
  if (dataDirectory === undefined || nodeId === undefined)
    throw usageError(
      `--from needs ${dataDirectory === undefined ? 'the directory' : 'the id'} of the controller that begins the cluster`,
      'Give --data-dir DIR and --id ID, the same as for `quorate node`.',
    );
  refuseOtherSources(given, file);
  const offline = await loadOffline();
  const found = await out.during(
    `Reading ${file}`,
    Promise.resolve().then(() => offline.readForRestore(file)),
  );
  const cluster = given.cluster ?? found.manifest.clusterName;
  const by = { requestedBy: given.as, origin: originOf() };
  const request = { directory: resolve(dataDirectory), cluster, nodeId, file: found, by };
  const isOwnKey = await withEitherKey(context, { ...given, cluster }, nodeId, ({ client }) =>
    offline.checkOfflineRestore(request, client),
  );
  const { start, missing } = startCommandOf(context, { ...given, isOwnKey }, request);
  const about = { directory: request.directory, node: nodeId, cluster, start, missing, found };
  if (given.dryRun) {
    tell(context, { ...about, restored: null });
    return 0;
  }
  const restored = await out.during(`Writing ${request.directory}`, offline.restoreOffline(request));
  tell(context, { ...about, restored });
  return 0;
}

/**
 * Runs `check` with the given credentials, which may be an operator's or the controller's. Returns whether the
 * controller can connect with them.
 */
async function withEitherKey(
  context: CommandContext,
  given: ClientSettings,
  nodeId: string,
  check: (session: Session) => Promise<void>,
): Promise<boolean> {
  const refusalOf = (checking: Promise<void>): Promise<unknown> =>
    checking.then(
      () => null,
      (error: unknown) => (toQuorateError(error).code === 'nats-refused' ? error : Promise.reject(error)),
    );
  const asOperator = await refusalOf(withSession(context, given, check));
  if (asOperator === null && given.credsFile === undefined && given.nkeySeedFile === undefined) return true;
  const asController = await refusalOf(withSession(context, { ...given, as: nodeId, speaksAs: 'controller' }, check));
  if (asOperator !== null && asController !== null) throw asOperator;
  return asController === null;
}

/** Fails if another source of the initial model is configured, because the next start would silently ignore it. */
function refuseOtherSources({ bootstrap, standalone, restoreFrom: other }: RestoreFromSettings, file: string): void {
  const others = [
    ...(bootstrap ? ['bootstrap'] : []),
    ...(standalone ? ['standalone'] : []),
    ...(other !== undefined && resolve(other) !== file ? [`restoreFrom ${other}`] : []),
  ];
  if (others.length === 0) return;
  throw new QuorateError(
    'invalid-config',
    `more than one source is given: --from ${file}, and the settings of this controller name ${listed(others)}`,
    { remedy: 'A model has one source: remove the others from the environment and the config file.' },
  );
}

interface Told {
  readonly directory: string;
  readonly node: string;
  readonly cluster: string;
  readonly start: string;
  /** The options that the operator must add to `start`. */
  readonly missing: readonly string[];
  readonly found: SnapshotFile;
  /** The id and position of the new cluster; null for a dry run. */
  readonly restored: { readonly clusterId: string; readonly position: Position } | null;
}

function tell({ out }: CommandContext, { found, restored, ...about }: Told): void {
  const { path: file, sizeBytes, sha256, manifest } = found;
  const { clusterName, createdAt, createdBy, countByKind, meta } = manifest;
  if (out.json) {
    const of = { cluster: clusterName, createdAt, createdBy, position: meta.position };
    const result = { clusterId: restored?.clusterId ?? null, position: restored?.position ?? null };
    out.printJson({
      ...about,
      file: { path: file, sizeBytes, sha256, ...of },
      entities: countByKind,
      ...result,
      restored: restored !== null,
    });
    return;
  }
  const { directory, node, cluster, start, missing } = about;
  const pairs = [
    ['file', `${file} (${formatBytes(sizeBytes)}): complete and undamaged`],
    [
      'written',
      `${new Date(createdAt).toISOString()} by ${createdBy} of the cluster ${clusterName}, at ${formatPosition(meta.position)}`,
    ],
    ['entities', countsInWords(countByKind)],
    ['becomes', `the cluster ${cluster}, with ${node} as its only voter, in ${directory}`],
    ...(restored === null ? [] : [['position', formatPosition(restored.position)]]),
  ];
  const warnings =
    cluster === clusterName
      ? []
      : [
          `The file was written by the cluster ${clusterName}, not ${cluster}: routers of ${clusterName} will not find this one.`,
        ];
  out.print(
    [
      ...pairs.map(([title = '', value]) => `${out.style('dim', title.padEnd(10))} ${value}`),
      ...warnings.map((warning) => `${out.style('warn', '▲')} ${warning}`),
    ].join('\n'),
  );
  if (restored === null) {
    out.note('Nothing was changed.');
    return;
  }
  const how = missing.length === 0 ? '' : `, and add ${listed(missing)}`;
  const next =
    start === startService
      ? 'Then install the other hosts. To see what is left: quorate status'
      : 'Then start the others on blank directories, and join each: quorate members join ID';
  out.print(`${out.style('good', '✔')} ${directory} is restored. Start it${how}:\n\n  ${start}\n\n${next}`);
}

/**
 * Builds the command line that starts the restored controller, with those connection options of this command that a
 * controller can use. Secrets have no flags, so none is printed.
 */
function startCommandOf(
  { target, env }: CommandContext,
  given: RestoreFromSettings & { readonly isOwnKey: boolean },
  { directory, cluster, nodeId }: { readonly directory: string; readonly cluster: string; readonly nodeId: string },
): Pick<Told, 'start' | 'missing'> {
  const config = target?.namedFile;
  if (isOfService(directory, config)) return { start: startService, missing: [] };
  const flags: Record<string, FlagValue> = { config, cluster, id: nodeId, 'data-dir': directory };
  for (const name of Object.keys(connectionSettings) as (keyof typeof connectionSettings)[]) {
    const { flag } = connectionSettings[name];
    const isKey = name === 'credsFile' || name === 'nkeySeedFile';
    if (flag !== undefined && (given.isOwnKey || !isKey)) flags[flag] ??= given[name];
  }
  const hasWebSockets = given.nats.some(isWebSocket);
  if (hasWebSockets || given.nats.join(',') === defaultServer) flags['nats'] = undefined;
  const keyFlag = given.credsFile === undefined ? '--nkey-seed-file' : '--creds-file';
  const missing = [
    ...(given.isOwnKey ? [] : [`${keyFlag} with the key of ${nodeId}`]),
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
