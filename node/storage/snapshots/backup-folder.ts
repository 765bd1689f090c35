/**
 * Gives access to a backup folder that an operator has configured. The folder may be a network mount whose server is gone, in
 * which case every call blocks forever. A child process therefore makes all calls, and is killed if it makes no progress. A
 * thread would not work: it cannot be terminated during a system call, so the controller could not exit.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { JobQueue } from '../job-queue.js';
import type { FolderJobs, FolderMessage } from './folder-jobs.js';

type Job = keyof FolderJobs;
type Given<J extends Job> = Parameters<FolderJobs[J]> extends [string, ...infer Rest] ? Rest : never;
type Result<J extends Job> = Awaited<ReturnType<FolderJobs[J]>>;

/**
 * Time without progress after which the folder counts as hung. The limit is extended by the same time for every
 * `bytesPerPatience` bytes that the next step handles.
 */
const defaultPatienceMs = 5_000;
const bytesPerPatience = 4 << 20;
/**
 * The time limit is multiplied by this factor while the child process starts. The start does not depend on the folder,
 * but may be slow on a busy machine.
 */
const startPatience = 12;
/** The time limit is counted in timer ticks, so that a pause of the controller itself barely counts against it. */
const ticksPerPatience = 10;
const idleMaxMs = 10_000;

export class BackupFolder {
  readonly directory: string;
  readonly #patienceMs: number;
  readonly #jobs = new JobQueue('Too many requests are waiting for the backup directory.');
  #child: ChildProcess | undefined;
  #idle: NodeJS.Timeout | undefined;
  /** The last process that hung. No other process is started until the kernel has terminated it. */
  #hung: { readonly child: ChildProcess; readonly atMs: number } | undefined;

  constructor(directory: string, patienceMs = defaultPatienceMs) {
    this.directory = directory;
    this.#patienceMs = patienceMs;
  }

  /** Runs the jobs one after the other. Rejects with the job's error, or with `disk-failed` if the folder hangs. */
  run<J extends Job>(job: J, ...given: Given<J>): Promise<Result<J>> {
    // The cast is safe, because the child process answers each job with that job's result type.
    return this.#jobs.run(() => this.#run([job, this.directory, ...given])) as Promise<Result<J>>;
  }

  /** Ends the process; a later job starts another. */
  close(): void {
    clearTimeout(this.#idle);
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }

  async #run(request: readonly unknown[]): Promise<unknown> {
    const hung = this.#hung;
    // Jobs that were queued behind the hanging job fail immediately.
    if (hung !== undefined && (hung.child.signalCode === null || performance.now() - hung.atMs < this.#patienceMs))
      throw this.#hangs();
    this.#hung = undefined;
    clearTimeout(this.#idle);
    if (this.#child?.connected !== true) this.#child = startProcess();
    try {
      const result = await this.#ask(this.#child, request);
      this.#idle = setTimeout(() => this.close(), idleMaxMs).unref();
      return result;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  #ask(child: ChildProcess, request: readonly unknown[]): Promise<unknown> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    let ticksLeft = startPatience * ticksPerPatience;
    const ticking = setInterval(() => {
      ticksLeft -= 1;
      if (ticksLeft > 0) return;
      this.#hung = { child, atMs: performance.now() };
      reject(this.#hangs());
    }, this.#patienceMs / ticksPerPatience);
    const onMessage = (message: FolderMessage): void => {
      if (message.type === 'progress') ticksLeft = ticksPerPatience * (1 + message.bytes / bytesPerPatience);
      else if (message.type === 'done') resolve(message.result);
      else reject(QuorateError.fromWire(message.error));
    };
    const onExit = (): void =>
      reject(
        new QuorateError('process-ended', `the helper process for the backup directory ${this.directory} has ended`),
      );
    child.on('message', onMessage).on('exit', onExit).on('error', reject);
    // A process that could not be started has no IPC channel. It emits `error` instead, which rejects the promise.
    if (child.connected) child.send(request);
    return promise.finally(() => {
      clearInterval(ticking);
      child.off('message', onMessage).off('exit', onExit).off('error', reject);
    });
  }

  #hangs(): QuorateError {
    return new QuorateError('disk-failed', `${this.directory} does not answer: its mount or its disk hangs`);
  }
}

function startProcess(): ChildProcess {
  const child = fork(new URL('./worker-thread.js', import.meta.url), {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    execArgv: [],
  });
  child.on('error', () => undefined);
  child.unref();
  child.channel?.unref();
  return child;
}
