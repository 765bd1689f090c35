/**
 * Runs the hashes of the model one at a time. A hash may wait for the model to reach an index, so it must never delay
 * the work that advances the model. Hashes therefore do not share a queue with the jobs on snapshots, and they are
 * cancelled when the model is replaced.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import { JobQueue } from '../job-queue.js';
import type { PreparedHash } from './hash-model.js';

export class HashQueue {
  readonly #prepare: () => Promise<PreparedHash>;
  readonly #jobs = new JobQueue('Too many hashes of the model have been requested.');
  /** Cancels the hashes that have been requested so far. */
  #requested = new AbortController();

  constructor(prepare: () => Promise<PreparedHash>) {
    this.#prepare = prepare;
  }

  /** Prepares a hash after the earlier ones have ended. Rejects if it is cancelled before it is ready. */
  prepare(): Promise<PreparedHash> {
    const { signal } = this.#requested;
    return new Promise((ready, reject) => void this.#jobs.run(() => this.#hash(signal, ready)).catch(reject));
  }

  /**
   * Cancels the hashes that have been requested, and waits until they have closed the model. Resolves to a function
   * that lets later hashes start.
   */
  pause(): Promise<() => void> {
    if (!this.#requested.signal.aborted) {
      this.#requested.abort(new QuorateError('overloaded', 'The model was replaced before it could be hashed.'));
      this.#requested = new AbortController();
    }
    return this.#jobs.pause();
  }

  /** Cancels all current and future hashes, and waits until they have closed the model. */
  async end(): Promise<void> {
    this.#requested.abort(new QuorateError('timeout', 'The controller is stopping.'));
    const resume = await this.#jobs.pause();
    resume();
  }

  /** Runs one hash from its preparation to its end. The caller of `prepare` receives the result. */
  async #hash(signal: AbortSignal, ready: (prepared: PreparedHash) => void): Promise<void> {
    signal.throwIfAborted();
    const prepared = await this.#prepare();
    const abandon = (): void => prepared.abandon();
    signal.addEventListener('abort', abandon);
    if (signal.aborted) abandon();
    else ready({ ...prepared, begin: () => !signal.aborted && prepared.begin() });
    await prepared.result.catch(() => undefined);
    signal.removeEventListener('abort', abandon);
    signal.throwIfAborted();
  }
}
