/**
 * An index that finds the part of the model that concerns one router (`messaging/router/sync/part.ts` defines the part).
 * Thousands of routers ask at once, so the cost of a lookup depends on the size of the part and not on the size of the
 * model. The index covers one immutable copy of the model.
 */
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import {
  attributesOf,
  type PolicySide,
  policySides,
  type Selection,
  selectionOf,
  selects,
} from '../../../messaging/selection.js';
import { serviceLimits as limits } from './limits.js';
import { inSlices, type Search } from './slices.js';

export interface PartOfRouter {
  readonly self: Entity;
  /** The policies that select the router, ordered by id. Routers with the same policies share everything but their own entity. */
  readonly policies: readonly Entity[];
}

/**
 * A group of configs and their types. Within one index, groups with the same key have the same policies and entities.
 */
export interface ConfigGroup {
  readonly key: string;
  readonly entities: ReadonlySet<Entity>;
}

interface Kind {
  readonly all: Entity[];
  readonly byAttribute: Map<string, Entity[]>;
}

const emptyKind = (): Kind => ({ all: [], byAttribute: new Map() });

export class PartIndex {
  readonly #entities: ReadonlyMap<string, Entity>;
  readonly #sides = { serviceRoles: emptyKind(), identityRoles: emptyKind() };
  readonly #servicesWithConfigs = emptyKind();
  /** Policies, indexed by how they select routers. */
  readonly #forAll: Entity[] = [];
  readonly #forId = new Map<string, Entity[]>();
  readonly #forAttribute = new Map<string, Entity[]>();
  /** Cache of the configs of all services that a set of policies selects, keyed by the ids of the policies. */
  readonly #joinedConfigs = new Map<string, ReadonlySet<Entity>>();

  private constructor(entities: ReadonlyMap<string, Entity>) {
    this.#entities = entities;
  }

  /**
   * Builds the index in slices. Indexing a large model in one go would block a leader for longer than an election
   * timeout.
   * @param entities keyed by `entityKey`
   */
  static async of(entities: ReadonlyMap<string, Entity>): Promise<PartIndex> {
    const index = new PartIndex(entities);
    await inSlices(entities.values(), (entity) => index.#add(entity));
    return index;
  }

  /** Returns the router's entity and the policies that select it, or null if the router is not in the model. */
  find(router: string): PartOfRouter | null {
    const self = this.#entities.get(entityKey({ kind: 'router', id: router }));
    if (self === undefined) return null;
    const candidates = new Set([...this.#forAll, ...(this.#forId.get(router) ?? [])]);
    for (const attribute of attributesOf(self))
      for (const policy of this.#forAttribute.get(attribute) ?? []) candidates.add(policy);
    const policies = [...candidates].filter((policy) => selects(selectionOf(policy, 'routerRoles'), self));
    return { self, policies: policies.sort((one, other) => (one.id < other.id ? -1 : 1)) };
  }

  /** Yields the policies, and the services and identities that they select, without duplicates. */
  *joinedBy(policies: readonly Entity[]): Search {
    yield* policies;
    const found = new Set<Entity>();
    let skipped = 0;
    for (const policy of policies) {
      for (const side of ['serviceRoles', 'identityRoles'] as const) {
        for (const entity of this.#selected(policy, side, this.#sides[side])) {
          if (entity === null || found.has(entity)) {
            skipped += 1;
            if (skipped % limits.sliceSkipped === 0) yield null;
            continue;
          }
          found.add(entity);
          yield entity;
        }
      }
    }
  }

  /**
   * Returns the configs of a part and their types, without duplicates. The configs of the services form the first
   * group, and the router's own configs form the second. Empty groups are omitted.
   */
  configGroups({ self, policies }: PartOfRouter): readonly ConfigGroup[] {
    const key = `${policies.map(({ id }) => id).join(' ')}/`;
    const servicesOf = (policy: Entity) =>
      [...this.#selected(policy, 'serviceRoles', this.#servicesWithConfigs)].filter((each) => each !== null);
    const joined = this.#joinedConfigs.get(key) ?? this.#configsOf(policies.flatMap(servicesOf));
    this.#joinedConfigs.set(key, joined);
    const own = new Set([...this.#configsOf([self])].filter((entity) => !joined.has(entity)));
    const groups = [
      { key, entities: joined },
      { key: `${key}${configIdsOf(self).join(' ')}`, entities: own },
    ];
    return groups.filter(({ entities }) => entities.size > 0);
  }

  #configsOf(holders: readonly Entity[]): ReadonlySet<Entity> {
    const named = (kind: string, ids: readonly string[]): readonly Entity[] =>
      ids.flatMap((id) => this.#entities.get(entityKey({ kind, id })) ?? []);
    const configs = named('config', holders.flatMap(configIdsOf));
    return new Set([...configs, ...named('configType', configs.map(typeOfConfig))]);
  }

  /**
   * Yields the entities that one side of a policy selects, possibly with duplicates. Yields null for each entity that
   * was examined and is not selected.
   */
  *#selected(policy: Entity, side: PolicySide, among: Kind): Generator<Entity | null> {
    const selection = selectionOf(policy, side);
    if (selection.all) return yield* among.all;
    for (const id of selection.ids) {
      const named = this.#entities.get(entityKey({ kind: policySides[side], id }));
      if (named !== undefined) yield named;
    }
    yield* byAttributes(among, selection);
  }

  #add(entity: Entity): void {
    if (entity.kind === 'policy') this.#addPolicy(entity);
    if (entity.kind === 'identity') addToKind(this.#sides.identityRoles, entity);
    if (entity.kind !== 'service') return;
    addToKind(this.#sides.serviceRoles, entity);
    if (configIdsOf(entity).length > 0) addToKind(this.#servicesWithConfigs, entity);
  }

  #addPolicy(policy: Entity): void {
    const { all, ids, attributes } = selectionOf(policy, 'routerRoles');
    if (all) this.#forAll.push(policy);
    for (const id of ids) addTo(this.#forId, id, policy);
    for (const attribute of attributes) addTo(this.#forAttribute, attribute, policy);
  }
}

function* byAttributes({ byAttribute }: Kind, { semantic, attributes }: Selection): Generator<Entity | null> {
  const groups = attributes.map((attribute) => byAttribute.get(attribute) ?? []);
  if (semantic === 'AnyOf') {
    for (const group of groups) yield* group;
    return;
  }
  const [smallest = []] = groups.sort((one, other) => one.length - other.length);
  for (const entity of smallest) {
    const held = attributesOf(entity);
    yield attributes.every((attribute) => held.includes(attribute)) ? entity : null;
  }
}

function addToKind(kind: Kind, entity: Entity): void {
  kind.all.push(entity);
  for (const attribute of attributesOf(entity)) addTo(kind.byAttribute, attribute, entity);
}

function addTo(map: Map<string, Entity[]>, key: string, entity: Entity): void {
  const known = map.get(key);
  if (known === undefined) map.set(key, [entity]);
  else known.push(entity);
}
