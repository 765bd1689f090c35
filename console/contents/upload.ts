/** Uploads the blocks that the cluster lacks, children before their parents. An interrupted upload continues where it stopped. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { hashesIn } from '../../messaging/contents/read.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { hashesAskedMax, transferLimits } from '../../messaging/wire/schemas/contents.js';
import { isKnown, knownBytes, knownChildren, packedBlock } from './known.js';

type Client = Pick<ApiClient, 'request'>;

export interface UploadOptions {
  readonly signal?: AbortSignal | undefined;
  /** In bytes, uncompressed. */
  readonly onProgress?: (done: number, total: number) => void;
}

/**
 * Maximum number of upload rounds. Several may be needed, because the cluster may free blocks that it has just reported as
 * stored.
 */
const roundsMax = 5;

/** Returns those of the hashes that the cluster lacks. */
export async function missingAmong(client: Client, hashes: readonly string[]): Promise<readonly string[]> {
  const missing: string[] = [];
  for (let from = 0; from < hashes.length; from += hashesAskedMax)
    missing.push(
      ...(await client.request('content.missing', { hashes: hashes.slice(from, from + hashesAskedMax) })).missing,
    );
  return missing;
}

/**
 * Uploads blocks until the cluster has all of these trees.
 * @throws QuorateError `contents-missing` | `contents-full`
 */
export async function upload(client: Client, roots: readonly string[], options: UploadOptions = {}): Promise<void> {
  for (let round = 1; ; round += 1) {
    const missing = await missingBelow(client, roots);
    if (missing.size === 0) return;
    if (round > roundsMax)
      throw new QuorateError('contents-full', 'the cluster frees the files as fast as they are uploaded');
    if (!missing.values().every(isKnown))
      throw new QuorateError(
        'contents-missing',
        'a config refers to stored files that neither the given files nor the cluster have; nothing was changed',
        {
          remedy: 'Give the files themselves with !file or !folder, or use an export or a snapshot, which holds them.',
        },
      );
    const childrenAt = (hash: string) => knownChildren(hash).filter((child) => missing.has(child));
    const hashes = [
      ...hashesIn(
        childrenAt,
        roots.filter((root) => missing.has(root)),
      ),
    ];
    await send(client, hashes, options).catch((error: unknown) => {
      if (toQuorateError(error).code !== 'contents-missing') throw error;
    });
  }
}

/**
 * Finds the blocks that the cluster lacks. A stored block implies its whole subtree, so only the children of missing blocks are
 * checked.
 */
async function missingBelow(client: Client, roots: readonly string[]): Promise<ReadonlySet<string>> {
  const [asked, missing] = [new Set<string>(), new Set<string>()];
  for (let level = [...new Set(roots)]; level.length > 0;) {
    for (const hash of level) asked.add(hash);
    const found = await missingAmong(client, level);
    for (const hash of found) missing.add(hash);
    level = [...new Set(found.flatMap(knownChildren))].filter((hash) => !asked.has(hash));
  }
  return missing;
}

async function send(client: Client, hashes: readonly string[], { signal, onProgress }: UploadOptions): Promise<void> {
  const total = hashes.reduce((sum, hash) => sum + knownBytes(hash), 0);
  let done = 0;
  let sending: Promise<unknown> = Promise.resolve();
  // The next request is compressed while this one is under way.
  for (const { blocks, bytes } of requestsOf(hashes)) {
    await sending;
    signal?.throwIfAborted();
    onProgress?.(done, total);
    done += bytes;
    sending = client.request('content.put', { blocks }, { signal, attemptMs: slowLinkMs, timeoutMs: slowLinkMs });
    // A failure is thrown by the next `await`.
    sending.catch(() => undefined);
    await nextTurn();
  }
  await sending;
}

/** The timeout of one request. It is enough for a link of 50 kbit/s. */
const slowLinkMs = 60_000;

/**
 * Maximum number of children of the blocks in one request, because each child costs a member a random index update. A request
 * with a single block may exceed it.
 */
const childrenPerRequest = 256;

function* requestsOf(hashes: readonly string[]): Generator<{ readonly blocks: string[]; readonly bytes: number }> {
  const empty = () => ({ blocks: [] as string[], packedBytes: 0, bytes: 0, children: 0 });
  let request = empty();
  for (const hash of hashes) {
    const [packed, bytes, { length: children }] = [packedBlock(hash), knownBytes(hash), knownChildren(hash)];
    const fits =
      request.blocks.length < transferLimits.blocks &&
      request.packedBytes + packed.length <= transferLimits.packedBytes &&
      request.bytes + bytes <= transferLimits.bytes &&
      (request.children + children <= childrenPerRequest || request.blocks.length === 0);
    if (!fits) yield request;
    if (!fits) request = empty();
    request.blocks.push(Buffer.from(packed).toString('base64'));
    request.packedBytes += packed.length;
    request.bytes += bytes;
    request.children += children;
  }
  yield request;
}
