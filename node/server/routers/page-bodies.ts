/**
 * Encodes entities into pages of limited size. Pages share the bytes of entities, because one that a thousand routers
 * use may be in a thousand different parts.
 */
import type { Entity } from '../../../messaging/schemas/model.js';
import { serviceLimits as limits } from './limits.js';

/** Chunks that together are the items of a JSON array, without its brackets. An empty page has no chunks. */
export type PageBody = readonly Uint8Array[];

/** Each begins with a comma. */
const shared = new WeakMap<Entity, Uint8Array>();

export class PageBodies {
  readonly #bytesMax: number;
  readonly #sharedBytesMin: number;
  readonly #pages: PageBody[] = [];
  #chunks: Uint8Array[] = [];
  /** The small entities and commas since the last chunk. */
  #text = '';
  #bytes = 0;

  /** @param sharedBytesMin smaller entities are copied into the page, which costs less if no other page has them */
  constructor(bytesMax: number, sharedBytesMin: number = limits.sharedEntityBytesMin) {
    this.#sharedBytesMin = sharedBytesMin;
    this.#bytesMax = bytesMax;
  }

  add(entity: Entity): void {
    const encoded = shared.get(entity) ?? encode(entity, this.#sharedBytesMin);
    const bytes = Buffer.byteLength(encoded);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) this.#endPage();
    this.#bytes += bytes;
    if (typeof encoded === 'string') {
      this.#text += encoded;
    } else {
      this.#endText();
      this.#chunks.push(encoded);
    }
  }

  /** Returns the pages. There is at least one. */
  finish(): readonly PageBody[] {
    this.#endPage();
    return this.#pages;
  }

  #endText(): void {
    if (this.#text !== '') this.#chunks.push(Buffer.from(this.#text));
    this.#text = '';
  }

  #endPage(): void {
    this.#endText();
    this.#pages.push(this.#chunks.map((chunk, at) => (at === 0 ? chunk.subarray(1) : chunk)));
    this.#chunks = [];
    this.#bytes = 0;
  }
}

function encode(entity: Entity, sharedBytesMin: number): string | Uint8Array {
  const text = `,${JSON.stringify(entity)}`;
  if (Buffer.byteLength(text) < sharedBytesMin) return text;
  const bytes = Buffer.from(text);
  shared.set(entity, bytes);
  return bytes;
}

const comma = Buffer.from(',');

/** Joins as many bodies as fit, and at least one, starting at `first`. `next` is the first one that was left out. */
export function joinBodies(
  bodies: readonly PageBody[],
  first: number,
  bytesMax: number,
): { readonly body: PageBody; readonly next: number } {
  const body: Uint8Array[] = [];
  let [next, bytes] = [first, 0];
  for (let piece = bodies[next]; piece !== undefined; piece = bodies[next]) {
    bytes += piece.reduce((sum, { length }) => sum + length, comma.length);
    if (next > first && bytes > bytesMax) break;
    if (next > first) body.push(comma);
    body.push(...piece);
    next += 1;
  }
  return { body, next };
}
