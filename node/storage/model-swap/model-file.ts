/** Replaces the file of the model while the controller runs, and notices if somebody else has replaced a database. */

import { join } from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ModelMeta } from '../../model/store.js';
import type { Index, Term } from '../../raft/index.js';
import { removeWorkFiles } from '../directory/files.js';
import { lockFileName } from '../directory/lock.js';
import { modelFileName, raftFileName } from '../directory/names.js';
import { OpenFiles } from '../directory/open-files.js';
import type { InstallCommit, PendingInstall, SqliteRaftStore } from '../log/raft-store.js';
import type { HashQueue } from '../model/hash-queue.js';
import type { SqliteModelStore } from '../model/model-store.js';
import type { SnapshotShelf } from '../snapshots/snapshot-shelf.js';
import type { StorageWorker } from '../snapshots/worker.js';
import type { CompactionPoint, ExchangeStep, Identity, PersistBatch } from '../types.js';
import { checkInstalled, replaceModel } from './install.js';
import type { RecoverStep } from './recovered-model.js';

export interface OpenDirectory {
  readonly directory: string;
  readonly stagingFolder: string;
  readonly raft: SqliteRaftStore;
  readonly model: SqliteModelStore;
  readonly worker: StorageWorker;
  readonly hashes: HashQueue;
  readonly shelf: SnapshotShelf;
  isClosed(): boolean;
}

export type SwapParts = OpenDirectory & { readonly file: ModelFile };

export const pointOf = ({ position: { index, timeline }, term }: ModelMeta): CompactionPoint => ({
  index,
  term,
  timeline,
});

export class ModelFile {
  readonly #parts: OpenDirectory;
  readonly #openFiles = new OpenFiles();

  constructor(parts: OpenDirectory) {
    this.#parts = parts;
    this.#noteOpen(raftFileName);
    this.#noteOpen(modelFileName);
    this.#openFiles.opened(join(parts.directory, lockFileName));
  }

  /** Describes a database that was deleted, replaced or hidden by a mount since it was opened; null if there is none. */
  lostFile(): string | null {
    return this.#parts.isClosed() ? null : this.#openFiles.lost();
  }

  async exchange(
    file: string,
    point: CompactionPoint,
    batch: Pick<InstallCommit, keyof PersistBatch | 'endsRemoval'>,
    identity: Identity | undefined,
    onStep?: (step: RecoverStep) => void,
  ): Promise<void> {
    const pending = { file, index: point.index, term: point.term };
    const exclusively = await this.excludeReaders();
    exclusively(() => {
      this.#parts.raft.commitInstall({ ...batch, point, identity, pending });
      onStep?.('commit');
      this.replace(pending, onStep);
    });
  }

  /** Replaces the model and keeps the log, because the new model contains the log's entries up to `index`. */
  async exchangeModel(file: string, index: Index, term: Term): Promise<void> {
    const exclusively = await this.excludeReaders();
    exclusively(() => {
      this.#parts.raft.commitExchange({ file, index, term });
      this.#swapModelFile(file);
      checkInstalled({ index }, this.#parts.model.meta());
      this.#parts.raft.finishInstall();
    });
  }

  /**
   * Waits until no thread has the model file open, so that the file can be replaced. Running hashes are cancelled, and
   * snapshots that were already requested are finished. Resolves to a function that runs the replacement. The caller
   * must call it, because later hashes and snapshots wait until then.
   */
  async excludeReaders(): Promise<(replacement: () => void) => void> {
    const resumes = await Promise.all([this.#parts.hashes.pause(), this.#parts.worker.pause()]);
    if (this.#parts.shelf.isSavingModel) {
      // The snapshot was requested during the wait. It may be the only copy of the old model, so it must come first.
      for (const resume of resumes) resume();
      return this.excludeReaders();
    }
    return (replacement) => {
      try {
        if (this.#parts.isClosed()) throw new QuorateError('stopping');
        replacement();
      } finally {
        for (const resume of resumes) resume();
      }
    };
  }

  /** Replaces the files after the commit in raft.db. */
  replace(pending: PendingInstall, onStep?: (step: ExchangeStep) => void): void {
    this.#swapModelFile(pending.file);
    onStep?.('exchange');
    checkInstalled(pending, this.#parts.model.meta());
    this.#parts.raft.finishInstall();
    removeWorkFiles(this.#parts.stagingFolder);
    onStep?.('done');
  }

  #noteOpen(database: string): void {
    const path = join(this.#parts.directory, database);
    this.#openFiles.opened(path, `${path}-wal`);
  }

  #swapModelFile(staged: string): void {
    this.#parts.model.exchange(() =>
      replaceModel(join(this.#parts.stagingFolder, staged), join(this.#parts.directory, modelFileName)),
    );
    this.#noteOpen(modelFileName);
  }
}
