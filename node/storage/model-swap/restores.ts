/** Stages the file of a restore, compares it with the model, and makes it the model. */

import { join } from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { removeWorkFiles } from '../directory/files.js';
import { modelFileName, restoreFolderName } from '../directory/names.js';
import { folderOfRestore, openStaging, stagedRestoreIn } from '../snapshots/staging.js';
import type { ChunkSource, RestoreComparison, RestoreRequest, Staging, StagingMeta } from '../types.js';
import { restoredName } from './install.js';
import type { SwapParts } from './model-file.js';
import type { RestoredModel } from './restored-model.js';

export class Restores {
  readonly #parts: SwapParts;

  constructor(parts: SwapParts) {
    this.#parts = parts;
  }

  beginRestore(meta: StagingMeta, kept: readonly string[] = []): Staging {
    const folder = folderOfRestore(this.#restoreFolder, meta.sha256);
    const wanted = new Set([folder, ...kept.map((sha256) => folderOfRestore(this.#restoreFolder, sha256))]);
    if (!wanted.has(this.#restoreFolder)) removeWorkFiles(this.#restoreFolder, wanted);
    return openStaging(folder, meta, (path, name) => this.#parts.worker.run({ job: 'inspect-snapshot', path, name }));
  }

  stagedRestore(sha256: string): ChunkSource | null {
    return stagedRestoreIn(this.#restoreFolder, sha256);
  }

  discardRestore(sha256?: string): void {
    removeWorkFiles(sha256 === undefined ? this.#restoreFolder : folderOfRestore(this.#restoreFolder, sha256));
  }

  compareRestore(sha256: string): Promise<RestoreComparison> {
    const staged = this.stagedRestore(sha256);
    if (staged === null) return Promise.reject(new QuorateError('not-found', 'No file is staged for a restore.'));
    this.#parts.model.commit();
    const modelPath = join(this.#parts.directory, modelFileName);
    return this.#parts.worker.run({ job: 'compare-restore', modelPath, path: staged.path });
  }

  async restoreModel({ sha256, meta }: RestoreRequest): Promise<void> {
    const staged = this.stagedRestore(sha256);
    if (staged === null) throw new QuorateError('snapshot-invalid', `The file ${sha256} is not staged for a restore.`);
    const target = join(this.#parts.stagingFolder, restoredName);
    const records = this.#parts.model.recordRows();
    const model = { source: staged.path, sha256, target, meta, records, replaces: this.#replacedModel() };
    try {
      await this.#parts.worker.run({ job: 'make-restored-model', ...model }, { isEssential: true });
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'snapshot-invalid') this.discardRestore(sha256);
      throw error;
    }
    await this.#parts.file.exchangeModel(restoredName, meta.position.index, meta.term);
    this.discardRestore();
  }

  /** Describes the current model for the worker thread. Undefined if the worker could not read that model from the file. */
  #replacedModel(): RestoredModel['replaces'] {
    try {
      this.#parts.model.commit();
    } catch {
      return undefined;
    }
    const meta = this.#parts.model.meta();
    const isReadable = meta !== undefined && this.#parts.file.lostFile() === null;
    return isReadable ? { path: join(this.#parts.directory, modelFileName), meta } : undefined;
  }

  get #restoreFolder(): string {
    return join(this.#parts.directory, restoreFolderName);
  }
}
