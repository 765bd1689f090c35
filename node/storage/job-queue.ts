/** Runs asynchronous jobs one at a time, in the order in which they were added. */

import { SerialQueue } from '../../messaging/util/serial-queue.js';
import { QuorateError } from '../../messaging/wire/errors.js';

/** A queue is full when it has this many jobs, including the one that is running. */
const jobsMax = 8;

export interface JobOptions {
  /**
   * Accepts the job even if the queue is full. This is for the controller's own work, which requests from
   * clients must not crowd out. The caller must limit the number of such jobs itself.
   */
  readonly isEssential?: boolean;
}

export class JobQueue {
  readonly #refusal: string;
  readonly #queue = new SerialQueue();
  #length = 0;

  /** `refusal` is the message of the `overloaded` error with which a full queue rejects a job. */
  constructor(refusal: string) {
    this.#refusal = refusal;
  }

  /** Runs the job after all earlier ones, and settles like it. */
  run<Result>(job: () => Promise<Result>, { isEssential = false }: JobOptions = {}): Promise<Result> {
    if (this.#length >= jobsMax && !isEssential) return Promise.reject(new QuorateError('overloaded', this.#refusal));
    this.#length += 1;
    const outcome = this.#queue.run(job);
    const done = (): void => {
      this.#length -= 1;
    };
    void outcome.then(done, done);
    return outcome;
  }

  /**
   * Waits for the jobs that were added before this call, and resolves to a function that resumes the queue. Later jobs
   * wait until then, so a steady stream of jobs cannot delay the caller indefinitely.
   */
  pause(): Promise<() => void> {
    return new Promise((paused) => {
      void this.#queue.run(() => new Promise<void>((resume) => paused(resume)));
    });
  }
}
