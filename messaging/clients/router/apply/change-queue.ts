/**
 * The queue between the client and one `for await` loop, which never has more than one call of `next` pending. A loop
 * that falls too far behind is ended with an error, so that memory stays bounded.
 */

import { jsonBytes } from '../../../util/json-size.js';
import { QuorateError } from '../../../wire/errors.js';
import { routerLimits as limits } from '../limits.js';
import type { RouterChange } from '../model-view.js';

/**
 * The bytes that a queued change counts. The changes from a whole model count nothing: they all arrive at once, however
 * fast the program is, and the router holds their entities anyway.
 */
export function queuedBytesOf({ source, entity }: RouterChange): number {
  return source === 'model' ? 0 : jsonBytes(entity);
}

export class ChangeQueue implements AsyncIterableIterator<RouterChange> {
  readonly #behindMax: number;
  readonly #onReturn: (queue: ChangeQueue) => void;
  #waiting: ((result: IteratorResult<RouterChange>) => void) | null = null;
  #queue: RouterChange[] = [];
  #taken = 0;
  #bytes = 0;
  #error: QuorateError | null = null;
  #ended = false;

  constructor(behindMax: number, onReturn: (queue: ChangeQueue) => void) {
    this.#behindMax = behindMax;
    this.#onReturn = onReturn;
  }

  push(change: RouterChange): void {
    if (this.#ended) return;
    if (this.#waiting !== null) {
      this.#waiting({ done: false, value: change });
      this.#waiting = null;
      return;
    }
    const behind = this.#queue.length - this.#taken;
    if (behind >= this.#behindMax || this.#bytes >= limits.iterationBehindBytesMax) {
      this.#queue = [];
      this.#taken = 0;
      this.#error = new QuorateError('overloaded', `the iterator fell ${behind} changes behind`, {
        remedy: 'Read the current model, then create a new iterator. Spend less time on each change.',
      });
      this.end();
      return;
    }
    this.#queue.push(change);
    this.#bytes += queuedBytesOf(change);
  }

  /** Delivers the queued changes, then ends the iteration. */
  end(): void {
    this.#ended = true;
    this.#onReturn(this);
    if (this.#waiting !== null && this.#queue.length === this.#taken) {
      this.#waiting({ done: true, value: undefined });
      this.#waiting = null;
    }
  }

  next(): Promise<IteratorResult<RouterChange>> {
    const value = this.#queue[this.#taken];
    if (value !== undefined) {
      this.#taken += 1;
      this.#bytes -= queuedBytesOf(value);
      // Drop the consumed items only once they make up half of the array, so that the total cost of copying stays
      // linear.
      if (this.#taken * 2 > this.#queue.length) {
        this.#queue = this.#queue.slice(this.#taken);
        this.#taken = 0;
      }
      return Promise.resolve({ done: false, value });
    }
    if (this.#error !== null) {
      const error = this.#error;
      this.#error = null;
      return Promise.reject(error);
    }
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  return(): Promise<IteratorResult<RouterChange>> {
    this.#queue = [];
    this.#taken = 0;
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
