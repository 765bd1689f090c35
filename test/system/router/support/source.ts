/** The source against which routers are tested: a model in memory with its history, and controllers that may lag. */
import type { Entity, Position } from '../../../../messaging/index.js';
import type { IndexType, Timeline } from '../../../../messaging/wire/position.js';
import type { Content } from '../../../../messaging/wire/schemas/changes.js';
import type { ModelChange } from '../../../../messaging/wire/schemas/model.js';
import type { EntityDifference } from '../../../../messaging/wire/schemas/router.js';
import type { TransitionRecord } from '../../../../node/model/store.js';
import type { RouterModelReader } from '../../../../node/server/fleet/routers/index.js';
import type { ReversibleChange } from '../../../../node/server/fleet/routers/model-reader.js';

type Step =
  | { readonly step: 'change'; readonly change: ModelChange }
  | {
      readonly step: 'history';
      readonly timeline: Timeline;
      readonly indexType: IndexType;
      readonly index: number;
      readonly entities: readonly Entity[];
      readonly keepsDifference?: boolean;
    };

export interface NewHistory {
  readonly timeline: Timeline;
  readonly indexType?: IndexType;
  /** By default, the current entities. */
  readonly entities?: readonly Entity[];
  /** True for a migration or a restore, after which routers can continue with only the difference. */
  readonly keepsDifference?: boolean;
}

/** The authoritative model. Each change and each new timeline is a step, and replicas apply the steps in order. */
export class ModelSource {
  readonly steps: Step[] = [];
  readonly #truth: Replica;
  readonly journalMax: number;

  constructor(
    timeline: Timeline = { id: 'first', epoch: 1 },
    indexType: IndexType = 'raft',
    journalMax = Number.POSITIVE_INFINITY,
  ) {
    this.journalMax = journalMax;
    this.steps.push({ step: 'history', timeline, indexType, index: 0, entities: [] });
    this.#truth = new Replica(this);
    this.#truth.catchUp();
  }

  get position(): Position {
    return this.#truth.position() as Position;
  }

  get entities(): ReadonlyMap<string, Entity> {
    return this.#truth.all;
  }

  put(kind: string, id: string, name = id, spec: Entity['spec'] = { name }): ModelChange {
    const old = this.entities.get(`${kind}/${id}`);
    const version = (old?.version ?? 0) + 1;
    const entity: Entity = { kind, id, name, version, createdAt: 1, updatedAt: version, tags: {}, spec };
    return this.#change(old === undefined ? 'created' : 'updated', entity);
  }

  delete(kind: string, id: string): ModelChange {
    const entity = this.entities.get(`${kind}/${id}`);
    if (entity === undefined) throw new Error(`no ${kind} ${id}`);
    return this.#change('deleted', entity);
  }

  /** Begins a new timeline, as a restore, recovery or migration does. Its indexes are unrelated to the earlier ones. */
  begin(history: NewHistory): void {
    this.#append({
      step: 'history',
      timeline: history.timeline,
      indexType: history.indexType ?? this.position.indexType,
      index: 0,
      entities: history.entities ?? [...this.entities.values()],
      keepsDifference: history.keepsDifference,
    });
  }

  #change(type: ModelChange['type'], entity: Entity): ModelChange {
    const { position } = this;
    // As in a Raft log, not every index is a change of an entity.
    const index = position.index + 1 + (position.index % 3);
    const change = { position: { ...position, index }, previousIndex: position.index, type, entity };
    this.#append({ step: 'change', change });
    return change;
  }

  #append(step: Step): void {
    this.steps.push(step);
    this.#truth.catchUp();
  }
}

/** One controller's copy: the steps that it has applied. */
export class Replica implements RouterModelReader {
  readonly historyAt: RouterModelReader['historyAt'] = () => undefined;
  readonly judge: RouterModelReader['judge'] = () => 'known';
  readonly #source: ModelSource;
  #taken = 0;
  #position: Position | null = null;
  #entities = new Map<string, Entity>();
  #journal: ModelChange[] = [];
  readonly #before = new WeakMap<ModelChange, Content | null>();
  #journalStart = 0;
  #transition: TransitionRecord | undefined;

  constructor(source: ModelSource) {
    this.#source = source;
  }

  get all(): ReadonlyMap<string, Entity> {
    return this.#entities;
  }

  get behind(): number {
    return this.#source.steps.length - this.#taken;
  }

  catchUp(steps = Number.POSITIVE_INFINITY): void {
    for (const step of this.#source.steps.slice(this.#taken, this.#taken + steps)) {
      this.#taken += 1;
      if (step.step === 'history') {
        const [from, before] = [this.#position, this.#entities];
        this.#position = { timeline: step.timeline, indexType: step.indexType, index: step.index };
        this.#entities = new Map(step.entities.map((entity) => [`${entity.kind}/${entity.id}`, entity]));
        this.#journal = [];
        this.#journalStart = step.index;
        const changes = differenceBetween(before, this.#entities);
        this.#transition = from !== null && step.keepsDifference ? { from, to: this.#position, changes } : undefined;
      } else {
        this.#apply(step.change);
      }
    }
  }

  #apply(change: ModelChange): void {
    const key = `${change.entity.kind}/${change.entity.id}`;
    const old = this.#entities.get(key);
    this.#before.set(change, old === undefined ? null : { name: old.name, tags: old.tags, spec: old.spec });
    if (change.type === 'deleted') this.#entities.delete(key);
    else this.#entities.set(key, change.entity);
    this.#position = change.position;
    this.#journal.push(change);
    while (this.#journal.length > this.#source.journalMax) {
      this.#journalStart = this.#journal.shift()?.position.index ?? this.#journalStart;
    }
  }

  position(): Position | null {
    return this.#position;
  }

  changesAfter(index: number, limit: number): readonly ModelChange[] | 'snapshot-required' {
    if (index < this.#journalStart) return 'snapshot-required';
    return this.#journal.filter((change) => change.position.index > index).slice(0, limit);
  }

  *changesBack(index: number): Generator<ReversibleChange> {
    for (const change of this.#journal.toReversed())
      if (change.position.index <= index) yield { requestId: '', ...change, before: this.#before.get(change) };
  }

  transition(): TransitionRecord | undefined {
    return this.#transition;
  }

  entity(kind: string, id: string): Entity | undefined {
    return this.#entities.get(`${kind}/${id}`);
  }

  kinds(): readonly string[] {
    return [...new Set([...this.#entities.values()].map((entity) => entity.kind))];
  }

  entities(kind: string, after: string | undefined, limit: number): readonly Entity[] {
    return [...this.#entities.values()]
      .filter((entity) => entity.kind === kind && (after === undefined || entity.id > after))
      .sort((one, other) => (one.id < other.id ? -1 : 1))
      .slice(0, limit);
  }
}

function differenceBetween(
  before: ReadonlyMap<string, Entity>,
  after: ReadonlyMap<string, Entity>,
): readonly EntityDifference[] {
  const changes: EntityDifference[] = [];
  for (const [key, entity] of before) if (!after.has(key)) changes.push({ type: 'deleted', entity });
  for (const [key, entity] of after)
    if (JSON.stringify(before.get(key)) !== JSON.stringify(entity))
      changes.push({ type: before.has(key) ? 'updated' : 'created', entity });
  return changes;
}

/** Sorts entities by kind and id, so that lists can be compared. */
export function sorted(entities: Iterable<Entity>): readonly Entity[] {
  const keyOf = (entity: Entity): string => `${entity.kind}/${entity.id}`;
  return [...entities].sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}
