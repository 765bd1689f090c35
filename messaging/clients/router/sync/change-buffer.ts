import { jsonBytes } from '../../../util/json-size.js';
import type { Change } from './change.js';

export class ChangeBuffer {
  /**
   * Buffers that are derived from each other share this array. Only the items from `#from` up to `#to` belong to this
   * buffer.
   */
  readonly #store: Change[];
  readonly #from: number;
  readonly #to: number;
  /** Size of the changes as JSON. */
  readonly bytes: number;

  constructor(store: Change[] = [], bytes = 0, from = 0, to = store.length) {
    this.bytes = bytes;
    this.#store = store;
    this.#from = from;
    this.#to = to;
  }

  get size(): number {
    return this.#to - this.#from;
  }

  /** Returns the same buffer if it already holds a change with this index. */
  with(change: Change): ChangeBuffer {
    const { index } = change.position;
    const last = this.#store[this.#to - 1];
    const belongsAtEnd = this.size === 0 || last === undefined || last.position.index < index;
    if (!belongsAtEnd) return this.#withWithin(change);
    const bytes = this.bytes + jsonBytes(change);
    // Another buffer has already appended to the shared array, so this one continues with a copy.
    if (this.#store.length !== this.#to || this === noChanges) return new ChangeBuffer([...this, change], bytes);
    this.#store.push(change);
    return new ChangeBuffer(this.#store, bytes, this.#from, this.#to + 1);
  }

  /** A buffer without the first `count` changes. */
  without(count: number): ChangeBuffer {
    if (count >= this.size) return noChanges;
    const from = this.#from + count;
    const bytes = this.#store.slice(this.#from, from).reduce((left, change) => left - jsonBytes(change), this.bytes);
    // Free the memory of dropped changes once they are most of the buffer.
    if (from * 2 > this.#to) return new ChangeBuffer(this.#store.slice(from, this.#to), bytes);
    return new ChangeBuffer(this.#store, bytes, from, this.#to);
  }

  *[Symbol.iterator](): Iterator<Change> {
    for (let place = this.#from; place < this.#to; place += 1) {
      const change = this.#store[place];
      if (change !== undefined) yield change;
    }
  }

  #withWithin(change: Change): ChangeBuffer {
    const { index } = change.position;
    const held = [...this];
    const place = held.findLastIndex((each) => each.position.index <= index);
    if (held[place]?.position.index === index) return this;
    return new ChangeBuffer(held.toSpliced(place + 1, 0, change), this.bytes + jsonBytes(change));
  }
}

export const noChanges = new ChangeBuffer();
