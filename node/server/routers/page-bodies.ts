/**
 * Encodes entities into pages of limited size. Pages share the bytes of large entities, because a config that a
 * thousand routers use may be in a thousand different parts.
 */
import type { Entity } from '../../../messaging/schemas/model.js';
import { serviceLimits as limits } from './limits.js';

/** Chunks that together are the items of a JSON array, without its brackets. An empty page has no chunks. */
export type PageBody = readonly Uint8Array[];

const encodedLarge = new WeakMap<Entity, Uint8Array>();

export class PageBodies {
  readonly #bytesMax: number;
  readonly #pages: PageBody[] = [];
  #chunks: Uint8Array[] = [];
  /** The small entities and commas since the last chunk. */
  #text = '';
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(entity: Entity): void {
    const encoded = encodedLarge.get(entity) ?? encode(entity);
    const bytes = Buffer.byteLength(encoded) + 1;
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) this.#endPage();
    if (this.#bytes > 0) this.#text += ',';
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
    this.#pages.push(this.#chunks);
    this.#chunks = [];
    this.#bytes = 0;
  }
}

function encode(entity: Entity): string | Uint8Array {
  const text = JSON.stringify(entity);
  if (Buffer.byteLength(text) < limits.sharedEntityBytesMin) return text;
  const bytes = Buffer.from(text);
  encodedLarge.set(entity, bytes);
  return bytes;
}
