/** Snapshots made by this controller: those requested by users, and those that followers fetch. */
import { readdirSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { comparable } from '../../../messaging/wire/position.js';
import type { ModelMeta } from '../../model/store.js';
import type { Index } from '../../raft/types.js';
import { removeDatabase, removeWorkFiles } from '../directory/files.js';
import { snapshotsFolderName, transferFolderName } from '../directory/names.js';
import type { SnapshotFile, SnapshotOrigin } from '../types.js';
import type { StorageWorker } from './worker.js';
import { type SnapshotAuthor, writeSnapshot } from './write-snapshot.js';

export interface ShelfOptions {
  readonly directory: string;
  /** The cluster, controller and version that snapshots record as their origin. */
  readonly clusterName: string;
  readonly nodeId: string;
  readonly softwareVersion: string;
  /** Time of day in milliseconds since 1970, for manifests. */
  readonly now: () => number;
}

/** Number of snapshots that are kept for followers. One may still be in transfer while the next is written. */
const transfersKept = 2;

export class SnapshotShelf {
  readonly #options: ShelfOptions;
  readonly #worker: StorageWorker;
  readonly #modelPath: string;
  readonly #meta: () => ModelMeta | undefined;
  readonly #lostModel: () => ((path: string) => void) | undefined;
  /** The last snapshot for followers, finished or being written. */
  #last: Promise<SnapshotFile> | undefined;
  #next: Promise<SnapshotFile> | undefined;
  #made = 0;
  #automaticPending = 0;
  /** Snapshots written since this directory was opened. */
  written = 0;

  /**
   * If the model file was deleted or replaced, the worker cannot open it. `lostModel` then returns a function that copies the
   * model through the open connection.
   */
  constructor(
    options: ShelfOptions,
    worker: StorageWorker,
    modelPath: string,
    meta: () => ModelMeta | undefined,
    lostModel: () => ((path: string) => void) | undefined,
  ) {
    this.#lostModel = lostModel;
    this.#options = options;
    this.#worker = worker;
    this.#modelPath = modelPath;
    this.#meta = meta;
    removeWorkFiles(this.#transferFolder);
  }

  async create(path?: string, origin: SnapshotOrigin = 'manual', sequence?: number): Promise<SnapshotFile> {
    const position = this.#meta()?.position;
    if (position === undefined)
      throw new QuorateError('invalid-request', 'A blank controller has no model, so it cannot create a snapshot.', {
        remedy: 'Send the request to a member.',
      });
    const { clusterName, nodeId, softwareVersion, now, directory } = this.#options;
    const createdAt = now();
    const name = `${clusterName}-${nodeId}-e${position.timeline.epoch}-${position.indexType}${position.index}-${fileTime(createdAt)}.snapshot`;
    const target = path === undefined ? join(directory, snapshotsFolderName, name) : resolve(path);
    const described = { softwareVersion, clusterName, createdAt, createdBy: nodeId, origin };
    const author = sequence === undefined ? described : { ...described, sequence };
    const copyTo = this.#lostModel();
    // If the data directory was deleted, this recreates it. The mode makes it accessible only to its owner.
    if (copyTo !== undefined) makeDirectory(dirname(target), 0o700);
    const file =
      copyTo === undefined ? await this.#writeInWorker(target, author) : writeSnapshot(copyTo, target, author);
    this.written += 1;
    return file;
  }

  /** Whether a snapshot that saves the model before its replacement is queued or being written. */
  get isSavingModel(): boolean {
    return this.#automaticPending > 0;
  }

  /** A snapshot for a follower, or one that saves the model, is written even if the queue is full. */
  async #writeInWorker(path: string, author: SnapshotAuthor): Promise<SnapshotFile> {
    const isAutomatic = author.origin === 'automatic';
    if (isAutomatic) this.#automaticPending += 1;
    try {
      return await this.#worker.run(
        { job: 'write-snapshot', modelPath: this.#modelPath, path, author },
        { isEssential: isAutomatic || author.origin === 'transfer' },
      );
    } finally {
      if (isAutomatic) this.#automaticPending -= 1;
    }
  }

  /** See `Storage.snapshotForFollowers`. `spoilt` is the checksum of a snapshot that must not be used again. */
  async forFollowers(indexMin: Index, spoilt?: string): Promise<SnapshotFile> {
    const last = await this.#last?.catch(() => undefined);
    const isUsable = last !== undefined && last.sha256 !== spoilt && this.#isOfThisHistory(last);
    if (isUsable && last.manifest.meta.position.index >= indexMin) return last;
    // If the last snapshot failed or is too old, the first caller begins a new one and the others share it.
    this.#next ??= this.#makeNext();
    const next = await this.#next;
    if (next.manifest.meta.position.index >= indexMin) return next;
    throw new QuorateError(
      'invalid-request',
      `The model is at index ${next.manifest.meta.position.index} and not yet at ${indexMin}.`,
    );
  }

  /**
   * Whether the snapshot belongs to the current timeline. A snapshot from before a migration must not be reused,
   * because a follower would install the old history.
   */
  #isOfThisHistory({ manifest }: SnapshotFile): boolean {
    const position = this.#meta()?.position;
    return position !== undefined && comparable(manifest.meta.position, position);
  }

  async #makeNext(): Promise<SnapshotFile> {
    try {
      this.#made += 1;
      this.#last = this.create(join(this.#transferFolder, `${this.#made}.snapshot`), 'transfer');
      const file = await this.#last;
      this.#dropOld();
      return file;
    } finally {
      this.#next = undefined;
    }
  }

  get #transferFolder(): string {
    return join(this.#options.directory, transferFolderName);
  }

  #dropOld(): void {
    for (const name of readdirSync(this.#transferFolder)) {
      const number = Number(basename(name, '.snapshot'));
      if (number <= this.#made - transfersKept) removeDatabase(join(this.#transferFolder, name));
    }
  }
}

/** Formats a time for a file name, such as `20261121T073053Z`, without characters that some file systems reject. */
function fileTime(at: number): string {
  return new Date(at).toISOString().replace(/[-:]|\.\d+/g, '');
}
