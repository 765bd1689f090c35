/** Runs tasks one at a time, in the order in which they were added. */
export class SerialQueue {
  readonly #tasksMax: number;
  #tasks = 0;
  #last: Promise<void> = Promise.resolve();

  /** The running task counts towards `tasksMax`. */
  constructor(tasksMax: number) {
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

  /** Resolves when all tasks that were added so far have ended. */
  drained(): Promise<void> {
    return this.#last;
  }
}
