/** Compacts the log up to the position of the model, when enough entries have been applied. */
import type { Index } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';
import { isStorageFull } from './full-disk.js';

/** When to compact the log, and how many entries to keep for followers that lag a little. */
export interface CompactionPolicy {
  /** Entries applied since the last compaction. */
  readonly everyEntries: number;
  readonly keepEntries: number;
}

export const defaultCompaction: CompactionPolicy = { everyEntries: 20_000, keepEntries: 10_000 };

export interface CompactionOptions {
  readonly storage: Storage;
  readonly policy?: CompactionPolicy;
  readonly applied: () => Index;
  readonly compacted: (firstIndex: Index) => void;
  /** Storage syncs the model before it compacts, and the full disk has taken back a part of the model. */
  readonly modelFellBack: () => void;
  readonly failed: (error: unknown) => void;
}

export class Compaction {
  readonly #options: CompactionOptions;
  #compactedAt: Index;
  #compacting = false;

  constructor(options: CompactionOptions) {
    this.#options = options;
    this.#compactedAt = options.storage.raft.firstIndex() - 1;
  }

  /** A snapshot has replaced the log up to `index`. */
  restartAt(index: Index): void {
    this.#compactedAt = index;
  }

  /** Compacts the log up to the position of the model, regardless of the policy. Resolves to the first index that is left. */
  async compact(): Promise<Index> {
    const { storage, applied, compacted } = this.#options;
    const firstIndex = await storage.compactLog(applied());
    this.#compactedAt = Math.max(this.#compactedAt, firstIndex - 1);
    compacted(firstIndex);
    return firstIndex;
  }

  compactWhenDue(): void {
    const { policy = defaultCompaction, storage, applied, compacted, modelFellBack, failed } = this.#options;
    if (this.#compacting || applied() - this.#compactedAt < policy.everyEntries + policy.keepEntries) return;
    this.#compacting = true;
    storage.compactLog(applied() - policy.keepEntries).then(
      (firstIndex) => {
        this.#compacting = false;
        this.#compactedAt = firstIndex - 1;
        compacted(firstIndex);
      },
      (error: unknown) => {
        this.#compacting = false;
        if (!isStorageFull(error)) return failed(error);
        // Try again later; the log still holds every entry.
        this.#compactedAt = applied() - policy.keepEntries;
        modelFellBack();
      },
    );
  }
}
