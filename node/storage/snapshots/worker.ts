/**
 * The storage worker thread reads and writes whole files, so that the main thread never blocks on them. Jobs run one at
 * a time, in the order in which they were submitted. The thread is terminated after some time without a job.
 */

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { QuorateError, type WireError } from '../../../messaging/wire/errors.js';
import { type JobOptions, JobQueue } from '../job-queue.js';
import type { RestoredModel } from '../model-swap/restored-model.js';
import type { ModeChange, RestoreComparison, SnapshotFile } from '../types.js';
import type { SnapshotAuthor } from './write-snapshot.js';

export type Job =
  | {
      readonly job: 'write-snapshot';
      readonly modelPath: string;
      readonly path: string;
      readonly author: SnapshotAuthor;
    }
  | { readonly job: 'inspect-snapshot'; readonly path: string; readonly name: string }
  | {
      readonly job: 'copy-for-mode';
      readonly modelPath: string;
      readonly path: string;
      readonly change: ModeChange;
      readonly nodeId: string;
    }
  | { readonly job: 'verify-new-snapshot'; readonly path: string }
  | { readonly job: 'check-model'; readonly modelPath: string }
  | ({ readonly job: 'make-restored-model' } & RestoredModel)
  | { readonly job: 'compare-restore'; readonly modelPath: string; readonly path: string };

/** Result of each job. */
export interface JobResult {
  readonly 'write-snapshot': SnapshotFile;
  readonly 'inspect-snapshot': SnapshotFile;
  readonly 'verify-new-snapshot': null;
  readonly 'copy-for-mode': null;
  readonly 'check-model': readonly string[];
  readonly 'make-restored-model': null;
  readonly 'compare-restore': RestoreComparison;
}

export type JobOutcome =
  { readonly ok: true; readonly result: JobResult[Job['job']] } | { readonly ok: false; readonly error: WireError };

/**
 * How long an idle thread is kept for reuse. A restore runs several jobs in a row, and starting a thread takes longer
 * than most of them.
 */
const idleMaxMs = 10_000;

export type JobRunner = (job: Job) => Promise<JobResult[Job['job']]>;

export class StorageWorker {
  readonly #runJob: JobRunner;
  readonly #jobs = new JobQueue('Too many snapshots are being written, checked or compared.');

  constructor(runJob: JobRunner = runInThread) {
    this.#runJob = runJob;
  }

  /** Runs a job. Rejects with the job's error. */
  run<J extends Job>(job: J, options?: JobOptions): Promise<JobResult[J['job']]> {
    // The cast is safe, because the thread answers each job with that job's result type.
    return this.#jobs.run(() => this.#runJob(job), options) as Promise<JobResult[J['job']]>;
  }

  /** See `JobQueue.pause`. */
  pause(): Promise<() => void> {
    return this.#jobs.pause();
  }
}

/** The idle thread that ran the last job. It does not keep the process alive. */
let spare: { readonly thread: Worker; readonly timer: NodeJS.Timeout } | undefined;

function takeSpare(): Worker | undefined {
  const thread = spare?.thread;
  clearTimeout(spare?.timer);
  spare = undefined;
  return thread;
}

function endSpare(): void {
  void takeSpare()?.terminate();
}

async function runInThread(job: Job): Promise<JobResult[Job['job']]> {
  const thread = takeSpare() ?? new Worker(new URL('./worker-thread.js', import.meta.url));
  thread.ref();
  thread.postMessage(job);
  // `once` rejects if the thread fails. The cast is safe, because both threads come from the same build.
  const [outcome] = (await once(thread, 'message')) as [JobOutcome];
  if (!outcome.ok) {
    // Do not reuse the thread, because a failed job may have left a file open.
    void thread.terminate();
    throw QuorateError.fromWire(outcome.error);
  }
  endSpare();
  thread.unref();
  spare = { thread, timer: setTimeout(endSpare, idleMaxMs).unref() };
  return outcome.result;
}
