/**
 * `quorate restore --from FILE`: begins a new cluster with the model from a file, in a blank data directory of a stopped
 * controller.
 */
import { resolve } from 'node:path';
import { QuorateError } from '../../../../messaging/errors.js';
import { identifierSchema, nodeIdSchema } from '../../../../messaging/identifiers.js';
import { formatPosition, type Position } from '../../../../messaging/position.js';
import { countsInWords, formatBytes, listed } from '../../../presentation/format.js';
import { type FlagValue, startCommand } from '../../../presentation/start-command.js';
import {
  connectionSettings,
  controllerIdFlag,
  dataDirectoryFlag,
  defaultServer,
  setting,
} from '../../config/common.js';
import { onOff, path, text } from '../../config/setting.js';
import { type CommandContext, usageError } from '../command.js';
import type { ClientSettings } from '../session.js';
import { originOf, withSession } from '../session.js';

/** Loaded on demand, so that `--help` does not wait for SQLite. */
const loadOffline = () => import('../../../../node/server/start/restore-offline.js');
type Offline = Awaited<ReturnType<typeof loadOffline>>;
type SnapshotFile = ReturnType<Offline['readForRestore']>;

const withFrom = 'With --from: ';

export const restoreFromSettings = {
  from: setting({
    flag: 'from',
    placeholder: 'FILE',
    group: 'Options',
    completes: 'file',
    describe: 'Start a new cluster from this snapshot, in the blank directory of a stopped controller',
    schema: path.optional(),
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
  // Other sources of a first model, which may also be set for the next start.
  bootstrap: setting({
    env: 'QUORATE_BOOTSTRAP',
    key: 'node.bootstrap',
    group: 'Options',
    hidden: true,
    describe: 'Another beginning',
    schema: onOff,
  }),
  standalone: setting({
    env: 'QUORATE_STANDALONE',
    key: 'node.standalone',
    group: 'Options',
    hidden: true,
    describe: 'Another beginning',
    schema: onOff,
  }),
  restoreFrom: setting({
    env: 'QUORATE_RESTORE_FROM',
    key: 'node.restoreFrom',
    group: 'Options',
    hidden: true,
    describe: 'Another source',
    schema: path.optional(),
  }),
} as const;

export interface RestoreFromSettings extends Omit<ClientSettings, 'cluster'> {
  readonly cluster: string | undefined;
  readonly dataDirectory: string | undefined;
  readonly id: string | undefined;
  readonly dryRun: boolean;
  readonly bootstrap: boolean;
  readonly standalone: boolean;
  readonly restoreFrom: string | undefined;
}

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
  await withSession(context, { ...given, cluster }, ({ client }) => offline.checkOfflineRestore(request, client));
  const start = startCommandOf(given, request);
  const about = { directory: request.directory, node: nodeId, cluster, start, found };
  if (given.dryRun) {
    tell(context, { ...about, restored: null });
    return 0;
  }
  const restored = await out.during(`Writing ${request.directory}`, offline.restoreOffline(request));
  tell(context, { ...about, restored });
  return 0;
}

/** Refuses other configured sources of a first model, because the next start would ignore them without a word. */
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
  readonly found: SnapshotFile;
  /** Null for a dry run. */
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
  const { directory, node, cluster, start } = about;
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
  out.print(
    `${out.style('good', '✔')} ${directory} is restored. Start it:\n\n  ${start}\n\nThen start the others on blank directories, and join each: quorate members join ID`,
  );
}

/** Repeats every option of the connection that has just worked. Secrets have no flags, so none is printed. */
function startCommandOf(
  given: RestoreFromSettings,
  { directory, cluster, nodeId }: { readonly directory: string; readonly cluster: string; readonly nodeId: string },
): string {
  const flags: Record<string, FlagValue> = { cluster, id: nodeId, 'data-dir': directory };
  for (const name of Object.keys(connectionSettings) as (keyof typeof connectionSettings)[]) {
    const { flag } = connectionSettings[name];
    if (flag !== undefined) flags[flag] ??= given[name];
  }
  if (given.nats.join(',') === defaultServer) flags['nats'] = undefined;
  return startCommand(flags);
}
