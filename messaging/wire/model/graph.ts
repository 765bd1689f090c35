/**
 * The model as a graph, in which a router's part is everything that can be reached from its entity:
 *
 *     router -> policy -> service -> config -> configType
 *     router -> config,   policy -> identity
 *
 * This is the only definition of a part. Controllers, routers and the console all derive their answers from it.
 *
 * Thousands of such paths may lead to one entity, so they are merged into counted edges between five levels:
 *
 *     router -> role -> audience -> group -> entity
 *
 * A role is `@id`, `#all`, one attribute, or a combination of attributes (`AllOf`). An audience stands for all policies
 * with the same router roles. A group is a role of services or identities, or the list of an audience: its policies and
 * the entities that they name by id. A group also has edges to the configs and types of its members.
 *
 * A missing entity that others refer to has a vertex too, so entities can be added in any order.
 */

import { isDeepStrictEqual } from 'node:util';
import { configIdsOf, typeOfConfig } from '../kinds/config.js';
import { attributesOf, type PolicySide, policySides, selectionOf } from '../kinds/selection.js';
import type { Entity } from '../schemas/model.js';
import { byCodeUnit } from './entity-hash.js';
import { parentsOf, type Step, type Vertex, Vertices } from './vertices.js';

interface Reference {
  readonly field: string;
  readonly kind: string;
  readonly idsOf: (entity: Entity) => readonly string[];
}

/** The edges of a part that name an entity by id, by the kind at which they begin. `policySides` has all other edges. */
const references = new Map<string, Reference>([
  ['router', { field: 'configs', kind: 'config', idsOf: configIdsOf }],
  ['service', { field: 'configs', kind: 'config', idsOf: configIdsOf }],
  ['config', { field: 'type', kind: 'configType', idsOf: (config) => [typeOfConfig(config)] }],
]);
/** The sides of a policy whose entities it gives to its routers. */
export const joinedSides = ['serviceRoles', 'identityRoles'] as const satisfies readonly PolicySide[];
const referenceFields = new Set(references.values().map(({ field }) => field));
const linkFields = ['roleAttributes', 'semantic', ...referenceFields, ...Object.keys(policySides)];
/** The kinds of the vertices that are not entities begin with `#`. */
const roleKinds = new Map<string, string>(Object.values(policySides).map((kind) => [kind, `#${kind}`]));
export const isEntity = ({ kind }: Vertex): boolean => !kind.startsWith('#');
export const isList = ({ kind }: Vertex): boolean => kind === '#list';
export const isRouterRole = ({ kind }: Vertex): boolean => kind === '#router';

export class ModelGraph {
  readonly #vertices = new Vertices();
  readonly #routers = new Map<string, Vertex>();
  /** How many combinations begin with these attributes. An entity finds its own without trying the others. */
  readonly #prefixes = new Map<string, number>();

  constructor(entities: Iterable<Entity> = []) {
    for (const entity of entities) this.replace(undefined, entity);
  }

  /** Increases with every change. */
  get revision(): number {
    return this.#vertices.revision;
  }

  get routers(): ReadonlyMap<string, Vertex> {
    return this.#routers;
  }

  *entities(): Generator<Entity> {
    for (const ofKind of this.#vertices.byKind.values())
      for (const { entity } of ofKind.values()) if (entity) yield entity;
  }

  get(kind: string, id: string): Entity | undefined {
    return this.#vertices.find(kind, id)?.entity;
  }

  /** Replaces `before` with `after`. Either is undefined if the entity does not exist at that time. */
  replace(before: Entity | undefined, after: Entity | undefined): void {
    const changed = after ?? before;
    if (changed === undefined) return;
    const vertex = this.#vertices.at(changed.kind, changed.id);
    const old = vertex.entity;
    this.#vertices.revision += 1;
    this.#vertices.setEntity(vertex, after);
    if (old && after && haveSameLinks(old, after)) return;
    for (const group of vertex.parents) {
      for (const each of this.referencesOf(after)) this.#hold(group, each, 1);
      for (const each of this.referencesOf(old)) this.#hold(group, each, -1);
    }
    if (after) this.#attach(vertex, after, 1);
    if (old) this.#attach(vertex, old, -1);
    this.#vertices.sweep((each) => this.#release(each));
    if (after?.kind === 'router') this.#routers.set(vertex.id, vertex);
    else if (vertex.kind === 'router') this.#routers.delete(vertex.id);
  }

  /** The ids of the routers whose part contains the entity, or would contain it if it were in the graph. */
  audienceOf(entity: Entity): ReadonlySet<string> {
    const { kind, id } = entity;
    if (kind === 'router') return new Set([id]);
    const held = [...(this.#vertices.find(kind, id)?.parents ?? [])];
    const own = this.#roleNamesOf(entity).flatMap((name) => this.#vertices.find(`#${kind}`, name) ?? []);
    const groups = roleKinds.has(kind) ? [...own, ...held.filter(isList)] : held;
    const roles = kind === 'policy' ? this.#selectedBy(entity, 'routerRoles') : parentsOf(parentsOf(groups));
    const routers = new Set<string>();
    for (const { parents } of roles) for (const router of parents) routers.add(router.id);
    return routers;
  }

  /** Whether the router has a path to the entity or the group. */
  holds(router: string, vertex: Vertex): boolean {
    const from = this.#routers.get(router);
    return from !== undefined && this.#vertices.reaches(from, vertex, isEntity(vertex) ? 4 : 3);
  }

  /** The entities, groups and router roles that this version of an entity brings into a part. */
  linksOf(entity: Entity | undefined): readonly Vertex[] {
    if (entity?.kind === 'policy') return joinedSides.flatMap((side) => this.#selectedBy(entity, side));
    return [...this.referencesOf(entity), ...(entity?.kind === 'router' ? this.#rolesOf(entity) : [])];
  }

  /** The configs of a router or a service, or the type of a config. */
  referencesOf(entity: Entity | undefined): readonly Vertex[] {
    const reference = entity && references.get(entity.kind);
    return reference ? reference.idsOf(entity).map((id) => this.#vertices.at(reference.kind, id)) : [];
  }

  #attach(vertex: Vertex, entity: Entity, step: Step): void {
    for (const role of this.#rolesOf(entity)) this.#join(role, vertex, step);
    if (entity.kind === 'router') this.#grant([this.#vertices.at('#router', `@${entity.id}`)], [vertex], step);
    if (entity.kind === 'policy')
      this.#grant(this.#selectedBy(entity, 'routerRoles'), [vertex, ...this.linksOf(entity)], step);
  }

  /** Gives entities and groups to the routers with any of these roles. */
  #grant(roles: readonly Vertex[], given: readonly Vertex[], step: Step): void {
    const key = String(roles.map(({ serial }) => serial).sort());
    const audience = this.#vertices.at('#audience', key);
    const list = this.#vertices.at('#list', key);
    for (const role of roles) this.#vertices.count(role, audience, step);
    for (const each of [list, ...given]) this.#hold(isEntity(each) ? list : audience, each, step);
  }

  #join(role: Vertex, member: Vertex, step: Step): void {
    if (isRouterRole(role)) this.#vertices.count(member, role, step);
    else this.#hold(role, member, step);
  }

  #hold(parent: Vertex, child: Vertex, step: Step): void {
    if (this.#vertices.count(parent, child, step))
      for (const each of this.referencesOf(child.entity)) this.#hold(parent, each, step);
  }

  #rolesOf(entity: Entity): readonly Vertex[] {
    return this.#roleNamesOf(entity).map((name) => this.#vertices.at(roleKinds.get(entity.kind) ?? '', name));
  }

  #roleNamesOf(entity: Entity): readonly string[] {
    const kind = roleKinds.get(entity.kind);
    if (kind === undefined) return [];
    const names = namesOf(attributesOf(entity));
    const begun: string[] = [];
    for (const name of this.#prefixes.size > 0 ? names : [])
      begun.push(...[name, ...begun.map((each) => `${each} ${name}`)].filter((each) => this.#prefixes.has(each)));
    const combinations = begun.filter((each) => each.includes(' ') && this.#vertices.find(kind, each));
    return ['#all', ...names, ...combinations, ...(entity.kind === 'router' ? [`@${entity.id}`] : [])];
  }

  /** The roles on one side of a policy. A service or an identity that is named by id stands for itself. */
  #selectedBy(policy: Entity, side: PolicySide): readonly Vertex[] {
    const vertices = this.#vertices;
    const kind = policySides[side];
    const { all, ids, attributes, semantic } = selectionOf(policy, side);
    if (all) return [vertices.at(`#${kind}`, '#all')];
    const named = [...ids].map((id) => (kind === 'router' ? vertices.at('#router', `@${id}`) : vertices.at(kind, id)));
    const roles = namesOf(attributes).map((name) => vertices.at(`#${kind}`, name));
    return named.concat(semantic === 'AllOf' && roles.length > 1 ? this.#combine(`#${kind}`, roles) : roles);
  }

  #combine(kind: string, roles: readonly Vertex[]): Vertex {
    const name = roles.map(({ id }) => id).join(' ');
    const known = this.#vertices.find(kind, name);
    if (known !== undefined) return known;
    const combination = this.#vertices.at(kind, name);
    const [fewest, ...others] = roles.map(membersOf).sort((one, other) => one.size - other.size);
    this.#fill(combination, fewest?.keys().filter((each) => others.every((other) => other.has(each))) ?? [], 1);
    return combination;
  }

  /** Empties a combination that no policy uses. */
  #release(role: Vertex): void {
    const audiences = isRouterRole(role) ? role.children : role.parents;
    if (!isEntity(role) && role.id.includes(' ') && audiences.size === 0) this.#fill(role, membersOf(role).keys(), -1);
  }

  #fill(combination: Vertex, members: Iterable<Vertex>, step: Step): void {
    for (const each of members) if (roleKinds.has(each.kind)) this.#join(combination, each, step);
    for (const names = combination.id.split(' '); names.length > 0; names.pop()) {
      const count = (this.#prefixes.get(names.join(' ')) ?? 0) + step;
      if (count === 0) this.#prefixes.delete(names.join(' '));
      else this.#prefixes.set(names.join(' '), count);
    }
  }
}

const membersOf = (role: Vertex): Pick<Set<Vertex>, 'size' | 'has' | 'keys'> =>
  isRouterRole(role) ? role.parents : role.children;
const namesOf = (attributes: readonly string[]): string[] =>
  [...new Set(attributes)].sort(byCodeUnit).map((each) => `#${each}`);

/** Whether the entity can have children in any graph. */
export function hasLinks(entity: Entity): boolean {
  const { kind } = entity;
  return kind === 'router' || kind === 'policy' || (references.get(kind)?.idsOf(entity).length ?? 0) > 0;
}

/** Whether two versions of an entity have the same links in any graph. */
export function haveSameLinks(one: Entity, other: Entity): boolean {
  return linkFields.every((field) => isDeepStrictEqual(one.spec[field], other.spec[field]));
}

/** Whether the entity refers by id to one that the graph does not have. */
export function refersBeyond(graph: Pick<ModelGraph, 'get'>, entity: Entity): boolean {
  const reference = references.get(entity.kind);
  return reference?.idsOf(entity).some((id) => graph.get(reference.kind, id) === undefined) ?? false;
}
