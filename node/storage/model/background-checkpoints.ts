/**
 * Checkpoints model.db in a thread while the model is written quickly. A checkpoint of the whole write-ahead log would block the
 * member for tens of milliseconds. SQLite still makes its own checkpoints, which then have little left to copy, so a failure
 * here only costs time.
 */
import { Worker } from 'node:worker_threads';
import { OpenFiles } from '../directory/open-files.js';

/** The values of the cell that both threads share. */
export const checkpointState = { idle: 0, requested: 1, running: 2 } as const;

export interface CheckpointJob {
  readonly path: string;
  /** The files that the member has open. */
  readonly identities: OpenFiles['identities'];
  readonly state: Int32Array;
}

const { idle, requested, running } = checkpointState;
const idleMs = 30_000;

interface Thread extends CheckpointJob {
  readonly worker: Worker;
  readonly idleTimer: NodeJS.Timeout;
}

export class BackgroundCheckpoints {
  readonly #path: string;
  readonly #files = new OpenFiles();
  #thread: Thread | undefined;

  /** @param path a database that the caller keeps open until it has called `stop` */
  constructor(path: string) {
    this.#path = path;
    this.#files.opened(path, `${path}-wal`, `${path}-shm`);
  }

  /** Starts a checkpoint, unless one is under way. Returns whether it has. */
  request(): boolean {
    this.#thread ??= this.#start();
    const { worker, state, idleTimer } = this.#thread;
    if (Atomics.compareExchange(state, 0, idle, requested) !== idle) return false;
    idleTimer.refresh();
    worker.postMessage(null);
    return true;
  }

  /** Blocks until the thread has closed the database, so that the caller may close, move or replace it. */
  stop(): void {
    if (this.#thread === undefined) return;
    const { worker, state, idleTimer } = this.#thread;
    this.#thread = undefined;
    Atomics.compareExchange(state, 0, requested, idle);
    Atomics.wait(state, 0, running);
    clearTimeout(idleTimer);
    void worker.terminate();
  }

  #start(): Thread {
    const job = {
      path: this.#path,
      identities: this.#files.identities,
      state: new Int32Array(new SharedArrayBuffer(4)),
    };
    const worker = new Worker(new URL('./checkpoint-thread.js', import.meta.url), { workerData: job });
    // If the thread fails to start, the request stays open until the idle timer has ended the thread.
    worker.on('error', () => {}).unref();
    const endIfIdle = (): void => (Atomics.load(job.state, 0) === running ? void idleTimer.refresh() : this.stop());
    const idleTimer = setTimeout(endIfIdle, idleMs).unref();
    return { ...job, worker, idleTimer };
  }
}
