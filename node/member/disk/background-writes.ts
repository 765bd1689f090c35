/**
 * Writes the log while the disk is slow. The sync runs off the main thread, so that heartbeats, reads and status
 * updates continue. Only one sync runs at a time. Readies that arrive in the meantime are merged into the next write,
 * and the messages that depend on them wait until that write is durable.
 */
import type { Ready } from '../../raft/index.js';
import { HeldWrites } from './held-writes.js';

export interface BackgroundWritesHooks {
  /** Stores the contents of a Ready. Returns a promise for the sync, or undefined if no sync is needed. */
  readonly write: (ready: Ready) => Promise<void> | undefined;
  readonly durable: (ready: Ready) => void;
  /** Called when `write` threw, and nothing was stored. */
  readonly refused: (ready: Ready, error: unknown) => void;
  readonly failed: (error: unknown) => void;
  /** Runs work unless the member has stopped. */
  readonly guard: (work: () => void) => void;
}

export class BackgroundWrites {
  readonly #hooks: BackgroundWritesHooks;
  #next: HeldWrites | undefined;
  #isSyncing = false;
  #whenIdle: (() => void) | undefined;

  constructor(hooks: BackgroundWritesHooks) {
    this.#hooks = hooks;
  }

  /**
   * Whether a write is not durable yet. While this is true, all later Readies must be added here too, to keep their
   * order.
   */
  get isBusy(): boolean {
    return this.#isSyncing;
  }

  add(ready: Ready): void {
    if (this.#next === undefined) this.#next = new HeldWrites(ready);
    else this.#next.add(ready);
    if (!this.#isSyncing) this.#writeNext();
  }

  /** Calls back once, when all writes have finished. May be called only while `isBusy`. */
  whenIdle(callback: () => void): void {
    this.#whenIdle = callback;
  }

  #writeNext(): void {
    const { write, durable, refused, failed, guard } = this.#hooks;
    const ready = this.#next?.ready();
    this.#next = undefined;
    if (ready === undefined) return;
    let sync: Promise<void> | undefined;
    try {
      sync = write(ready);
    } catch (error) {
      return refused(ready, error);
    }
    if (sync === undefined) return durable(ready);
    this.#isSyncing = true;
    sync.then(() => guard(() => this.#onSynced(ready)), failed);
  }

  #onSynced(ready: Ready): void {
    this.#isSyncing = false;
    this.#hooks.durable(ready);
    this.#writeNext();
    if (this.#isSyncing) return;
    const callback = this.#whenIdle;
    this.#whenIdle = undefined;
    callback?.();
  }
}
