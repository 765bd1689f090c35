/**
 * The model as a graph, in which a router's part is everything that can be reached from its entity:
 *
 *     router -> policy -> service -> config -> configType
 *     router -> config,   policy -> identity
 *
 * This is the only definition of a part. Controllers, routers and the console all derive their answers from it.
 *
 * Links are indexed in both directions, so the cost of a lookup depends on its result and not on the size of the model.
 * A reference to a missing entity is no link, so entities can be added in any order.
 */
import { configIdsOf, typeOfConfig } from '../kinds/config.js';
import type { Entity } from '../schemas/model.js';
import { attributesOf, type PolicySide, policySides, type Selection, selectionOf, selects } from '../selection.js';
import { PolicyGroups, rolesOf } from './policy-groups.js';

const sides = Object.keys(policySides) as readonly PolicySide[];
const sideOfKind = new Map<string, PolicySide>(sides.map((side) => [policySides[side], side]));
const none: ReadonlyMap<string, Entity> = new Map();

/** The entities that one side of a policy selects. */
export interface Selected {
  /** Equal for all policies that select in the same way. */
  readonly key: string;
  readonly sizeMax: number;
  entities(): Iterable<Entity>;
}

type KeyedSelection = Selection & { readonly key: string };

export class ModelGraph {
  /** Entities by id, under each of their {@link termsOf}. */
  readonly #index = new Map<string, Map<string, Entity>>();
  readonly #groups = new PolicyGroups();
  readonly #selections = new WeakMap<Entity, Partial<Record<PolicySide, KeyedSelection>>>();
  readonly #kinds = new Set<string>();
  #revision = 0;
  #policyRevision = 0;

  constructor(entities: Iterable<Entity> = []) {
    for (const entity of entities) this.replace(undefined, entity);
  }

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** Increases with every change of an entity that can be reached through a policy. */
  get policyRevision(): number {
    return this.#policyRevision;
  }

  *entities(): Generator<Entity> {
    for (const kind of this.#kinds) yield* this.#under(kind).values();
  }

  get(kind: string, id: string): Entity | undefined {
    return this.#under(kind).get(id);
  }

  /** Replaces `before` with `after`. Either is undefined if the entity does not exist at that time. */
  replace(before: Entity | undefined, after: Entity | undefined): void {
    const changed = after ?? before;
    if (changed === undefined) return;
    const { kind, id } = changed;
    this.#kinds.add(kind);
    this.#revision += 1;
    if (kind === 'config' ? this.#index.has(`service>${id}`) : kind !== 'router') this.#policyRevision += 1;
    if (before?.kind === 'policy') this.#groups.delete(before);
    if (after?.kind === 'policy') this.#groups.add(after);
    const terms = new Set(after && termsOf(after));
    if (after !== undefined)
      for (const term of terms) this.#index.set(term, (this.#index.get(term) ?? new Map()).set(after.id, after));
    if (before === undefined) return;
    for (const term of termsOf(before)) {
      const entities = terms.has(term) ? undefined : this.#index.get(term);
      if (entities?.delete(before.id) && entities.size === 0) this.#index.delete(term);
    }
  }

  get routers(): ReadonlyMap<string, Entity> {
    return this.#under('router');
  }

  /** The ids of the routers whose part contains the entity, or would contain it if it were in the graph. */
  audienceOf(entity: Entity): ReadonlySet<string> {
    const routers = new Set<string>(entity.kind === 'router' ? [entity.id] : []);
    for (const config of this.#configsAt(entity))
      for (const id of this.#under(`router>${config.id}`).keys()) routers.add(id);
    const seen = new Set<string>();
    for (const policy of this.#policiesAbove(entity)) {
      // Many policies select their routers in the same way.
      const roles = this.#selectionOf(policy, 'routerRoles').key;
      if (seen.has(roles)) continue;
      seen.add(roles);
      for (const { id } of this.#selectedBy(policy, 'routerRoles')) routers.add(id);
    }
    return routers;
  }

  /** Returns a test of whether a router's part contains the entity. It is valid until the graph changes. */
  holdersOf(entity: Entity): (router: string) => boolean {
    if (isJoined(entity) && this.#groups.naming(entity).count > fewGroups)
      return (id) => this.#joining(id, entity).some(Boolean);
    const isType = entity.kind === 'configType';
    const policies = isType ? [] : [...new Set(this.#policiesAbove(entity))];
    // A type may have a config for each router, so search for it from the router's side.
    const known = new Map<Entity, boolean>();
    const leadsToType = (from: Entity): boolean => {
      const leads = known.get(from) ?? (from === entity || this.#towardTypes(from).some(leadsToType));
      known.set(from, leads);
      return leads;
    };
    return (id) => {
      const router = this.get('router', id);
      if (router === undefined) return false;
      if (isType) return leadsToType(router);
      return this.links(router, entity) || policies.some((policy) => this.links(router, policy));
    };
  }

  /**
   * Returns a test of whether one policy already joins a service or an identity with all of these routers. Its cost does
   * not depend on their number. It is valid until the graph changes.
   */
  joinedWithAll(ids: readonly string[]): (entity: Entity) => boolean {
    const routers = this.#named('router', ids);
    const known = new Map<Entity, boolean>();
    const selectsAll = (policy: Entity): boolean => {
      const does = known.get(policy) ?? routers.every((router) => this.#selects(policy, router));
      known.set(policy, does);
      return does;
    };
    // Successive entities are usually selected by the same policy.
    let last: Entity | undefined;
    return (entity) => {
      if (!isJoined(entity) || routers.length < ids.length) return false;
      if (last === undefined || !this.#selects(last, entity))
        last = this.#joining(ids[0] ?? '', entity).find(selectsAll);
      return last !== undefined;
    };
  }

  /** Yields policies that select both, one for each group. It searches from the side that has fewer groups. */
  *#joining(id: string, entity: Entity): Generator<Entity> {
    const router = this.get('router', id);
    if (router === undefined) return;
    const [ofRouter, ofEntity] = [this.#groups.naming(router, entity.kind), this.#groups.naming(entity)];
    for (const policy of (ofRouter.count < ofEntity.count ? ofRouter : ofEntity).policies)
      if (this.#selects(policy, router) && this.#selects(policy, entity)) yield policy;
  }

  /** Yields the entities that this one links to, possibly more than once. */
  *childrenOf(entity: Entity): Generator<Entity> {
    const { kind } = entity;
    if (kind === 'router' || kind === 'service') yield* this.#named('config', configIdsOf(entity));
    if (kind === 'router') yield* this.#selecting(entity);
    if (kind === 'config') yield* this.#named('configType', [typeOfConfig(entity)]);
    if (kind === 'policy') for (const selected of this.joinedBy(entity)) yield* selected.entities();
  }

  /** Like {@link childrenOf}, without the selections that a policy in the graph already gives to the same routers. */
  *newChildrenOf(entity: Entity): Generator<Entity> {
    if (entity.kind !== 'policy') yield* this.childrenOf(entity);
    else for (const side of this.#groups.newSidesOf(entity)) yield* this.#selectedBy(entity, side);
  }

  /** Whether sizes alone show that the policy selects more than `count` entities that the router does not hold. */
  exceedsPart(policy: Entity, router: string, count: number): boolean {
    return this.#groups.newSidesOf(policy).some((side) => {
      const { all, ids, attributes } = this.#selectionOf(policy, side);
      const isExact = all || (ids.size === 0 && attributes.length === 1);
      const [self, excess] = [this.get('router', router), this.selected(policy, side).sizeMax - count];
      if (!isExact || self === undefined || excess <= 0) return false;
      const { policies } = this.#groups.naming(self, policySides[side]);
      return policies.reduce((held, each) => held + this.selected(each, side).sizeMax, 0) < excess;
    });
  }

  /** The children of a policy. */
  joinedBy(policy: Entity): readonly Selected[] {
    return [this.selected(policy, 'serviceRoles'), this.selected(policy, 'identityRoles')];
  }

  selected(policy: Entity, side: PolicySide): Selected {
    const kind = policySides[side];
    const { key, all, ids, attributes, semantic } = this.#selectionOf(policy, side);
    const sizes = attributes.map((each) => this.#under(`${kind}#${each}`).size).sort((a, b) => a - b);
    const named = (semantic === 'AllOf' ? sizes.slice(0, 1) : sizes).reduce((sum, size) => sum + size, ids.size);
    return { key, sizeMax: all ? this.#under(kind).size : named, entities: () => this.#selectedBy(policy, side) };
  }

  links(parent: Entity, child: Entity): boolean {
    if (parent.kind === 'policy') return this.#selects(parent, child);
    if (parent.kind === 'config') return typeOfConfig(parent) === child.id;
    if (child.kind === 'policy') return this.#selects(child, parent);
    return child.kind === 'config' && configIdsOf(parent).includes(child.id);
  }

  /** Like {@link childrenOf}, without the entities that cannot lead to a config type. */
  *#towardTypes(entity: Entity): Generator<Entity> {
    if (entity.kind !== 'policy') yield* this.childrenOf(entity);
    else if (this.#under(configuredServices).size > 0) yield* this.#selectedBy(entity, 'serviceRoles');
  }

  /** Yields one policy for each group. */
  *#policiesAbove(entity: Entity): Generator<Entity> {
    if (entity.kind === 'policy') yield entity;
    if (isJoined(entity)) yield* this.#groups.naming(entity).policies.filter((policy) => this.#selects(policy, entity));
    for (const config of this.#configsAt(entity))
      for (const service of this.#under(`service>${config.id}`).values()) yield* this.#policiesAbove(service);
  }

  /** A config itself, or the configs of a type. */
  #configsAt(entity: Entity): Iterable<Entity> {
    if (entity.kind === 'configType') return this.#under(`config>${entity.id}`).values();
    return entity.kind === 'config' ? [entity] : [];
  }

  *#selecting(entity: Entity): Generator<Entity> {
    for (const role of rolesOf(entity))
      for (const policy of this.#under(`${sideOfKind.get(entity.kind)}${role}`).values())
        if (this.#selects(policy, entity)) yield policy;
  }

  *#selectedBy(policy: Entity, side: PolicySide): Generator<Entity> {
    const kind = policySides[side];
    const { all, ids, attributes, semantic } = this.#selectionOf(policy, side);
    if (all) return yield* this.#under(kind).values();
    yield* this.#named(kind, [...ids]);
    const groups = attributes.map((each) => this.#under(`${kind}#${each}`)).sort((a, b) => a.size - b.size);
    if (semantic === 'AnyOf') for (const group of groups) yield* group.values();
    else yield* (groups[0] ?? none).values().filter(({ id }) => groups.every((group) => group.has(id)));
  }

  #selects(policy: Entity, entity: Entity): boolean {
    const side = sideOfKind.get(entity.kind);
    return side !== undefined && selects(this.#selectionOf(policy, side), entity);
  }

  #selectionOf(policy: Entity, side: PolicySide): KeyedSelection {
    const known = this.#selections.get(policy) ?? {};
    this.#selections.set(policy, known);
    known[side] ??= {
      ...selectionOf(policy, side),
      key: JSON.stringify([side, policy.spec['semantic'], policy.spec[side]]),
    };
    return known[side];
  }

  #named(kind: string, ids: readonly string[]): readonly Entity[] {
    return ids.flatMap((id) => this.get(kind, id) ?? []);
  }

  #under(term: string): ReadonlyMap<string, Entity> {
    return this.#index.get(term) ?? none;
  }
}

const configuredServices = 'service>';
/** Up to this number, it is faster to test every group than to look up those of each router. */
const fewGroups = 16;

const isJoined = ({ kind }: Entity): boolean => kind === 'service' || kind === 'identity';

/** Whether the entity can have children in any graph. */
export function hasLinks(entity: Entity): boolean {
  const { kind } = entity;
  return kind === 'service' ? configIdsOf(entity).length > 0 : ['router', 'policy', 'config'].includes(kind);
}

/** Whether two versions of an entity have the same links in any graph. */
export function haveSameLinks(one: Entity, other: Entity): boolean {
  const [these, those] = [termsOf(one), termsOf(other)];
  const areSame = these.length === those.length && these.every((term, place) => term === those[place]);
  return areSame && one.spec['semantic'] === other.spec['semantic'];
}

/** The terms under which an entity is indexed: its kind, `KIND#attribute`, `KIND>reference`, and each role by its side. */
function termsOf(entity: Entity): readonly string[] {
  const { kind, spec } = entity;
  if (kind === 'config') return [kind, `config>${typeOfConfig(entity)}`];
  if (kind === 'policy')
    return [kind, ...sides.flatMap((side) => [spec[side] ?? []].flat().map((role) => `${side}${role}`))];
  const configs = configIdsOf(entity).map((id) => `${kind}>${id}`);
  if (kind === 'service' && configs.length > 0) configs.push(configuredServices);
  return [kind, ...attributesOf(entity).map((each) => `${kind}#${each}`), ...configs];
}
