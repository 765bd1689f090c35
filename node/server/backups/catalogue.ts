/**
 * The snapshots that a controller keeps: in `backups/` of its data directory, and in the folder of its schedule. Listing,
 * verifying, saving and restoring all find them here. If both folders have a name, it means the file in `backups/`.
 */
import { basename, dirname, resolve } from 'node:path';
import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import { type CataloguedSnapshot, listSnapshots, type SnapshotFile } from '../../storage/index.js';
import type { Context } from '../context/index.js';

export class BackupCatalogue {
  readonly #context: Context;
  /** The schedule's folder may hang, so this process never touches it. */
  readonly #folder: ReturnType<Context['openBackupFolder']> | undefined;

  constructor(context: Context) {
    this.#context = context;
    const directory = context.config.backup?.directory;
    if (directory !== undefined) this.#folder = context.openBackupFolder(directory);
  }

  async list(): Promise<readonly CataloguedSnapshot[]> {
    const path = this.#folder?.directory ?? '';
    // Report a failure as an item, because the other snapshots are needed most when this folder fails.
    const scheduled = await this.#folder
      ?.run('list')
      .catch((error: unknown) => [
        { path, name: basename(path), sizeBytes: 0, manifest: null, problem: toQuorateError(error).message },
      ]);
    return [...(await this.#local()), ...(scheduled ?? [])];
  }

  /** Reads the whole file. @throws QuorateError `not-found`, `snapshot-invalid`, or the failure of the folder */
  async verify(name: string): Promise<SnapshotFile> {
    const { storage, nodeId } = this.#context;
    const local = (await this.#local()).find((each) => each.name === name);
    if (local !== undefined) return storage.inspectSnapshot(local.path);
    if (this.#folder !== undefined && (await this.#folder.run('list')).some((each) => each.name === name))
      return this.#folder.run('verify', name);
    throw new QuorateError('not-found', `${nodeId} has no snapshot ${name}`, {
      remedy: 'List the snapshots: `quorate snapshot list`.',
    });
  }

  async read(file: SnapshotFile, offset: number, bytesMax: number): Promise<Uint8Array> {
    return dirname(file.path) === this.#folder?.directory
      ? Buffer.from(await this.#folder.run('read', basename(file.path), offset, bytesMax), 'base64')
      : this.#context.storage.readSnapshotChunk(file, offset, bytesMax);
  }

  async #local(): Promise<readonly CataloguedSnapshot[]> {
    const { backupDirectory } = this.#context;
    return resolve(backupDirectory) === this.#folder?.directory ? [] : listSnapshots(backupDirectory);
  }
}
