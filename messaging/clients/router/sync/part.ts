/**
 * Lets a router without directed delivery pick its part (see `ModelGraph`) from the changes that all routers receive.
 * If a change selects *more* entities, or refers to another config, the router does not have those entities. It then
 * fetches the part again instead of applying the change.
 *
 * The functions are pure, and a `Part` is immutable.
 */

import { attributesOf, type PolicySide, selectionOf } from '../../../wire/kinds/selection.js';
import { hasLinks, haveSameLinks, joinedSides, ModelGraph, refersBeyond } from '../../../wire/model/graph.js';
import type { Entity, ModelChange } from '../../../wire/schemas/model.js';

export interface Part {
  readonly router: string;
  /** The entities of the part that link to others, and so decide what else belongs to it. */
  readonly graph: Pick<ModelGraph, 'get' | 'entities' | 'audienceOf'>;
}

/** @param entities the entities of the part. Any others in the list are ignored. */
export function partOf(router: string, entities: readonly Entity[]): Part {
  const linking = entities.filter((each) => (each.kind === 'router' ? each.id === router : hasLinks(each)));
  const part = { router, graph: new ModelGraph(linking) };
  for (const entity of linking) if (!contains(part, entity)) part.graph.replace(entity, undefined);
  return part;
}

/** Whether the part contains the entity, or would contain it if it existed. */
export function contains({ router, graph }: Part, entity: Entity): boolean {
  return graph.audienceOf(entity).has(router);
}

/**
 * The part after a change; null if the change brings entities into it that the router does not have. If the part only shrinks,
 * the caller removes the entities that it no longer contains.
 */
export function partAfter(part: Part, { type, entity }: Pick<ModelChange, 'type' | 'entity'>): Part | null {
  const before = part.graph.get(entity.kind, entity.id);
  const after = type !== 'deleted' && hasLinks(entity) && contains(part, entity) ? entity : undefined;
  if (before && after ? haveSameLinks(before, after) : before === after) return part;
  if (after !== undefined && mayGrow(part, before, after)) return null;
  const others = [...part.graph.entities()].filter((each) => each !== before);
  return partOf(part.router, others.concat(after ?? []));
}

/** Like {@link partAfter}, for several changes in any order. */
export function partAfterAll(part: Part, changes: readonly Pick<ModelChange, 'type' | 'entity'>[]): Part | null {
  return changes.reduce<Part | null>((before, change) => (before === null ? null : partAfter(before, change)), part);
}

function mayGrow({ graph }: Part, before: Entity | undefined, after: Entity): boolean {
  if (after.kind === 'policy') return mayJoinMore(before, after);
  // The graph has no config types, so this holds for every config: after a restore, its id may have another type.
  if (refersBeyond(graph, after)) return true;
  if (after.kind !== 'router') return false;
  // A policy that the router does not hold may select a new attribute.
  return before === undefined || attributesOf(after).some((each) => !attributesOf(before).includes(each));
}

function mayJoinMore(before: Entity | undefined, after: Entity): boolean {
  return joinedSides.some((side) => {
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
