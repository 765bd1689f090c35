/**
 * Hashes the model at the exact position that it has when `begin` is called, while writes continue.
 *
 * Hashing reads the whole model, which takes seconds, so a thread does it in one read transaction on its own
 * connection. That transaction must begin before the next entry is applied. The thread is therefore started in advance.
 * The main thread then signals it to begin, and blocks until it confirms. The wait usually takes a fraction of a
 * millisecond, and is limited to `beginMaxMs`, so that no heartbeat is missed. (Hashing in slices on the main thread
 * would need no thread, but would use all of the main thread's time.)
 */
import { Worker } from 'node:worker_threads';
import { QuorateError, type WireError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { ModelHashes } from '../../model/hash.js';

export interface ModelHash extends ModelHashes {
  readonly position: Position;
}

/** A thread that is ready to hash; call `begin` or `abandon` soon. */
export interface PreparedHash {
  /**
   * Makes the thread hash the current state of the model. Returns false if the thread did not confirm in time; there is then no
   * hash.
   */
  begin(): boolean;
  /** Ends the thread. If it is already hashing, it stops before it reads the next page. */
  abandon(): void;
  /** Rejects with `timeout` if hashing was not begun. */
  readonly result: Promise<ModelHash>;
}

/** Time limit for the main thread's wait: less than a heartbeat interval. */
const beginMaxMs = 25;
/** A prepared thread ends after this time without a signal. */
export const readyMaxMs = 15_000;

/** Indexes into the array that both threads share. */
export const cell = { command: 0, begun: 1 } as const;
export const command = { wait: 0, begin: 1, abandon: 2 } as const;

export interface HashJob {
  readonly modelPath: string;
  readonly shared: Int32Array;
}
export type HashMessage =
  | { readonly type: 'ready' }
  | { readonly type: 'hashed'; readonly hash: ModelHash }
  | { readonly type: 'failed'; readonly error: WireError };

/** Starts the hashing thread, and resolves when it has opened the model. */
export function prepareInThread(modelPath: string): Promise<PreparedHash> {
  const shared = new Int32Array(new SharedArrayBuffer(8));
  const abandon = (): void => signalWorker(shared, 'abandon');
  const job: HashJob = { modelPath, shared };
  const worker = new Worker(new URL('./hash-model-thread.js', import.meta.url), { workerData: job });
  return new Promise((resolve, reject) => {
    const result = new Promise<ModelHash>((settle, fail) => {
      worker.on('message', (message: HashMessage) => {
        if (message.type === 'hashed') settle(message.hash);
        if (message.type === 'failed') fail(QuorateError.fromWire(message.error));
        if (message.type === 'ready') resolve({ begin: () => begin(shared), abandon, result });
      });
      worker.once('error', fail);
      // This has no effect if the thread has already sent its result.
      worker.once('exit', (code) => fail(new QuorateError('internal', `the hashing thread ended with code ${code}`)));
    });
    result.catch(reject);
  });
}

function signalWorker(shared: Int32Array, what: keyof typeof command): void {
  Atomics.store(shared, cell.command, command[what]);
  Atomics.notify(shared, cell.command);
}

function begin(shared: Int32Array): boolean {
  signalWorker(shared, 'begin');
  const hasBegun = Atomics.wait(shared, cell.begun, 0, beginMaxMs) !== 'timed-out';
  // If the thread did not confirm in time, the position of its transaction is unknown, so abandon the hash.
  if (!hasBegun) signalWorker(shared, 'abandon');
  return hasBegun;
}
