/** Sends a snapshot on this machine to the leader, before a restore. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { whyNoFile } from '../../messaging/files/source.js';
import { snapshotHeaderProblem } from '../../messaging/files/sqlite-header.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { uploadChunkBytes } from '../../messaging/wire/schemas/api.js';
import type { WorkflowParameters } from '../../messaging/wire/schemas/operations.js';
import { harmless } from '../presentation/text.js';

export type RestoreParameters = Extract<WorkflowParameters, { readonly workflow: 'restore' }>;

/** Interval for polling the leader's progress with the file. */
export const askAgainMs = 200;

const readChunkBytes = 1024 * 1024;

/**
 * Checks the header of the file, and then computes its checksum.
 * @param otherwise says how to name a snapshot on a controller instead
 */
export async function readLocal(
  file: string,
  otherwise: string,
  signal?: AbortSignal,
  onProgress?: (readBytes: number, sizeBytes: number) => void,
): Promise<RestoreParameters> {
  const path = resolve(file);
  const found = await stat(path).catch(() => null);
  if (found?.isFile() !== true)
    throw new QuorateError(
      'snapshot-unreadable',
      found === null ? `there is no file ${path}` : `${path} cannot be read: ${whyNoFile(path)}`,
      {
        remedy: `Name a snapshot on this machine, or ${otherwise} for a snapshot on a controller.`,
      },
    );
  if (found.size === 0) throw new QuorateError('snapshot-invalid', `${path} is empty`);
  const hash = createHash('sha256');
  try {
    const problem = snapshotHeaderProblem(path);
    if (problem !== null)
      throw new QuorateError('snapshot-invalid', `${path} is not a whole, undamaged snapshot: ${problem}`);
    const stream = createReadStream(path, { highWaterMark: readChunkBytes, signal });
    for await (const bytes of stream) {
      hash.update(bytes);
      onProgress?.(stream.bytesRead, found.size);
    }
  } catch (cause) {
    signal?.throwIfAborted();
    if (cause instanceof QuorateError) throw cause;
    throw new QuorateError('snapshot-unreadable', `${path} cannot be read`, {
      remedy: 'Check its permissions.',
      cause,
    });
  }
  return { workflow: 'restore', sha256: hash.digest('hex'), sizeBytes: found.size, name: harmless(basename(path)) };
}

/**
 * Uploads the file to the leader, continuing from the offset that the leader reports. After an election, the new leader
 * may need the rest of the file, or all of it.
 * @param node a blank controller that gets the file instead
 */
export async function upload(
  client: ApiClient,
  { sha256, sizeBytes, dryRun }: RestoreParameters & { readonly dryRun?: boolean },
  path: string,
  signal: AbortSignal,
  onProgress?: (sentBytes: number) => void,
  node?: string,
): Promise<void> {
  const file = await open(path, 'r');
  try {
    let answer = await client.request('restore.stage', { sha256, sizeBytes, dryRun }, { node });
    while (answer.state === 'missing' || answer.state === 'receiving') {
      signal.throwIfAborted();
      const offset = answer.receivedBytes;
      onProgress?.(offset);
      const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(uploadChunkBytes), position: offset });
      if (bytesRead === 0) throw new QuorateError('snapshot-invalid', `${path} changed while it was read`);
      const chunk = { offset, data: buffer.subarray(0, bytesRead).toString('base64') };
      answer = await client.request('restore.stage', { sha256, sizeBytes, chunk, dryRun }, { signal, node });
      // If this chunk made no progress, another client is uploading the same file, so wait for that client.
      if (answer.receivedBytes === offset) await sleep(askAgainMs);
    }
  } finally {
    await file.close();
  }
}
