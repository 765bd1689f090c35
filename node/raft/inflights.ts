/** The window of unacknowledged appends to one follower, limited in both messages and bytes. */
import { invariant } from './invariant.js';
import type { Index } from './types.js';

export class Inflights {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  /**
   * A ring buffer with the last index and the size of each message, oldest at `#start`. It grows up to `#messagesMax`.
   */
  readonly #lastIndexes: number[] = [];
  readonly #sizes: number[] = [];
  #start = 0;
  #count = 0;
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Whether the window is full. The last message may exceed the byte limit; otherwise a large entry could never be
   * sent.
   */
  get full(): boolean {
    return this.#count >= this.#messagesMax || this.#bytes >= this.#bytesMax;
  }

  /** Records a sent append whose last entry is `lastIndex`. Indexes must be added in increasing order. */
  add(lastIndex: Index, bytes: number): void {
    invariant(!this.full, 'an append was sent beyond the window');
    const at = this.#position(this.#count);
    this.#lastIndexes[at] = lastIndex;
    this.#sizes[at] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees the appends that are acknowledged up to `index`. */
  freeUpTo(index: Index): void {
    while (this.#count > 0 && (this.#lastIndexes[this.#start] as number) <= index) {
      this.#bytes -= this.#sizes[this.#start] as number;
      this.#start = this.#position(1);
      this.#count--;
    }
  }

  clear(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  #position(offset: number): number {
    return (this.#start + offset) % this.#messagesMax;
  }
}
