/** Applies a change to the graph, and works out its effect on the part of each router that it concerns. */

import { entityKey } from '../../../../messaging/model/entity-key.js';
import { haveSameLinks, type ModelGraph } from '../../../../messaging/model/graph.js';
import type { PartDelta } from '../../../../messaging/schemas/directed.js';
import type { Entity } from '../../../../messaging/schemas/model.js';
import type { EntityDifference } from '../../../../messaging/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import type { Work } from '../slices.js';

/** The effect of a change on some routers. No router is in two effects of one change. */
export interface Effect {
  readonly routers: readonly string[];
  /** Null if so much has changed that the routers fetch their parts instead. */
  readonly delta: Delta | null;
}

export interface Delta extends PartDelta {
  /** The entities of `put` that were not in the part before. */
  readonly entered: readonly Entity[];
}

/** Routers that held the version `from` of the changed entity, and will hold `to`. Undefined stands for none. */
interface Move {
  readonly routers: readonly string[];
  readonly from?: Entity | undefined;
  readonly to?: Entity | undefined;
}

/** Routers for which the same entities enter or leave the part. `entities` is null if there are too many. */
interface Group {
  readonly routers: string[];
  readonly entities: readonly Entity[] | null;
}

export function* applyChange(graph: ModelGraph, { type, entity }: EntityDifference): Work<readonly Effect[]> {
  const before = graph.get(entity.kind, entity.id);
  const after = type === 'deleted' ? undefined : entity;
  if (before !== undefined && after !== undefined && haveSameLinks(before, after)) {
    graph.replace(before, after);
    const routers = [...graph.audienceOf(after)];
    return routers.length === 0 ? [] : [{ routers, delta: { put: [after], removed: [], entered: [] } }];
  }
  // An entity behind a new link enters a part unless the router held it before the change. One behind a lost link
  // leaves unless the router still holds it afterwards.
  const planned: { move: Move; groups: readonly Group[] }[] = [];
  for (const move of movesOf(graph, before, after)) {
    const gained = yield* behindLinks(graph, move.routers, move.to, move.from);
    planned.push({ move, groups: yield* groupByLacking(graph, move.routers, gained) });
  }
  graph.replace(before, after);
  const effects: Effect[] = [];
  for (const { move, groups } of planned) {
    const lost = yield* behindLinks(graph, move.routers, move.from, move.to);
    for (const entering of groups)
      for (const { routers, entities } of yield* groupByLacking(graph, entering.routers, lost))
        effects.push({ routers, delta: entering.entities && entities && deltaOf(move, entering.entities, entities) });
  }
  return effects;
}

function movesOf(graph: ModelGraph, from: Entity | undefined, to: Entity | undefined): readonly Move[] {
  const [were, are] = [new Set(from && graph.audienceOf(from)), new Set(to && graph.audienceOf(to))];
  return [
    { routers: [...were].filter((id) => are.has(id)), from, to },
    { routers: [...were].filter((id) => !are.has(id)), from },
    { routers: [...are].filter((id) => !were.has(id)), to },
  ].filter(({ routers }) => routers.length > 0);
}

/**
 * The entities behind the links that `version` has and `other` lacks, each after those that it links to. Omits those
 * that a policy in the graph gives to all of the routers. Null if there are too many.
 */
function* behindLinks(
  graph: ModelGraph,
  routers: readonly string[],
  version?: Entity,
  other?: Entity,
): Work<readonly Entity[] | null> {
  if (version === undefined) return [];
  if (version.kind === 'policy' && graph.exceedsPart(version, routers[0] ?? '', limits.deltaEntitiesMax)) return null;
  const found = new Set<Entity>();
  const isHeld = graph.joinedWithAll(routers);
  function* collect(entities: Iterable<Entity>, linkedBy?: Entity): Work<boolean> {
    for (const entity of entities) {
      yield 1;
      if (found.has(entity) || (linkedBy !== undefined && graph.links(linkedBy, entity)) || isHeld(entity)) continue;
      if (!(yield* collect(graph.childrenOf(entity))) || found.add(entity).size > limits.deltaEntitiesMax) return false;
    }
    return true;
  }
  return (yield* collect(graph.newChildrenOf(version), other)) ? [...found] : null;
}

/** Groups the routers by those of the entities that their parts do not contain. */
function* groupByLacking(
  graph: ModelGraph,
  routers: readonly string[],
  entities: readonly Entity[] | null,
): Work<readonly Group[]> {
  if (entities?.length === 0) return [{ routers: [...routers], entities }];
  if (entities === null || entities.length * routers.length > limits.deltaChecksMax)
    return [{ routers: [...routers], entities: null }];
  const tests: ((router: string) => boolean)[] = [];
  for (const entity of entities) {
    tests.push(graph.holdersOf(entity));
    yield 10;
  }
  const groups = new Map<string, Group>();
  for (const router of routers) {
    const held = tests.map((holds) => holds(router));
    const key = held.map(Number).join('');
    const group = groups.get(key) ?? { routers: [], entities: entities.filter((_, place) => !held[place]) };
    groups.set(key, group);
    group.routers.push(router);
    yield entities.length;
  }
  return [...groups.values()];
}

/** Orders the entities so that a program never sees a reference to an entity that it does not have. */
function deltaOf({ from, to }: Move, entering: readonly Entity[], leaving: readonly Entity[]): Delta {
  const put = to === undefined ? [] : [...entering, to];
  const removed = to === undefined && from !== undefined ? [...leaving, from] : leaving;
  return {
    put,
    removed: removed.toReversed().map(({ kind, id }) => ({ kind, id })),
    entered: from === undefined ? put : entering,
  };
}

/**
 * The net effect of the deltas of the `changed` entities. An entity that entered the part and left it again does not
 * appear, nor does an unchanged one that left and came back.
 */
export function mergeDeltas(deltas: readonly Delta[], changed: ReadonlySet<Entity>): PartDelta {
  const outcomes = new Map<
    string,
    { readonly wasHeld: boolean; readonly now: Entity | PartDelta['removed'][number] }
  >();
  const record = (now: PartDelta['removed'][number], wasHeld: boolean): void => {
    const key = entityKey(now);
    outcomes.set(key, { wasHeld: outcomes.get(key)?.wasHeld ?? wasHeld, now });
  };
  for (const { put, removed, entered } of deltas) {
    for (const entity of entered) record(entity, false);
    for (const entity of [...put, ...removed]) record(entity, true);
  }
  const merged: PartDelta = { put: [], removed: [] };
  for (const { wasHeld, now } of outcomes.values()) {
    if ('spec' in now && (!wasHeld || changed.has(now))) merged.put.push(now);
    if (!('spec' in now) && wasHeld) merged.removed.push(now);
  }
  return merged;
}
