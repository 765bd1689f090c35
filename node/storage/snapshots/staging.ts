/**
 * Stages a snapshot that is being received. Its bytes are appended to one file, and a second file holds the expected
 * size and checksum. Both survive a restart, so that a transfer resumes where it stopped. The checksum detects bytes
 * that were lost or damaged by a power loss.
 */

import { closeSync, existsSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { syncFile, syncFolder } from '../../../messaging/files/atomic-file.js';
import { freeBytesAt } from '../../../messaging/files/free-space.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { isNoRoom, makeWorkFolder, removeWorkFiles, sizeOf } from '../directory/files.js';
import type { ChunkSource, SnapshotFile, StagedSnapshot, Staging, StagingMeta } from '../types.js';
import { isVerdictOnFile } from './inspect.js';

export const incomingName = 'incoming.db';
/** Free space that must remain for the log after a snapshot has been received. */
const roomLeftBytes = 1 << 20;
const metaName = 'incoming.json';
const metaSchema = z.object({ sizeBytes: z.int().min(1), sha256: z.string() });

/**
 * Resumes the transfer if the folder holds part of the same snapshot. Otherwise empties the folder and starts again.
 */
export function openStaging(
  folder: string,
  meta: StagingMeta,
  inspect: (path: string, name: string) => Promise<SnapshotFile>,
): Staging {
  makeWorkFolder(folder);
  const found = readMeta(folder);
  const path = join(folder, incomingName);
  if (found?.sha256 !== meta.sha256 || found.sizeBytes !== meta.sizeBytes || sizeOf(path) > meta.sizeBytes) {
    removeWorkFiles(folder);
    refuseWithoutRoom(folder, meta.sizeBytes);
    writeFileSync(join(folder, metaName), JSON.stringify(meta));
  }
  return new FileStaging(folder, meta, inspect);
}

/** Refuses a snapshot that does not fit, so that it does not use up the space for the log. */
function refuseWithoutRoom(folder: string, sizeBytes: number): void {
  if (freeBytesAt(folder) > sizeBytes + roomLeftBytes) return;
  throw new QuorateError('storage-full', `No room is left for a snapshot of ${sizeBytes} bytes in ${folder}.`);
}

/** Returns the staged file if all its bytes have arrived, or null. Its contents are not verified here. */
export function stagedIn(folder: string): ChunkSource | null {
  const meta = readMeta(folder);
  const path = join(folder, incomingName);
  return meta === undefined || sizeOf(path) !== meta.sizeBytes ? null : { ...meta, path };
}

/** The folder for one file to restore. Releases before 0.7.0 staged their only file in the restore folder itself. */
export function folderOfRestore(restoreFolder: string, sha256: string): string {
  const isEarlier = stagedIn(restoreFolder)?.sha256 === sha256;
  return isEarlier ? restoreFolder : join(restoreFolder, `file-${encodeURIComponent(sha256)}`);
}

export function stagedRestoreIn(restoreFolder: string, sha256: string): ChunkSource | null {
  const staged = stagedIn(folderOfRestore(restoreFolder, sha256));
  return staged?.sha256 === sha256 ? staged : null;
}

function readMeta(folder: string): StagingMeta | undefined {
  // The file is missing, or a crash left it incomplete, so the transfer starts again.
  return tryOr(() => metaSchema.parse(JSON.parse(readFileSync(join(folder, metaName), 'utf8'))), undefined);
}

class FileStaging implements Staging {
  readonly meta: StagingMeta;
  readonly #folder: string;
  readonly #path: string;
  readonly #inspect: (path: string, name: string) => Promise<SnapshotFile>;
  #file: number | undefined;
  #receivedBytes: number;

  constructor(folder: string, meta: StagingMeta, inspect: (path: string, name: string) => Promise<SnapshotFile>) {
    this.meta = meta;
    this.#folder = folder;
    this.#path = join(folder, incomingName);
    this.#inspect = inspect;
    this.#receivedBytes = sizeOf(this.#path);
  }

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  writeChunk(offset: number, bytes: Uint8Array): boolean {
    if (bytes.length === 0 || offset !== this.#receivedBytes) return false;
    if (offset + bytes.length > this.meta.sizeBytes) return false;
    this.#file ??= openSync(this.#path, existsSync(this.#path) ? 'r+' : 'w');
    try {
      for (let written = 0; written < bytes.length;)
        written += writeSync(this.#file, bytes, written, bytes.length - written, offset + written);
    } catch (error) {
      if (!isNoRoom(error)) throw error;
      this.discard();
      throw new QuorateError('storage-full', `No room is left for a snapshot in ${this.#folder}.`, { cause: error });
    }
    this.#receivedBytes += bytes.length;
    return true;
  }

  async finish(): Promise<StagedSnapshot> {
    this.#close();
    if (this.#receivedBytes !== this.meta.sizeBytes)
      throw new QuorateError(
        'snapshot-invalid',
        `The snapshot is incomplete: ${this.#receivedBytes} of ${this.meta.sizeBytes} bytes were received.`,
      );
    syncFile(this.#path);
    syncFolder(this.#folder);
    try {
      // Keep the path out of error messages: it means nothing to the sender, and a damaged file is deleted anyway.
      const file = await this.#inspect(this.#path, 'The received file');
      if (file.sha256 !== this.meta.sha256)
        throw new QuorateError('snapshot-invalid', 'The received snapshot does not match its checksum.');
      const { position, term, configuration } = file.manifest.meta;
      return {
        path: this.#path,
        sizeBytes: file.sizeBytes,
        manifest: file.manifest,
        ...(file.predecessors && { predecessors: file.predecessors }),
        ...(file.changedAt !== undefined && { changedAt: file.changedAt }),
        snapshot: { index: position.index, term, configuration },
      };
    } catch (error) {
      // Other errors say nothing about the file. It is kept, so that the next attempt only has to verify it.
      if (isVerdictOnFile(error)) this.discard();
      throw error;
    }
  }

  discard(): void {
    this.#close();
    removeWorkFiles(this.#folder);
    this.#receivedBytes = 0;
  }

  #close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }
}
