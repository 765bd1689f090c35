/**
 * `quorate restore --from FILE`: begins a new cluster with the model from a file, in a blank data directory of a stopped
 * controller.
 */

import { resolve } from 'node:path';
import { withRegularFile } from '../../messaging/files/given-file.js';
import { toQuorateError } from '../../messaging/wire/errors.js';
import { formatPosition, type Position } from '../../messaging/wire/position.js';
import type { Finding } from '../../messaging/wire/schemas/operations.js';
import * as offline from '../../node/server/cluster/start/restore-offline.js';
import { startService } from '../deploy/host/own-place.js';
import { originOf } from '../local/user.js';
import { elsewhereFindings, lookElsewhere, refuseBesideLeader } from '../operations/elsewhere.js';
import { countsInWords, formatBytes, listed } from '../presentation/format.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import { findingLines } from '../terminal/operation-lines.js';
import { pending } from '../terminal/output.js';

export interface RestoreOptions extends Omit<ClientSettings, 'cluster'> {
  readonly file: string;
  readonly dataDirectory: string;
  readonly nodeId: string;
  /** Default: the cluster that wrote the file. */
  readonly cluster?: string;
  readonly dryRun: boolean;
  readonly startCommand: (
    isOwnKey: boolean,
    request: Parameters<typeof offline.restoreOffline>[0],
  ) => Pick<Told, 'start' | 'missing'>;
}

export function restoreFrom(context: CommandContext, given: RestoreOptions): Promise<0> {
  return withRegularFile(given.file, (path) => restoreFromPath(context, given, path));
}

async function restoreFromPath(context: CommandContext, given: RestoreOptions, path: string): Promise<0> {
  const { out } = context;
  const { file, dataDirectory, nodeId } = given;
  const found = await out.during(
    `Reading ${file}`,
    Promise.resolve().then(() => offline.readForRestore(path)),
  );
  const cluster = given.cluster ?? found.manifest.clusterName;
  const by = { requestedBy: given.as, origin: originOf() };
  const request = { directory: resolve(dataDirectory), cluster, nodeId, file: found, by };
  let doubts: readonly Finding[] = [];
  const isOwnKey = await withEitherKey(context, { ...given, cluster }, nodeId, async ({ client }) => {
    await offline.checkOfflineRestore(request, client);
    const elsewhere = await lookElsewhere(client, []);
    refuseBesideLeader(elsewhere, 'cluster-exists');
    doubts = elsewhereFindings(elsewhere);
  });
  for (const line of findingLines(out, doubts)) out.note(line);
  const { start, missing } = given.startCommand(isOwnKey, request);
  const about = {
    directory: request.directory,
    node: nodeId,
    cluster,
    start,
    missing,
    found: { ...found, path: file },
  };
  const restored = given.dryRun
    ? null
    : await out.during(`Writing ${request.directory}`, offline.restoreOffline(request));
  printRestoreResult(context, { ...about, restored });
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

interface Told {
  readonly directory: string;
  readonly node: string;
  readonly cluster: string;
  readonly start: string;
  /** The options that the operator must add to `start`. */
  readonly missing: readonly string[];
  readonly found: ReturnType<typeof offline.readForRestore>;
  /** The id and position of the new cluster; null for a dry run. */
  readonly restored: { readonly clusterId: string; readonly position: Position } | null;
}

function printRestoreResult({ out }: CommandContext, { found, restored, ...about }: Told): void {
  const { path: file, sizeBytes, sha256, manifest } = found;
  const { clusterName, createdAt, createdBy, countByKind, meta } = manifest;
  const { directory, node, cluster, start, missing } = about;
  const warnings =
    cluster === clusterName
      ? []
      : [
          pending(
            out,
            `The file was written by the cluster ${clusterName}, not ${cluster}: routers of ${clusterName} will not find this one.`,
          ),
        ];
  if (out.json) {
    const of = { cluster: clusterName, createdAt, createdBy, position: meta.position };
    const result = { clusterId: restored?.clusterId ?? null, position: restored?.position ?? null };
    return out.printJson({
      ...about,
      file: { path: file, sizeBytes, sha256, ...of },
      entities: countByKind,
      ...result,
      restored: restored !== null,
    });
  }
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
  out.print(
    [...pairs.map(([title = '', value]) => `${out.style('dim', title.padEnd(10))} ${value}`), ...warnings].join('\n'),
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
