/**
 * A list of JSON values that is kept compressed, and can be read any number of times. A million entities take about 20 MiB. Unlike
 * the file that they came from, the list cannot change between its validation and its use.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';

/** Small enough that the parsed values of a block are garbage-collected before the heap has to grow for them. */
const blockLength = 64 * 1024;

export class PackedList<Item> implements Iterable<Item> {
  readonly #blocks: Buffer[] = [];
  #open: string[] = [];
  #openLength = 0;

  push(item: Item): void {
    const text = JSON.stringify(item);
    this.#open.push(text);
    this.#openLength += text.length;
    if (this.#openLength < blockLength) return;
    // Copy the result, so that the larger buffer that zlib allocated for it can be freed.
    this.#blocks.push(Buffer.from(deflateRawSync(this.#openText(), { level: 1 })));
    this.#open = [];
    this.#openLength = 0;
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (const block of this.#blocks) yield* JSON.parse(inflateRawSync(block).toString());
    yield* JSON.parse(this.#openText());
  }

  #openText(): string {
    return `[${this.#open.join(',')}]`;
  }
}
