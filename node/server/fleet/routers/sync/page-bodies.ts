/** Encodes pages on demand. They consist of cached pieces, because many routers ask for the same runs of entities. */

import { sizedCache } from '../../../../../messaging/util/caches.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { serviceLimits as limits } from '../limits.js';
import type { Layer } from './layers.js';
import { weightOf } from './slices.js';

interface Piece {
  readonly entities: Layer;
  /** Each entity is preceded by a comma. */
  readonly bytes: Uint8Array;
}

export class PageBodies {
  /** The pieces by their first entity. */
  readonly #pieces = sizedCache<Entity, Piece>(limits.piecesCacheBytes, ({ bytes }) => bytes.length);
  readonly #pieceBytes: number;

  constructor(pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
  }

  /**
   * The items of a JSON array, from the entity number `first`: as many pieces as fit, and at least one. `next` is the
   * first entity that was left out.
   */
  take(layers: readonly Layer[], first: number, bytesMax: number): { body: Uint8Array[]; next: number | null } {
    const body: Uint8Array[] = [];
    let next = first;
    let start = 0;
    let total = 0;
    for (const layer of layers) {
      for (let entity = layer[next - start]; entity !== undefined; entity = layer[next - start]) {
        const { entities, bytes } = this.#pieceAt(layer, next - start, entity);
        total += bytes.length;
        if (next > first && total > bytesMax) return { body, next };
        body.push(next > first ? bytes : bytes.subarray(1));
        next += entities.length;
      }
      start += layer.length;
    }
    return { body, next: null };
  }

  #pieceAt(layer: Layer, at: number, first: Entity): Piece {
    const known = this.#pieces.get(first);
    if (known?.entities.every((entity, place) => entity === layer[at + place])) return known;
    let text = `,${JSON.stringify(first)}`;
    let end = at + 1;
    // A config is a piece by itself, because it may be large, and has other neighbours in each part.
    const mayJoin = (entity?: Entity): boolean => entity !== undefined && weightOf(entity.kind) === 1;
    for (let size = Buffer.byteLength(text); mayJoin(first) && mayJoin(layer[end]); end += 1) {
      const item = `,${JSON.stringify(layer[end])}`;
      size += Buffer.byteLength(item);
      if (size > this.#pieceBytes) break;
      text += item;
    }
    const bytes = Buffer.from(text);
    const piece = { entities: layer.slice(at, end), bytes };
    this.#pieces.set(first, piece);
    return piece;
  }
}
