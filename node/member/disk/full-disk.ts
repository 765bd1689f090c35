/**
 * Handles a full disk on a member. It keeps the failed writes (`HeldWrites`), tells the core not to vote or acknowledge
 * entries (`Writable`), and retries with backoff until there is room.
 *
 * The model batches its changes in an open transaction. If that transaction cannot be written, the model rolls back to
 * before the applied index. The member then reapplies the missing entries from the log so that it can serve reads, and
 * retries the transaction with the same backoff. docs/design/storage.md describes the effect on a cluster.
 */

import { backoffMs } from '../../../messaging/util/backoff.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Index, RaftStatus, Ready, Writable } from '../../raft/index.js';
import type { Clock } from '../clock.js';
import { HeldWrites } from './held-writes.js';

export interface FullDiskHooks {
  readonly clock: Clock;
  /**
   * Stores the contents of a Ready, reports them to the core as persisted, and sends the messages that depend on them.
   * Rejects with `storage-full` if there is no room.
   */
  store(ready: Ready): Promise<void>;
  /** Current index of the model. */
  modelIndex(): Index;
  /** Index of the last committed entry from the core. */
  committedIndex(): Index;
  /** Applies committed entries from the log, up to this index. May throw `storage-full`. */
  replay(through: Index): void;
  /** Commits the model's open transaction. May throw `storage-full`. */
  commitModel(): void;
  /** Called when the log or the model becomes writable or unwritable. */
  writable(writable: Writable): void;
  /** Called when the disk becomes full, or has room again. */
  changed(full: boolean): void;
  /** Called after each failed retry, with the number of attempts so far. */
  failedAgain(number: number): void;
  /** Called with any error other than a full disk. */
  failed(error: unknown): void;
}

const retryFirstMs = 50;
const retryLastMs = 2_000;
/**
 * Maximum number of entries in the model's open transaction while the model cannot be written. This is below the
 * threshold at which the model store commits automatically.
 */
const gatheredMax = 1_000;

export class FullDisk {
  readonly #hooks: FullDiskHooks;
  #held: HeldWrites | undefined;
  /** The writes that are being retried right now. Later writes queue behind them in `#held`. */
  #storing: HeldWrites | undefined;
  /** While the model cannot be written: the index of the model on disk. */
  #modelFloor: Index | undefined;
  #attempts = 0;
  #told: Writable = { log: true, model: true };
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(hooks: FullDiskHooks) {
    this.#hooks = hooks;
  }

  get isFull(): boolean {
    return this.isLogFull || this.isModelFull;
  }

  /** Whether the log cannot be written. */
  get isLogFull(): boolean {
    return this.#held !== undefined || this.#storing !== undefined;
  }

  get isModelFull(): boolean {
    return this.#modelFloor !== undefined;
  }

  /** The highest index that the model can reach now. Later entries wait for room on the disk. */
  get reach(): Index {
    const inLog = this.isLogFull ? this.#hooks.committedIndex() : Number.POSITIVE_INFINITY;
    const inModel = this.#modelFloor === undefined ? Number.POSITIVE_INFINITY : this.#modelFloor + gatheredMax;
    return Math.min(inLog, inModel);
  }

  /** Queues a Ready that could not be stored, or that follows such a Ready. */
  hold(ready: Ready): void {
    if (this.#held === undefined) this.#held = new HeldWrites(ready);
    else this.#held.add(ready);
    this.#begin();
  }

  /** Handles a failed write of the model, which has rolled back its open transaction. */
  modelFellBack(): void {
    this.#modelFloor = this.#hooks.modelIndex();
    this.#gather();
    this.#begin();
  }

  /**
   * While the model cannot be written, applies newly committed entries to its open transaction, up to `gatheredMax`.
   */
  gather(): void {
    if (this.#modelFloor !== undefined) this.#gather();
  }

  /** Records that a snapshot or a restore has replaced the model, which is therefore on disk again. */
  modelReplaced(): void {
    this.#modelFloor = undefined;
    this.#tell();
  }

  /** Stops retrying. Nothing is written after this, not even by an attempt that is in progress. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #begin(): void {
    this.#tell();
    if (this.#cancel !== undefined || this.#isStopped) return;
    this.#attempts = 0;
    this.#schedule();
  }

  #tell(): void {
    const writable = { log: !this.isLogFull, model: !this.isModelFull };
    const before = this.#told;
    if (writable.log === before.log && writable.model === before.model) return;
    this.#told = writable;
    this.#hooks.writable(writable);
    const wasFull = !before.log || !before.model;
    if (this.isFull !== wasFull) this.#hooks.changed(this.isFull);
  }

  #schedule(): void {
    const waitMs = backoffMs(this.#attempts, retryFirstMs, retryLastMs);
    this.#cancel = this.#hooks.clock.after(waitMs, () => void this.#attempt());
  }

  async #attempt(): Promise<void> {
    this.#attempts += 1;
    try {
      await this.#storeHeld();
      this.#writeModel();
    } catch (error) {
      if (!isStorageFull(error)) return this.#hooks.failed(error);
    }
    if (this.#cancel === undefined) return;
    if (this.isFull) this.#schedule();
    else this.#cancel = undefined;
    this.#tell();
    if (this.isFull) this.#hooks.failedAgain(this.#attempts);
  }

  async #storeHeld(): Promise<void> {
    while (this.#held !== undefined && !this.#isStopped) {
      const storing = this.#held;
      this.#storing = storing;
      this.#held = undefined;
      try {
        await this.#hooks.store(storing.ready());
      } catch (error) {
        const later = this.#held as HeldWrites | undefined;
        if (later !== undefined) storing.add(later.ready());
        this.#held = storing;
        throw error;
      } finally {
        this.#storing = undefined;
      }
    }
  }

  #writeModel(): void {
    const { committedIndex, commitModel, modelIndex } = this.#hooks;
    while (this.#modelFloor !== undefined && !this.#isStopped) {
      this.#gather();
      try {
        commitModel();
      } catch (error) {
        if (isStorageFull(error)) this.#gather();
        throw error;
      }
      const floorBefore: Index = this.#modelFloor;
      this.#modelFloor = modelIndex() < committedIndex() ? modelIndex() : undefined;
      // Without room for a single entry, the commit was empty. Another round would block the process.
      if (this.#modelFloor === floorBefore) return;
    }
  }

  #gather(): void {
    const floor = this.#modelFloor ?? 0;
    try {
      this.#hooks.replay(Math.min(this.#hooks.committedIndex(), floor + gatheredMax));
    } catch (error) {
      // There is no room even to apply these entries, so reads that need them wait for the next attempt.
      if (!isStorageFull(error)) throw error;
    }
  }
}

/**
 * Builds the error for a rejected or waiting write. Either this member's disk is full, or so many disks are full that
 * there is no quorum. In the second case the error is marked `lasting`, because an immediate retry is pointless.
 */
export function storageFull({ quorumHasRoom, progress }: RaftStatus, write: 'refused' | 'waiting'): QuorateError {
  const outcome = write === 'waiting' ? { mayBeDone: true } : undefined;
  if (quorumHasRoom) return new QuorateError('storage-full', undefined, { details: outcome });
  const full = progress.flatMap(({ id, full }) => (full ? [id] : []));
  const whose = full.length === 1 ? `The disk of ${full[0]} is full` : `The disks of ${full.join(', ')} are full`;
  const what =
    write === 'refused'
      ? 'nothing was written'
      : 'the write waits until there is free space, unless a new leader drops it';
  return new QuorateError('storage-full', `${whose}, and too few voters can store entries: ${what}.`, {
    details: { full, lasting: true, ...outcome },
  });
}

export function isStorageFull(error: unknown): boolean {
  return error instanceof QuorateError && error.code === 'storage-full';
}

/**
 * Writes now, or retries until the disk has room. Use it only for records that a controller would learn again after a
 * restart.
 */
export function writeWhenRoom(clock: Clock, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!isStorageFull(error)) throw error;
    clock.after(retryLastMs, () => writeWhenRoom(clock, write));
  }
}
