/** Runs tasks one at a time, in the order in which they were added. */
export class SerialQueue {
  readonly #tasksMax: number;
  #tasks = 0;
  #last: Promise<void> = Promise.resolve();

  /** The running task counts towards `tasksMax`. */
  constructor(tasksMax = Number.POSITIVE_INFINITY) {
    this.#tasksMax = tasksMax;
  }

  /** Returns false, and drops the task, if the queue is full. A task must handle its own errors. */
  add(task: () => Promise<void>): boolean {
    if (this.#tasks >= this.#tasksMax) return false;
    this.#tasks += 1;
    this.#last = this.#last.then(task).finally(() => {
      this.#tasks -= 1;
    });
    return true;
  }

  /** Returns the outcome of the task, whose failure does not affect later tasks. It is for queues without a limit. */
  run<Result>(task: () => Result | Promise<Result>): Promise<Result> {
    const outcome = this.#last.then(task);
    const ignore = (): void => undefined;
    this.#last = outcome.then(ignore, ignore);
    return outcome;
  }

  /** Resolves when all tasks that were added so far have ended. */
  drained(): Promise<void> {
    return this.#last;
  }
}
