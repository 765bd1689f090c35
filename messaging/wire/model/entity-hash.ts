/**
 * Hashes the entities of a model, and nothing else, so two clusters with the same entities have the same hash
 * regardless of their history. An export contains this hash, and an import is verified against it. (Members of one
 * cluster compare `modelHash` instead, which also covers the journal, the records and the position.)
 *
 * Each entity is hashed as JSON with sorted keys, ordered by kind and id.
 */
import { createHash } from 'node:crypto';
import type { Entity } from '../schemas/model.js';

export class EntityHash {
  readonly #hash = createHash('sha256');

  /** Adds the next entity, in the order of {@link byKindAndId}. Returns the text that was hashed. */
  add(entity: Entity): string {
    const text = hashedText(entity);
    this.#hash.update(text);
    return text;
  }

  /** Adds text from {@link hashedText}, so that an entity which goes into many hashes is serialised once. */
  addText(text: string): void {
    this.#hash.update(text);
  }

  /** Finishes the hash, and returns the SHA-256 in hexadecimal. */
  digest(): string {
    return this.#hash.digest('hex');
  }
}

export function hashedText(entity: Entity): string {
  return `entity/${entity.kind}/${entity.id}\n${canonicalJson(entity)}\n`;
}

export function byKindAndId(a: Entity, b: Entity): number {
  return byCodeUnit(a.kind, b.kind) || byCodeUnit(a.id, b.id);
}

/** Hash of entities given in any order. */
export function entitiesSha256(entities: readonly Entity[]): string {
  const hash = new EntityHash();
  for (const entity of entities.toSorted(byKindAndId)) hash.add(entity);
  return hash.digest();
}

/**
 * Serialises a value as canonical JSON (RFC 8785): keys sorted by UTF-16 code unit, no white space, and numbers and
 * strings as ECMAScript writes them. Fields that are undefined are omitted.
 */
export function canonicalJson(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(',')}]`;
  let fields = '';
  for (const key of Object.keys(value).sort(byCodeUnit)) {
    const each: unknown = (value as Readonly<Record<string, unknown>>)[key];
    if (each !== undefined) fields += `${fields === '' ? '' : ','}${JSON.stringify(key)}:${canonicalJson(each)}`;
  }
  return `{${fields}}`;
}

/** Compares by UTF-16 code unit: for ASCII the same order as SQLite's `BINARY`. */
export function byCodeUnit(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
