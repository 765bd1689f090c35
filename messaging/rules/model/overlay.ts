/**
 * The model as it would be after some writes. They are kept in memory, on top of a base that is never changed. The state
 * machine can run commands on an overlay, and the rules in `rules.ts` can read it.
 */
import type { EntityReference } from '../../wire/kinds/kind.js';
import { entityKey, nameKey } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';
import { checkUnique, type ModelLookup, referencesOf } from './rules.js';

export class ModelOverlay implements ModelLookup {
  readonly #base: ModelLookup | undefined;
  /** The value is undefined for a deleted entity. */
  readonly #written = new Map<string, Entity | undefined>();
  readonly #idByName = new Map<string, string>();
  /** The written entities that refer to each entity, including outdated versions. Built on first use. */
  #referrers: Map<string, Set<Entity>> | undefined;

  constructor(entities: Iterable<Entity>, base?: ModelLookup) {
    this.#base = base;
    for (const entity of entities) this.put(entity);
  }

  get(kind: string, id: string): Entity | undefined {
    const key = entityKey({ kind, id });
    return this.#written.has(key) ? this.#written.get(key) : this.#base?.get(kind, id);
  }

  named(kind: string, name: string): Entity | undefined {
    const ids = [this.#idByName.get(nameKey({ kind, name })), this.#base?.idOfName(kind, name)];
    return ids.map((id) => (id === undefined ? id : this.get(kind, id))).find((entity) => entity?.name === name);
  }

  idOfName(kind: string, name: string): string | undefined {
    return this.named(kind, name)?.id;
  }

  referrers(kind: string, id: string, limit: number): readonly EntityReference[] {
    if (this.#referrers === undefined) {
      this.#referrers = new Map();
      for (const entity of this.all()) this.#indexReferences(entity);
    }
    const held = this.#base?.referrers(kind, id, limit + this.#written.size) ?? [];
    const written = [...(this.#referrers.get(entityKey({ kind, id })) ?? [])];
    return [
      ...held.filter((each) => !this.#written.has(entityKey(each))),
      ...written.filter((each) => this.#written.get(entityKey(each)) === each),
    ].slice(0, limit);
  }

  /** The entities of the overlay itself, without those of its base. */
  all(): readonly Entity[] {
    return [...this.#written.values()].filter((entity) => entity !== undefined);
  }

  /** Returns false, and changes nothing, if the id or the name is taken. */
  insert(entity: Entity): boolean {
    const isFree = checkUnique(this, entity) === undefined;
    if (isFree) this.put(entity);
    return isFree;
  }

  replace(entity: Entity): void {
    this.put(entity);
  }

  put(entity: Entity): void {
    this.#written.set(entityKey(entity), entity);
    this.#idByName.set(nameKey(entity), entity.id);
    this.#indexReferences(entity);
  }

  delete(kind: string, id: string): void {
    this.#written.set(entityKey({ kind, id }), undefined);
  }

  #indexReferences(entity: Entity): void {
    if (this.#referrers === undefined) return;
    for (const key of referencesOf(entity.kind, entity.spec).map(entityKey))
      this.#referrers.getOrInsert(key, new Set()).add(entity);
  }
}
