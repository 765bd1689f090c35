/** The entities of model.db, and the references between them. */

import { boundedCache } from '../../../messaging/util/caches.js';
import { upTo } from '../../../messaging/util/json-size.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { EntityReference, ListOptions } from '../../model/store.js';
import { asciiLowerCase } from '../../model/store.js';
import type { Connection } from '../database.js';

import { lengthOf, parseEntity } from './rows.js';

const cachedTypesMax = 64;
/** Sorts after every id, because ids are ASCII. */
const lastId = '\u{10FFFF}';

export class EntityTable {
  readonly #statements;
  readonly #counts: Map<string, number>;
  /** Kinds whose entities have ever had references. For all other kinds, the table of references is not searched. */
  readonly #referring: Set<string>;
  /** Config types by id. Each write of a config reads its type several times, and a schema can have 64 KiB. */
  readonly #types = boundedCache<string, Entity>(cachedTypesMax);

  constructor(database: Connection) {
    this.#statements = prepare(database);
    this.#counts = new Map(this.#statements.counts.all());
    this.#referring = new Set(this.#statements.referring.all());
  }

  get(kind: string, id: string): Entity | undefined {
    if (kind !== 'configType') return this.#stored(kind, id);
    const type = this.#types.get(id) ?? this.#stored(kind, id);
    if (type !== undefined && !this.#types.has(id)) this.#types.set(id, type);
    return type;
  }

  #stored(kind: string, id: string): Entity | undefined {
    const body = this.#statements.get.get(kind, id);
    return body === undefined ? undefined : parseEntity(body);
  }

  idOfName(kind: string, name: string): string | undefined {
    return this.#statements.idOfName.get(kind, name);
  }

  insert(entity: Entity, body: string, references: readonly EntityReference[]): boolean {
    const { kind, id, name } = entity;
    if (this.#statements.insert.run(kind, id, name, body).changes === 0) return false;
    this.#count(kind, 1);
    this.#putReferences(kind, id, references);
    return true;
  }

  replace(entity: Entity, body: string, references: readonly EntityReference[]): void {
    const { kind, id, name } = entity;
    if (kind === 'configType') this.#types.delete(id);
    // Most changes keep the name. Updating only the body then leaves the indexes untouched.
    const kept = this.#statements.replaceBody.run(body, kind, id, name).changes;
    if (kept === 0 && this.#statements.replace.run(name, body, kind, id).changes === 0) {
      throw new Error(`there is no ${kind} ${id} to replace`);
    }
    if (this.#hasReferences(kind, id, references)) return;
    this.#dropReferences(entity.kind, entity.id);
    this.#putReferences(entity.kind, entity.id, references);
  }

  delete(kind: string, id: string): void {
    if (this.#statements.delete.run(kind, id).changes !== 1) throw new Error(`there is no ${kind} ${id} to delete`);
    if (kind === 'configType') this.#types.delete(id);
    this.#count(kind, -1);
    this.#dropReferences(kind, id);
  }

  list(kind: string, options: ListOptions): readonly Entity[] {
    const { after = '', through = lastId, limit, bytesMax, filter = '' } = options;
    const { list, listFiltered } = this.#statements;
    const wanted = { kind, after, through, limit, filter: asciiLowerCase(filter) };
    const statement = filter === '' ? list : listFiltered;
    const bodies = bytesMax === undefined ? statement.all(wanted) : upTo(bytesMax, statement.iterate(wanted), lengthOf);
    return bodies.map(parseEntity);
  }

  idFurther(kind: string, after: string, count: number): string | undefined {
    return this.#statements.idFurther.get(kind, after, count - 1);
  }

  countsByKind(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }

  referrers(kind: string, id: string, limit: number): readonly EntityReference[] {
    return this.#statements.referrers.all(kind, id, limit);
  }

  #count(kind: string, change: number): void {
    const count = (this.#counts.get(kind) ?? 0) + change;
    if (count === 0) this.#counts.delete(kind);
    else this.#counts.set(kind, count);
  }

  #putReferences(kind: string, id: string, references: readonly EntityReference[]): void {
    for (const reference of references) this.#statements.putReference.run(reference.kind, reference.id, kind, id);
    if (references.length > 0) this.#referring.add(kind);
  }

  /** Whether exactly these references are stored. Most changes keep them, and reading is cheaper than rewriting. */
  #hasReferences(kind: string, id: string, references: readonly EntityReference[]): boolean {
    const stored = this.#referring.has(kind) ? this.#statements.references.all(kind, id) : [];
    const wanted = new Set(references.map(entityKey));
    return stored.length === wanted.size && stored.every((key) => wanted.has(key));
  }

  #dropReferences(kind: string, id: string): void {
    if (this.#referring.has(kind)) this.#statements.dropReferences.run(kind, id);
  }
}

interface Listed {
  readonly kind: string;
  readonly after: string;
  readonly through: string;
  readonly limit: number;
  readonly filter: string;
}

function prepare(database: Connection) {
  return {
    counts: database.prepare<[], [string, number]>('SELECT kind, count(*) FROM entities GROUP BY kind').raw(),
    referring: database.prepare<[], string>('SELECT DISTINCT kind FROM entity_references').pluck(),

    get: database.prepare<[string, string], string>('SELECT body FROM entities WHERE kind = ? AND id = ?').pluck(),
    idOfName: database.prepare<[string, string], string>('SELECT id FROM entities WHERE kind = ? AND name = ?').pluck(),
    insert: database.prepare<[string, string, string, string]>(
      'INSERT OR IGNORE INTO entities (kind, id, name, body) VALUES (?, ?, ?, ?)',
    ),
    replaceBody: database.prepare<[string, string, string, string]>(
      'UPDATE entities SET body = ? WHERE kind = ? AND id = ? AND name = ?',
    ),
    replace: database.prepare<[string, string, string, string]>(
      'UPDATE entities SET name = ?, body = ? WHERE kind = ? AND id = ?',
    ),
    delete: database.prepare<[string, string]>('DELETE FROM entities WHERE kind = ? AND id = ?'),
    list: database
      .prepare<[Listed], string>(
        'SELECT body FROM entities WHERE kind = $kind AND id > $after AND id <= $through ORDER BY id LIMIT $limit',
      )
      .pluck(),
    idFurther: database
      .prepare<[string, string, number], string>(
        'SELECT id FROM entities WHERE kind = ? AND id > ? ORDER BY id LIMIT 1 OFFSET ?',
      )
      .pluck(),
    listFiltered: database
      .prepare<[Listed], string>(
        `SELECT body FROM entities WHERE kind = $kind AND id > $after AND id <= $through AND (instr(lower(id), $filter) > 0 OR instr(lower(name), $filter) > 0)
         ORDER BY id LIMIT $limit`,
      )
      .pluck(),
    putReference: database.prepare<[string, string, string, string]>(
      'INSERT OR IGNORE INTO entity_references (target_kind, target_id, kind, id) VALUES (?, ?, ?, ?)',
    ),
    references: database
      .prepare<[string, string], string>(
        "SELECT target_kind || '/' || target_id FROM entity_references WHERE kind = ? AND id = ?",
      )
      .pluck(),
    dropReferences: database.prepare<[string, string]>('DELETE FROM entity_references WHERE kind = ? AND id = ?'),
    referrers: database.prepare<[string, string, number], EntityReference>(
      'SELECT kind, id FROM entity_references WHERE target_kind = ? AND target_id = ? ORDER BY kind, id LIMIT ?',
    ),
  };
}
