/**
 * The snapshots that a controller keeps: in `backups/` of its data directory, and in the folder of its schedule. Listing,
 * verifying, saving and restoring all find them here. If both folders have a name, it means the file in `backups/`, and the other file gets a suffix.
 */
import { basename, relative, resolve, sep } from 'node:path';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { type CataloguedSnapshot, findSnapshot, listSnapshots, type SnapshotFile } from '../../../storage/index.js';
import type { Context } from '../../context/index.js';

const shadowedSuffix = ' (backup-dir)';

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
    const local = this.#isShared ? [] : await listSnapshots(this.#context.backupDirectory);
    const named = (each: CataloguedSnapshot) =>
      this.#findLocal(each.name) === null ? each : { ...each, name: each.name + shadowedSuffix };
    return [...local, ...(scheduled ?? []).map(named)];
  }

  /** Reads the whole file. @throws QuorateError `not-found`, `snapshot-invalid`, or the failure of the folder */
  async verify(name: string): Promise<SnapshotFile> {
    const { storage, nodeId, backupDirectory } = this.#context;
    const local = this.#findLocal(name);
    if (local?.type === 'file') return storage.inspectSnapshot(local.path);
    // A link in `backups/` may lead to a file of the schedule.
    const plain = name.endsWith(shadowedSuffix) ? name.slice(0, -shadowedSuffix.length) : name;
    const wanted = local === null ? (this.#findLocal(plain) ? plain : name) : this.#inFolder(local.path);
    const found = (wanted !== undefined && (await this.#folder?.run('find', wanted))) || local;
    const inFolder = found?.type === 'file' ? this.#inFolder(found.path) : undefined;
    if (this.#folder !== undefined && inFolder !== undefined) return this.#folder.run('verify', inFolder);
    if (found?.type === 'outside')
      throw new QuorateError(
        'not-found',
        `${name} is a link that leads to no file in the backup folders of ${nodeId}`,
        `Copy the file itself into ${backupDirectory}, or name it on its own machine, without --node.`,
      );
    throw new QuorateError('not-found', `${nodeId} has no snapshot ${name}`, {
      remedy: 'List the snapshots: `quorate snapshot list`.',
    });
  }

  async read(file: SnapshotFile, offset: number, bytesMax: number): Promise<Uint8Array> {
    const name = this.#inFolder(file.path);
    return this.#folder !== undefined && name !== undefined
      ? Buffer.from(await this.#folder.run('read', name, offset, bytesMax), 'base64')
      : this.#context.storage.readSnapshotChunk(file, offset, bytesMax);
  }

  /** The path relative to the schedule's folder, if it lies in there. */
  #inFolder(path: string): string | undefined {
    const directory = this.#folder?.directory;
    return directory !== undefined && path.startsWith(directory + sep) ? relative(directory, path) : undefined;
  }

  get #isShared(): boolean {
    return resolve(this.#context.backupDirectory) === this.#folder?.directory;
  }

  #findLocal(name: string) {
    return this.#isShared ? null : findSnapshot(this.#context.backupDirectory, name);
  }
}
