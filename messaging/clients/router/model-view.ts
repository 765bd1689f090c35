/** The router's copy of the model in memory. The client changes it; applications read it through {@link ModelView}. */

import type { KnownEntity, KnownKind } from '../../wire/kinds/known-entity.js';
import { entitiesSha256 } from '../../wire/model/entity-hash.js';
import { RunningSum } from '../../wire/model/entity-sum.js';
import { isSamePosition, type Position } from '../../wire/position.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { ModelReport, ModelSum } from '../../wire/schemas/router.js';
import type { Change } from './sync/change.js';
import { contains, type Part } from './sync/part.js';

/**
 * A live, read-only view of the router's model. It never changes while the application's synchronous code is running.
 * The application receives copies of the entities, so changing one does not affect the client.
 */
export interface ModelView {
  get(kind: string, id: string): Entity | undefined;
  /** All entities of a kind, in no particular order. The array is a copy. */
  list(kind: string): readonly Entity[];
  /** Kinds with at least one entity. */
  kinds(): readonly string[];
  /** Number of entities of all kinds. */
  readonly size: number;
  /** The model's position; null if no model has been received yet. */
  readonly position: Position | null;
}

/**
 * A {@link ModelView} whose entities have a typed `spec`. The overloads are not on `ModelView` itself, because narrower
 * results would break programs that implement it, assign another entity to a result, or cast a field of a spec.
 */
export interface TypedModelView extends ModelView {
  get<Kind extends KnownKind>(kind: Kind, id: string): KnownEntity<Kind> | undefined;
  get(kind: string, id: string): Entity | undefined;
  list<Kind extends KnownKind>(kind: Kind): readonly KnownEntity<Kind>[];
  list(kind: string): readonly Entity[];
}

/** Returns the same live view, with typed overloads of `get` and `list`. */
export function typedModel(model: ModelView): TypedModelView {
  // The controllers have validated each spec against the schema of its kind.
  return model as TypedModelView;
}

/** One change as the application sees it, each exactly once, in the order of the timeline. */
export interface RouterChange {
  readonly type: 'created' | 'updated' | 'deleted';
  /** The entity after the change; for a deletion, its last state. */
  readonly entity: Entity;
  /** The model's position after the change. */
  readonly position: Position;
  /**
   * `event`: received as it was published. `sync`: fetched because the event was missed. `model`: found by comparing with a newly
   * fetched or restored model; several changes to one entity then appear as one.
   */
  readonly source: 'event' | 'sync' | 'model';
}

export class RouterModel implements ModelView {
  #kinds = new Map<string, Map<string, Entity>>();
  #size = 0;
  #position: Position | null = null;
  #reach: Position | null = null;
  #part: Part | null = null;
  #entitiesSha256: string | undefined;
  /** Undefined until the sum is first asked for. */
  #sum: RunningSum | undefined;

  get size(): number {
    return this.#size;
  }

  get position(): Position | null {
    return this.#position;
  }

  /**
   * The furthest position at which the entities are known to be the same, which the program sees as the position. It is
   * kept apart from `position`, so it is never saved, and never decides whether a change is applied.
   */
  get reach(): Position | null {
    return this.#reach ?? this.#position;
  }

  /** Records that no change after `from`, up to `index`, concerns this model. Ignored unless the model is at `from`. */
  extendReach(from: Position, index = 0): void {
    const position = this.#position;
    if (position !== null && isSamePosition(position, from) && index > (this.#reach ?? position).index)
      this.#reach = { ...position, index };
  }

  get(kind: string, id: string): Entity | undefined {
    return this.#kinds.get(kind)?.get(id);
  }

  list(kind: string): readonly Entity[] {
    return [...(this.#kinds.get(kind)?.values() ?? [])];
  }

  kinds(): readonly string[] {
    return [...this.#kinds.keys()];
  }

  /**
   * Applies one change, and returns the changes that the application sees. A router that holds only a part of the model
   * sees no entities outside that part. An entity that enters the part is reported as `created`, and one that leaves it
   * as `deleted`.
   * @param part the part after the change; null if the router does not filter changes
   */
  apply(
    { position, differences, removed }: Change,
    source: RouterChange['source'],
    part: Part | null,
  ): readonly RouterChange[] {
    this.#position = position;
    this.#reach = null;
    const isSamePart = part === this.#part;
    this.#part = part;
    const changes: RouterChange[] = [];
    for (const { type, entity } of differences) {
      const held = this.get(entity.kind, entity.id);
      if (type !== 'deleted' && (part === null || contains(part, entity))) {
        this.#put(entity);
        changes.push({ type: held === undefined ? 'created' : 'updated', entity, position, source });
      } else if (held !== undefined) {
        this.#delete(entity);
        const last = type === 'deleted' ? entity : held;
        changes.push({ type: 'deleted', entity: last, position, source });
      }
    }
    const leaving =
      isSamePart || part === null
        ? removed.flatMap(({ kind, id }) => this.get(kind, id) ?? [])
        : [...this.#entities()].filter((each) => !contains(part, each));
    for (const left of leaving) {
      this.#delete(left);
      changes.push({ type: 'deleted', entity: left, position, source });
    }
    return changes;
  }

  /** Advances the position without changing any entity. */
  advance(position: Position): void {
    this.#position = position;
    if (this.#reach !== null && this.#reach.index <= position.index) this.#reach = null;
  }

  /** Replaces the whole model and returns the differences. */
  replace(entities: readonly Entity[], position: Position, part: Part | null): readonly RouterChange[] {
    const before = this.#kinds;
    this.#kinds = new Map();
    this.#size = 0;
    this.#entitiesSha256 = undefined;
    this.#sum = undefined;
    this.#position = position;
    this.#reach = null;
    this.#part = part;
    const changes: RouterChange[] = [];
    for (const entity of entities) {
      const old = before.get(entity.kind)?.get(entity.id);
      this.#put(entity);
      if (old === undefined) changes.push({ type: 'created', entity, position, source: 'model' });
      else if (!isSame(old, entity)) changes.push({ type: 'updated', entity, position, source: 'model' });
    }
    for (const ofKind of before.values()) {
      for (const entity of ofKind.values()) {
        if (this.get(entity.kind, entity.id) === undefined)
          changes.push({ type: 'deleted', entity, position, source: 'model' });
      }
    }
    return changes;
  }

  /** Position and hash of the view; the hash is cached until an entity changes. */
  report(): ModelReport | undefined {
    if (this.#position === null) return undefined;
    this.#entitiesSha256 ??= entitiesSha256([...this.#entities()]);
    return { position: this.#position, entitiesSha256: this.#entitiesSha256 };
  }

  /** Position and checksum of the view. Only the first call reads all entities. */
  sum(): ModelSum | undefined {
    if (this.#position === null) return undefined;
    this.#sum ??= new RunningSum(this.#entities());
    return { position: this.#position, entitiesSum: this.#sum.read() };
  }

  *#entities(): Generator<Entity> {
    for (const ofKind of this.#kinds.values()) yield* ofKind.values();
  }

  #put(entity: Entity): void {
    this.#entitiesSha256 = undefined;
    const ofKind = this.#kinds.getOrInsertComputed(entity.kind, () => new Map());
    const held = ofKind.get(entity.id);
    if (held === undefined) this.#size += 1;
    else this.#sum?.remove(held);
    this.#sum?.add(entity);
    ofKind.set(entity.id, entity);
  }

  #delete(entity: Entity): void {
    const ofKind = this.#kinds.get(entity.kind);
    const held = ofKind?.get(entity.id);
    if (ofKind === undefined || held === undefined) return;
    ofKind.delete(entity.id);
    this.#sum?.remove(held);
    this.#entitiesSha256 = undefined;
    this.#size -= 1;
    if (ofKind.size === 0) this.#kinds.delete(entity.kind);
  }
}

/** Compares the contents as well as the versions, because another timeline may have reused a version. */
function isSame(one: Entity, other: Entity): boolean {
  return (
    one.version === other.version && one.updatedAt === other.updatedAt && JSON.stringify(one) === JSON.stringify(other)
  );
}
