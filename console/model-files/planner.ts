/**
 * Simulates writes on a copy of the model before any of them is sent, applying the rules that depend on other entities.
 * `apply`, `import`, `model create -f` and `model update -f` decide what to write, and this class predicts how a
 * controller would answer. Pure.
 *
 * The copy need not be complete, but it must contain the entities that the writes name or refer to. Another operator
 * may change the model between the plan and the writes, so the controllers validate each write again. The timestamps of
 * a planned entity are meaningless.
 */
import { canonicalJson } from '../../messaging/entity-hash.js';
import { QuorateError } from '../../messaging/errors.js';
import { configIdsOf, typeOfConfig } from '../../messaging/kinds/config.js';
import { findKind } from '../../messaging/kinds/index.js';
import { invalid } from '../../messaging/kinds/kind.js';
import { checkTags, defaultId } from '../../messaging/kinds/labels.js';
import type { Entity, EntityPatch } from '../../messaging/schemas/model.js';
import { type Draft, type EntityRules, referencesOf } from './entity-rules.js';
import { keyOf } from './read-model.js';

/** Entities that others refer to come first. */
const kindOrder = ['configType', 'config', 'router', 'service', 'identity', 'policy'];

/**
 * Sorts kinds so that referenced kinds come first. Unknown kinds come last, because they may refer to any other kind.
 */
export function byReferences(a: string, b: string): number {
  const placeOf = (kind: string): number => (kindOrder.includes(kind) ? kindOrder.indexOf(kind) : kindOrder.length);
  return placeOf(a) - placeOf(b);
}

export class Planner {
  readonly #rules: EntityRules;
  readonly #byId = new Map<string, Entity>();
  readonly #byName = new Map<string, Entity>();

  constructor(rules: EntityRules, held: Iterable<Entity> = []) {
    this.#rules = rules;
    for (const entity of held) this.put(entity);
  }

  get(kind: string, id: string): Entity | undefined {
    return this.#byId.get(keyOf({ kind, id }));
  }

  named(kind: string, name: string): Entity | undefined {
    return this.#byName.get(keyOf({ kind, id: name }));
  }

  all(): readonly Entity[] {
    return [...this.#byId.values()];
  }

  put(entity: Entity): void {
    this.remove(entity);
    this.#byId.set(keyOf(entity), entity);
    this.#byName.set(keyOf({ kind: entity.kind, id: entity.name }), entity);
  }

  remove({ kind, id }: Pick<Entity, 'kind' | 'id'>): void {
    const held = this.get(kind, id);
    if (held === undefined) return;
    this.#byId.delete(keyOf(held));
    this.#byName.delete(keyOf({ kind, id: held.name }));
  }

  /**
   * The entity that a valid draft would become. It is not added to the copy.
   * @throws QuorateError `already-exists` | `name-taken` | `reference-missing` | `invalid-entity`
   */
  tryCreate({ kind, name, tags, spec, id = defaultId(kind, name) }: Draft): Entity {
    if (id !== undefined && this.get(kind, id) !== undefined)
      throw new QuorateError('already-exists', `there is already a ${kind} with the id ${id}`);
    // If the leader will assign the id, use a placeholder. It is not a valid id, so nothing can refer to it.
    const entity = { kind, id: id ?? `(${name})`, name, version: 1, createdAt: 0, updatedAt: 0, tags, spec };
    this.#refuseTakenName(entity);
    this.#checkReferences(entity, spec);
    if (kind === 'config') this.#checkData(entity);
    return entity;
  }

  /**
   * The entity after a valid patch. The copy is not changed.
   * @throws QuorateError `version-mismatch` | `name-taken` | `reference-missing` | `invalid-entity`
   */
  tryUpdate(held: Entity, patch: EntityPatch, version: number | undefined): Entity {
    const { kind } = held;
    if (version !== undefined && version !== held.version)
      throw new QuorateError(
        'version-mismatch',
        `the ${kind} ${held.name} has version ${held.version}, not ${version}`,
      );
    const changed = this.#rules.checkPatch(kind, patch);
    const [tags, spec] = [merged(held.tags, patch.tags ?? {}), merged(held.spec, changed)];
    const entity = Object.assign({}, held, { name: patch.name ?? held.name, version: held.version + 1, tags, spec });
    checkTags(kind, tags);
    const textOf = (of: Entity, field: string): string => canonicalJson(field === 'name' ? of.name : of.spec[field]);
    const fixed = findKind(kind)?.fixed.find((field) => textOf(held, field) !== textOf(entity, field));
    if (fixed !== undefined) throw invalid(kind, fixed, `cannot be changed; create another ${kind} instead`);
    if (entity.name !== held.name) this.#refuseTakenName(entity);
    this.#checkReferences(entity, changed);
    if (kind === 'config' && 'data' in changed) this.#checkData(entity);
    return entity;
  }

  /**
   * Removes the entities together. This requires a complete copy of the model. @throws QuorateError `still-referenced`
   */
  deleteAll(entities: readonly Entity[]): void {
    const gone = new Map(entities.map((entity) => [keyOf(entity), entity]));
    for (const entity of entities) this.remove(entity);
    for (const { kind, name, spec } of gone.size === 0 ? [] : this.#byId.values()) {
      const [used] = referencesOf(kind, spec).flatMap((each) => gone.get(keyOf(each)) ?? []);
      if (used !== undefined)
        throw new QuorateError('still-referenced', `the ${used.kind} ${used.name} is used by the ${kind} ${name}`);
    }
  }

  #refuseTakenName({ kind, name }: Entity): void {
    if (this.named(kind, name) !== undefined)
      throw new QuorateError('name-taken', `there is already a ${kind} called ${name}`);
  }

  #checkReferences({ kind }: Entity, spec: Entity['spec']): void {
    const missing = referencesOf(kind, spec).find((each) => this.get(each.kind, each.id) === undefined);
    if (missing !== undefined)
      throw new QuorateError(
        'reference-missing',
        `the ${kind} refers to the ${missing.kind} ${missing.id}, which does not exist`,
        { remedy: 'Create that entity in an earlier document, or correct the reference.', details: { missing } },
      );
    const configs = configIdsOf({ spec }).flatMap((id) => this.get('config', id) ?? []);
    for (const [type, [one, other]] of configs.length < 2 ? [] : Map.groupBy(configs, typeOfConfig))
      if (other !== undefined)
        throw invalid(
          kind,
          'configs',
          `${one?.id} and ${other.id} are both of the type ${type}, and only one of each type is allowed`,
        );
  }

  #checkData(config: Entity): void {
    const type = this.get('configType', typeOfConfig(config));
    if (type !== undefined) this.#rules.checkData(type, config.spec['data'] ?? {});
  }
}

/** Merges `patch` into `base` key by key. A null value deletes the key. */
export function merged<Value>(
  base: Readonly<Record<string, Value>>,
  patch: Readonly<Record<string, Value | null>>,
): Record<string, Value> {
  const entries = [...new Map([...Object.entries(base), ...Object.entries(patch)])];
  return Object.fromEntries(entries.filter((entry): entry is [string, Value] => entry[1] !== null));
}
