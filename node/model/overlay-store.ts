/**
 * An entity store that keeps its writes in memory, on top of a base store that it never changes. It allows a dry run of
 * commands through the real state machine before they are proposed.
 */
import type { Entity } from '../../messaging/index.js';
import { entityKey, nameKey } from '../../messaging/model/entity-key.js';
import type { EntityReference, EntityStore } from './store.js';

type Base = Omit<EntityStore, 'insert' | 'replace' | 'delete'>;

export class OverlayStore implements EntityStore {
  readonly #base: Base;
  /** The entities that were written to the overlay. The value is undefined for a deleted entity. */
  readonly #tried = new Map<string, Entity | undefined>();
  readonly #idByName = new Map<string, string>();
  /** The outgoing references of entities in the overlay, by entity. Entities without references are omitted. */
  readonly #references = new Map<string, { readonly from: EntityReference; readonly to: ReadonlySet<string> }>();

  constructor(base: Base) {
    this.#base = base;
  }

  get(kind: string, id: string): Entity | undefined {
    const key = entityKey({ kind, id });
    return this.#tried.has(key) ? this.#tried.get(key) : this.#base.get(kind, id);
  }

  idOfName(kind: string, name: string): string | undefined {
    const held = this.#base.idOfName(kind, name);
    return held === undefined || this.#tried.has(entityKey({ kind, id: held }))
      ? this.#idByName.get(nameKey({ kind, name }))
      : held;
  }

  referrers(kind: string, id: string, limit: number): readonly EntityReference[] {
    const held = this.#base.referrers(kind, id, limit + this.#tried.size);
    const tried = [...this.#references.values()].filter(({ to }) => to.has(entityKey({ kind, id })));
    return [...held.filter((each) => !this.#tried.has(entityKey(each))), ...tried.map(({ from }) => from)].slice(
      0,
      limit,
    );
  }

  insert(entity: Entity, references: readonly EntityReference[]): boolean {
    const { kind, id, name } = entity;
    if (this.get(kind, id) !== undefined || this.idOfName(kind, name) !== undefined) return false;
    this.#put(entity, references);
    return true;
  }

  replace(entity: Entity, references: readonly EntityReference[]): void {
    this.#put(entity, references);
  }

  delete(kind: string, id: string): void {
    const key = entityKey({ kind, id });
    const before = this.#tried.get(key);
    if (before !== undefined) this.#idByName.delete(nameKey({ kind, name: before.name }));
    this.#references.delete(key);
    this.#tried.set(key, undefined);
  }

  #put(entity: Entity, references: readonly EntityReference[]): void {
    const { kind, id, name } = entity;
    this.delete(kind, id);
    this.#tried.set(entityKey({ kind, id }), entity);
    this.#idByName.set(nameKey({ kind, name }), id);
    if (references.length === 0) return;
    const to = new Set(references.map((each) => entityKey(each)));
    this.#references.set(entityKey({ kind, id }), { from: { kind, id }, to });
  }
}
