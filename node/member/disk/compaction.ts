/**
 * Compacts the log up to the position of the model, when enough entries have been applied. A leader retains the entries
 * that a follower will need after its snapshot. Otherwise a snapshot transfer that takes longer than the compaction
 * interval would be repeated forever.
 */
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Entry, Index, ProgressView } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';
import { isStorageFull } from './full-disk.js';

/** When to compact the log, and how many entries to keep for followers that lag a little. */
export interface CompactionLimits {
  /** Number of applied entries between two compactions. */
  readonly everyEntries: number;
  readonly keepEntries: number;
}

export const defaultCompaction: CompactionLimits = { everyEntries: 20_000, keepEntries: 10_000 };

/**
 * The entries retained for followers are limited to twice the size of the model, or to this value if it is larger. A
 * follower that falls further behind during one transfer is receiving data more slowly than the cluster writes it.
 */
export const heldBytesMin = 256 << 20;
/** Regardless of the number of entries, the log keeps between this many bytes and twice as many. */
export const keptBytes = 64 << 20;
/** Size of an entry in the log without its data. */
const entryOverheadBytes = 64;
/**
 * A follower is silent while it installs a snapshot. After this many ticks (a minute), no entries are retained for it.
 */
const silentTicksMax = 6_000;

export interface CompactionOptions {
  readonly storage: Storage;
  readonly policy?: CompactionLimits;
  readonly applied: () => Index;
  /** The leader's progress for each member; empty on a follower. */
  readonly followers: () => readonly Pick<ProgressView, 'isCatchingUp' | 'match' | 'full' | 'silentTicks'>[];
  readonly compacted: (firstIndex: Index) => void;
  /**
   * Called when the disk may have been too full for the model sync that precedes a compaction, which rolls the model
   * back.
   */
  readonly modelFellBack: () => void;
  readonly failed: (error: unknown) => void;
}

export class Compaction {
  readonly #options: CompactionOptions;
  #compactedAt: Index;
  #compacting = false;
  /** Number and total size of the entries applied since the start, used to estimate the size of an entry. */
  readonly #seen = { entries: 0, bytes: 0 };
  /** The index from which `keptBytes` are counted, and the bytes that had been seen there. */
  #mark = { index: 0, bytes: 0 };

  constructor(options: CompactionOptions) {
    this.#options = options;
    this.#compactedAt = options.storage.raft.firstIndex() - 1;
  }

  /** Records that a snapshot has replaced the log up to `index`. */
  restartAt(index: Index): void {
    this.#compactedAt = index;
    this.#mark = { index, bytes: this.#seen.bytes };
  }

  /** Compacts the log up to the position of the model, regardless of the policy. Resolves to the new first index. */
  async compact(): Promise<Index> {
    const { storage, applied, compacted } = this.#options;
    const firstIndex = await storage.compactLog(applied());
    this.#compactedAt = Math.max(this.#compactedAt, firstIndex - 1);
    compacted(firstIndex);
    return firstIndex;
  }

  /** Starts a compaction if one is due. Called with the entries that were just applied. */
  compactWhenDue(entries: readonly Entry[]): void {
    if (this.#seen.entries === 0) this.#mark = { index: (entries[0]?.index ?? 1) - 1, bytes: 0 };
    this.#seen.entries += entries.length;
    for (const entry of entries)
      this.#seen.bytes += entryOverheadBytes + (entry.type === 'normal' ? entry.data.length : 0);
    const { policy = defaultCompaction, storage, applied, compacted, modelFellBack, failed } = this.#options;
    if (this.#compacting) return;
    const isLong = applied() - this.#compactedAt >= policy.everyEntries + policy.keepEntries;
    const through = Math.max(this.#dueBySize(), isLong ? applied() - policy.keepEntries : 0);
    if (through === 0) return;
    if (this.#isNeededByFollower(through)) {
      // Check again after a tenth of the interval.
      if (isLong) this.#compactedAt += Math.ceil(policy.everyEntries / 10);
      return;
    }
    this.#compacting = true;
    storage.compactLog(through).then(
      (firstIndex) => {
        this.#compacting = false;
        this.#compactedAt = firstIndex - 1;
        compacted(firstIndex);
      },
      (error: unknown) => {
        this.#compacting = false;
        // Syncing the model needs a file descriptor, so running out of those is treated like a full disk.
        if (!isStorageFull(error) && toQuorateError(error).code !== 'too-many-files') return failed(error);
        // Retry later. The log still has every entry.
        this.#compactedAt = applied() - policy.keepEntries;
        modelFellBack();
      },
    );
  }

  /** Each time another `keptBytes` have been applied, returns the index before them. Otherwise returns 0. */
  #dueBySize(): Index {
    const { index, bytes } = this.#mark;
    if (this.#seen.bytes - bytes < keptBytes) return 0;
    this.#mark = { index: this.#options.applied(), bytes: this.#seen.bytes };
    return index;
  }

  #isNeededByFollower(through: Index): boolean {
    const { storage, followers } = this.#options;
    const isNeeded = followers().some(
      ({ isCatchingUp, match, full, silentTicks }) =>
        isCatchingUp && match < through && !full && silentTicks < silentTicksMax,
    );
    if (!isNeeded) return false;
    const heldBytes = ((through - storage.raft.firstIndex()) * this.#seen.bytes) / this.#seen.entries;
    return heldBytes <= Math.max(heldBytesMin, 2 * storage.model.sizeBytes());
  }
}
