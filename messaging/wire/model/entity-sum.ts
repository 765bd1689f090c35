/**
 * A checksum of a set of entities that does not depend on their order: the sum of their SHA-256 hashes, modulo 2^256.
 * An entity can be added or removed without reading the others, so a comparison costs time only for the entities that
 * have changed. The checksum detects accidental differences. Unlike `EntityHash`, it is not meant to resist deliberate
 * forgery.
 */
import { hash } from 'node:crypto';
import type { Entity } from '../schemas/model.js';
import { hashedText } from './entity-hash.js';

/** The number that one entity adds to a sum. */
export function termOf(entity: Entity): bigint {
  return BigInt(`0x${hash('sha256', hashedText(entity))}`);
}

export function sumOf(entities: readonly Entity[]): bigint {
  return entities.reduce((sum, entity) => sum + termOf(entity), 0n);
}

/** Formats a sum for the wire, as 64 hexadecimal digits. */
export function formatSum(sum: bigint): string {
  return BigInt.asUintN(256, sum).toString(16).padStart(64, '0');
}

/** The sum of a changing set of entities. Changes are recorded, and are hashed only when the sum is read. */
export class RunningSum {
  #sum = 0n;
  readonly #added: Set<Entity>;
  readonly #removed = new Set<Entity>();

  constructor(entities: Iterable<Entity>) {
    this.#added = new Set(entities);
  }

  add(entity: Entity): void {
    if (!this.#removed.delete(entity)) this.#added.add(entity);
  }

  /** @param entity the same object that was passed to `add` or to the constructor */
  remove(entity: Entity): void {
    if (!this.#added.delete(entity)) this.#removed.add(entity);
  }

  read(): string {
    for (const entity of this.#added) this.#sum += termOf(entity);
    for (const entity of this.#removed) this.#sum -= termOf(entity);
    this.#added.clear();
    this.#removed.clear();
    return formatSum(this.#sum);
  }
}
