/** Downloads a snapshot from a controller, and verifies it locally. */

import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { saveFromDisk } from '../../messaging/rules/health/advise/copies.js';
import { leaderOrStandalone, membersOf } from '../../messaging/rules/health/judge/members.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { newRequestId } from '../../messaging/wire/identifiers.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { ApiResult } from '../../messaging/wire/schemas/api.js';
import { statusesNearLeader } from '../client/leader-search/search.js';
import { collectStatuses } from '../client/leader-search/statuses.js';
import { formatBytes } from '../presentation/format.js';
import { accessOf } from '../session/access.js';
import { factsOf } from '../session/cluster-view.js';
import { type ClientSettings, withSession } from '../session/session.js';
import { type CommandContext, inTarget } from '../terminal/context.js';
import type { Output } from '../terminal/output.js';
import { ProgressLine } from '../terminal/progress.js';
import { withSnapshotTarget } from './snapshot-target.js';
import { wholeFileMaxMs } from './snapshots.js';

export interface SaveOptions extends ClientSettings {
  readonly file: string;
  readonly force: boolean;
  readonly node?: string;
  readonly name?: string;
}

export function saveSnapshot(context: CommandContext, given: SaveOptions): Promise<void> {
  return withSnapshotTarget(given, async ({ destination, path, workFolder, deliver }) => {
    const out = context.out.beside(destination);
    const unfinished = join(workFolder, 'snapshot');
    const file = await open(unfinished, 'wx', 0o600);
    try {
      const { node, sizeBytes, sha256, position } = await fetchInto(file, { ...context, out }, given);
      await file.sync();
      await verify(context, unfinished);
      await deliver(unfinished, out);
      const saved = { node, path, sizeBytes, sha256, position };
      out.result(saved, () => savedLines(out, saved, `${node}${inTarget(context)}`));
    } finally {
      await file.close();
    }
  });
}

export function savedLines(
  out: Output,
  {
    path,
    sizeBytes,
    sha256,
    position,
  }: Pick<Download, 'sizeBytes' | 'sha256' | 'position'> & { readonly path: string },
  source: string,
): string[] {
  const about = `from ${source}, ${formatBytes(sizeBytes)}, position ${formatPosition(position)}`;
  return [
    `${out.style('good', '✔')} ${path} is saved and verified  ${out.style('dim', about)}`,
    `  ${out.style('dim', `sha256 ${sha256}`)}`,
  ];
}

/**
 * The first protocol version that sends a snapshot by name. Snapshots can be saved from controllers of any version, and an
 * older one would ignore the name and send a new snapshot.
 */
const byNameSince = 11;

type Download = ApiResult<'snapshot.open'> & { readonly node: string };

function fetchInto(file: FileHandle, context: CommandContext, given: SaveOptions): Promise<Download> {
  return withSession(context, given, async ({ client, connection }) => {
    const explain = async (error: unknown): Promise<never> => {
      if (toQuorateError(error).code !== 'nats-refused' || (await accessOf(connection, given)) === 'admin')
        return notSaved(error);
      throw new QuorateError('nats-refused', `the permissions of ${given.as} do not include snapshots`, {
        remedy: 'Renew the permissions with `quorate auth push`, or use the credentials of an administrator.',
      });
    };
    const node = await chooseController(client, given);
    const options = { node, timeoutMs: wholeFileMaxMs, attemptMs: wholeFileMaxMs, signal: context.signal };
    const opening = client.request('snapshot.open', { stale: given.node !== undefined, name: given.name }, options);
    const download = {
      ...(await context.out
        .during(`${given.name === undefined ? 'Writing' : 'Reading'} a snapshot on ${node}`, opening)
        .catch(explain)),
      node,
    };
    try {
      await receive(file, context, client, download);
      return download;
    } finally {
      // Reading at the end of the file lets the controller delete its copy now. If this request is lost, the controller
      // deletes the copy after a minute.
      const end = { id: download.id, offset: download.sizeBytes };
      await client.request('snapshot.read', end, { node, retry: false, timeoutMs: 1_000 }).catch(() => undefined);
    }
  });
}

async function chooseController(client: ApiClient, { cluster, node: wanted, name }: SaveOptions): Promise<string> {
  const statuses = await (wanted === undefined ? statusesNearLeader(client) : collectStatuses(client));
  const heard = membersOf(factsOf(statuses, cluster)).filter(({ record }) => record !== null);
  if (heard.length === 0) throw new QuorateError('no-responders');
  const row = wanted === undefined ? leaderOrStandalone(heard) : heard.find(({ id }) => id === wanted);
  const remedy = `Give --node with a reachable controller: ${heard.map(({ id }) => id).join(', ')}.`;
  if (row === undefined)
    throw wanted === undefined
      ? new QuorateError('no-leader', 'the cluster has no leader', { remedy })
      : new QuorateError('no-responders', `${wanted} does not answer`, {
          remedy: `${remedy} Or stop ${wanted}, and read its disk: ${saveFromDisk}.`,
        });
  if (name !== undefined && (row.record?.status.protocol.max ?? 0) < byNameSince)
    throw new QuorateError(
      'unsupported-version',
      `${row.id} runs an older version, which cannot send stored snapshots`,
      'Copy the file from its host, or save a new snapshot.',
    );
  return row.id;
}

async function receive(
  file: FileHandle,
  { out, signal }: CommandContext,
  client: ApiClient,
  { id, node, sizeBytes, sha256 }: Download,
): Promise<void> {
  const progress = new ProgressLine(out, `Receiving from ${node}`, formatBytes);
  const hash = createHash('sha256');
  try {
    for (let offset = 0; offset < sizeBytes;) {
      signal.throwIfAborted();
      const options = { node, signal, requestId: newRequestId(), attemptMs: pieceAttemptMs };
      const { data } = await client.request('snapshot.read', { id, offset }, options).catch(notSaved);
      const bytes = Buffer.from(data, 'base64');
      if (bytes.length === 0) break;
      await file.writeFile(bytes);
      hash.update(bytes);
      offset += bytes.length;
      progress.show(offset, sizeBytes);
    }
  } finally {
    progress.end();
  }
  if (hash.digest('hex') !== sha256)
    throw new QuorateError(
      'snapshot-invalid',
      `the snapshot from ${node} does not match its checksum; nothing was saved`,
      `Try again. If this happens again, check the disk of ${node}, and ask another controller with --node ID.`,
    );
}

/** If no answer to the request for a chunk arrives within this time, the chunk is requested again. */
const pieceAttemptMs = 3_000;

/**
 * Rethrows the error of an unanswered request as a plain timeout. These requests have no lasting effect, so the usual
 * advice on how to check their outcome does not apply.
 */
function notSaved(error: unknown): never {
  const { details, message } = toQuorateError(error);
  if (details?.['mayBeDone'] !== true) throw error;
  throw new QuorateError('timeout', 'the controller stopped answering; nothing was saved', {
    remedy: 'Check the cluster with `quorate status`, and save the snapshot again.',
    details: { cause: message },
  });
}

/**
 * Reads and verifies the whole snapshot. The checksum of the transfer does not show whether the controller wrote a
 * valid file.
 */
async function verify({ out }: CommandContext, path: string): Promise<void> {
  const { inspectSnapshot } = await import('../../node/storage/snapshots/inspect.js');
  try {
    inspectSnapshot(path);
  } catch (error) {
    if (toQuorateError(error).code !== 'newer-schema') throw error;
    out.warn('the controller is newer than this program, so only the checksum of the file was verified');
  }
}
