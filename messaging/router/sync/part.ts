/**
 * The part of the model that one router needs: its own entity, the policies that select it, the services and identities
 * that those policies select, and the configs of the router and of those services, with their types.
 *
 * Controllers select the part when they send the model. A router without directed delivery then applies the
 * same rules to the changes that all routers receive. That works because the router's own entity and its policies
 * determine what belongs to the part. Only one case needs a controller: if a change selects *more* entities, or refers
 * to another config, the router does not have those entities. It then fetches the part again instead of applying the
 * change.
 *
 * The functions are pure, and a `Part` is immutable.
 */
import { configIdsOf, typeOfConfig } from '../../kinds/config.js';
import type { Entity, ModelChange } from '../../schemas/model.js';
import { attributesOf, type PolicySide, type Selection, selectionOf, selects } from '../../selection.js';

/** The router and its policies, which decide what else belongs to the part. */
export interface Part {
  readonly router: string;
  /** The router's own entity. Null if it is not in the model, in which case no policy selects the router. */
  readonly self: Entity | null;
  /** Policies that select the router, by id. */
  readonly policies: ReadonlyMap<string, Entity>;
  /** The services of the part that refer to configs, by id. */
  readonly configured: ReadonlyMap<string, Entity>;
  /** The type of each config in the part, by the config's id. */
  readonly configs: ReadonlyMap<string, string>;
}

/** @param entities the entities of the part. Any others in the list are ignored. */
export function partOf(router: string, entities: readonly Entity[]): Part {
  const self = entities.find((entity) => entity.kind === 'router' && entity.id === router) ?? null;
  const policies = entities.filter((entity) => entity.kind === 'policy' && selectsRouter(entity, self));
  const byId = (some: readonly Entity[]) => new Map(some.map((entity) => [entity.id, entity]));
  const configured = entities.filter((entity) => entity.kind === 'service' && configIdsOf(entity).length > 0);
  const configs = new Map(
    entities.filter(({ kind }) => kind === 'config').map((config) => [config.id, typeOfConfig(config)]),
  );
  return withoutUnused({ router, self, policies: byId(policies), configured: byId(configured), configs });
}

/** Drops the services that no policy selects, and the configs that nothing refers to. */
function withoutUnused(part: Part): Part {
  if (part.configs.size === 0) return part;
  const { router, self, policies } = part;
  const configured = new Map([...part.configured].filter(([, service]) => joins(part, 'serviceRoles', service)));
  const used = new Set([...configured.values(), ...(self === null ? [] : [self])].flatMap(configIdsOf));
  return { router, self, policies, configured, configs: new Map([...part.configs].filter(([id]) => used.has(id))) };
}

export function contains(part: Part, entity: Entity): boolean {
  switch (entity.kind) {
    case 'router':
      return entity.id === part.router;
    case 'policy':
      return part.policies.has(entity.id);
    case 'service':
      return joins(part, 'serviceRoles', entity);
    case 'identity':
      return joins(part, 'identityRoles', entity);
    case 'config':
      return part.configs.has(entity.id);
    case 'configType':
      return [...part.configs.values()].includes(entity.id);
    default:
      return false;
  }
}

/**
 * The part after a change; null if the change brings entities into it that the router does not have. If the part only shrinks,
 * the caller removes the entities that it no longer contains.
 */
export function partAfter(part: Part, change: Pick<ModelChange, 'type' | 'entity'>): Part | null {
  const after = changed(part, change);
  return after === null || after === part ? after : withoutUnused(after);
}

function changed(part: Part, { type, entity }: Pick<ModelChange, 'type' | 'entity'>): Part | null {
  switch (entity.kind) {
    case 'router':
      return entity.id === part.router ? withSelf(part, type === 'deleted' ? null : entity) : part;
    case 'policy':
      return withPolicy(part, entity, type === 'deleted' || !selectsRouter(entity, part.self));
    case 'service':
      return withService(part, entity, type === 'deleted');
    case 'config':
      // After a restore, the same id may belong to a config of a type that the router does not hold.
      return (part.configs.get(entity.id) ?? typeOfConfig(entity)) === typeOfConfig(entity) ? part : null;
    default:
      return part;
  }
}

/** Like {@link partAfter}, for several changes in any order. */
export function partAfterAll(part: Part, changes: readonly Pick<ModelChange, 'type' | 'entity'>[]): Part | null {
  return changes.reduce<Part | null>((before, change) => (before === null ? null : partAfter(before, change)), part);
}

function lacksConfig(part: Part, holder: Entity): boolean {
  return configIdsOf(holder).some((id) => !part.configs.has(id));
}

function withService(part: Part, service: Entity, isDeleted: boolean): Part | null {
  const isConfigured = !isDeleted && configIdsOf(service).length > 0 && joins(part, 'serviceRoles', service);
  if (!isConfigured && !part.configured.has(service.id)) return part;
  if (isConfigured && lacksConfig(part, service)) return null;
  const configured = new Map(part.configured);
  if (isConfigured) configured.set(service.id, service);
  else configured.delete(service.id);
  return Object.assign({}, part, { configured });
}

function withSelf(part: Part, self: Entity | null): Part | null {
  if (self === null) return { ...part, self, policies: new Map() };
  if (lacksConfig(part, self)) return null;
  // If the router gains an attribute, fetch the part again, because a policy that it does not hold may select that
  // attribute.
  const had = part.self === null ? null : new Set(attributesOf(part.self));
  if (had === null || attributesOf(self).some((attribute) => !had.has(attribute))) return null;
  return { ...part, self, policies: new Map([...part.policies].filter(([, policy]) => selectsRouter(policy, self))) };
}

function withPolicy(part: Part, policy: Entity, isAway: boolean): Part | null {
  const before = part.policies.get(policy.id);
  if (isAway && before === undefined) return part;
  const policies = new Map(part.policies);
  if (isAway) policies.delete(policy.id);
  else if (mayJoinMore(before, policy)) return null;
  else policies.set(policy.id, policy);
  return { ...part, policies };
}

function mayJoinMore(before: Entity | undefined, after: Entity): boolean {
  return (['serviceRoles', 'identityRoles'] as const).some((side) => {
    const now = rolesOf(after, side);
    const were = before === undefined ? new Set<string>() : rolesOf(before, side);
    if (now.size === 0) return false;
    if (before === undefined || [...now].some((role) => !were.has(role))) return true;
    const { semantic } = selectionOf(after, side);
    // The same roles may select more entities if the semantic changes. With `AllOf`, removing an attribute may also
    // select more.
    return semantic !== selectionOf(before, side).semantic || (semantic === 'AllOf' && now.size !== were.size);
  });
}

function rolesOf(policy: Entity, side: PolicySide): ReadonlySet<string> {
  const { all, ids, attributes } = selectionOf(policy, side);
  return new Set([...(all ? ['#'] : []), ...[...ids].map((id) => `@${id}`), ...attributes.map((each) => `#${each}`)]);
}

function selectsRouter(policy: Entity, self: Entity | null): boolean {
  return self !== null && selects(cachedSelection(policy, 'routerRoles'), self);
}

function joins({ policies }: Part, side: PolicySide, entity: Entity): boolean {
  for (const policy of policies.values()) if (selects(cachedSelection(policy, side), entity)) return true;
  return false;
}

/** Caches selections, because each change is compared with the same few policies. */
const selections = new WeakMap<Entity, Map<PolicySide, Selection>>();

function cachedSelection(policy: Entity, side: PolicySide): Selection {
  const known = selections.get(policy) ?? new Map<PolicySide, Selection>();
  selections.set(policy, known);
  const selection = known.get(side) ?? selectionOf(policy, side);
  known.set(side, selection);
  return selection;
}
