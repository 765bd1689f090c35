/** Applies a change to the graph, and works out its effect on the part of each router that it concerns. */

import { entityKey } from '../../../../../messaging/wire/model/entity-key.js';
import { haveSameLinks, isEntity, isRouterRole, type ModelGraph } from '../../../../../messaging/wire/model/graph.js';
import { below, fewEdges, type Vertex } from '../../../../../messaging/wire/model/vertices.js';
import type { PartDelta } from '../../../../../messaging/wire/schemas/directed.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import type { EntityDifference } from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import type { Work } from '../sync/slices.js';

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
interface Lack {
  readonly routers: readonly string[];
  readonly entities: readonly Entity[] | null;
}

/** An entity refers only to those of earlier kinds. */
const kindOrder = ['configType', 'config', 'service', 'identity', 'policy'];
/** For pairs of groups, whether the second includes the first, and the revision at which that was so. */
const inclusions = new WeakMap<Vertex, WeakMap<Vertex, { readonly at: number; readonly isIncluded: boolean }>>();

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
  const planned: { move: Move; gains: readonly Lack[] }[] = [];
  for (const move of movesOf(graph, before, after))
    planned.push({ move, gains: yield* lacksOf(graph, move.routers, behindLinks(graph, move.to, move.from)) });
  graph.replace(before, after);
  const effects: Effect[] = [];
  for (const { move, gains } of planned) {
    const lost = behindLinks(graph, move.from, move.to);
    for (const entering of gains)
      for (const { routers, entities } of yield* lacksOf(graph, entering.routers, lost))
        effects.push({ routers, delta: entering.entities && entities && deltaOf(move, entering.entities, entities) });
  }
  return effects;
}

function movesOf(graph: ModelGraph, from: Entity | undefined, to: Entity | undefined): readonly Move[] {
  const were = new Set(from && graph.audienceOf(from));
  const are = new Set(to && graph.audienceOf(to));
  return [
    { routers: [...were].filter((id) => are.has(id)), from, to },
    { routers: [...were].filter((id) => !are.has(id)), from },
    { routers: [...are].filter((id) => !were.has(id)), to },
  ].filter(({ routers }) => routers.length > 0);
}

/** The entities and groups behind the links that `version` has and `other` lacks. */
function behindLinks(graph: ModelGraph, version?: Entity, other?: Entity): readonly Vertex[] {
  const found = new Set(graph.linksOf(version));
  for (const kept of graph.linksOf(version && other)) found.delete(kept);
  for (const vertex of found)
    for (const each of isRouterRole(vertex) ? below(vertex, 2) : graph.referencesOf(vertex.entity)) found.add(each);
  return [...found].filter((each) => !isRouterRole(each));
}

/** Splits the routers by what they lack of the entities and groups. A group that a router holds is not searched. */
function* lacksOf(graph: ModelGraph, all: readonly string[], vertices: readonly Vertex[]): Work<readonly Lack[]> {
  const lacks: Lack[] = [];
  const groups = vertices.filter(({ children }) => children.size > 0);
  for (const some of yield* split(all, groups, (router, group) => holdsAll(graph, router, group))) {
    const candidates = yield* candidatesOf(graph, some.routers, [...vertices.filter(isEntity), ...some.lacking]);
    if (candidates === null) lacks.push({ routers: some.routers, entities: null });
    else
      for (const { routers, lacking } of yield* split(some.routers, candidates, (id, each) => graph.holds(id, each)))
        lacks.push({ routers, entities: lacking.flatMap(({ entity }) => entity ?? []) });
  }
  return lacks;
}

/** Whether the router holds the group, or another one that includes it. */
function holdsAll(graph: ModelGraph, router: string, group: Vertex): boolean {
  const [member] = group.children.keys();
  const others = member?.parents.values().take(fewEdges) ?? [];
  return [group, ...others].some((other) => graph.holds(router, other) && includes(other, group));
}

function includes(outer: Vertex, inner: Vertex): boolean {
  if (outer === inner || (outer.id === '#all' && outer.kind === inner.kind)) return true;
  const known = inclusions.get(inner)?.get(outer);
  const at = Math.max(outer.changedAt, inner.changedAt);
  if (known?.at === at) return known.isIncluded;
  const isIncluded = inner.children.keys().every((each) => outer.children.has(each));
  inclusions.set(inner, (inclusions.get(inner) ?? new WeakMap()).set(outer, { at, isIncluded }));
  return isIncluded;
}

/** The entities that some of the routers may lack, in {@link kindOrder}. Null if there are too many. */
function* candidatesOf(
  graph: ModelGraph,
  routers: readonly string[],
  vertices: readonly Vertex[],
): Work<Vertex[] | null> {
  const countMax = Math.min(limits.deltaEntitiesMax, limits.deltaChecksMax / routers.length);
  const [found, common] = [new Set<Vertex>(), new Map<Vertex, boolean>()];
  const first = graph.routers.get(routers[0] ?? '');
  if (vertices.some(({ children }) => holdsFewer(first, children.size - countMax))) return null;
  function* isCommon(vertex: Vertex): Work<boolean> {
    if (routers.length === 1) return routers.every((router) => graph.holds(router, vertex));
    for (const group of vertex.parents.values().take(fewEdges)) {
      if (!common.has(group)) {
        const place = routers.findIndex((router) => !graph.holds(router, group));
        common.set(group, place < 0);
        yield place < 0 ? routers.length : place;
      }
      if (common.get(group)) return true;
    }
    return false;
  }
  for (const vertex of vertices)
    for (const each of isEntity(vertex) ? [vertex] : vertex.children.keys()) {
      if (!(yield* isCommon(each)) && found.add(each).size > countMax) return null;
      yield 1;
    }
  return [...found].sort((one, other) => kindOrder.indexOf(one.kind) - kindOrder.indexOf(other.kind));
}

/** Whether the sizes of its groups show that the router holds fewer than `count` entities. */
function holdsFewer(router: Vertex | undefined, count: number): boolean {
  let rest = count;
  for (const { children } of router && rest > 0 ? below(router, 3) : []) {
    rest -= children.size;
    if (rest <= 0) break;
  }
  return rest > 0;
}

/** Splits the routers by the vertices that they do not hold. */
function* split(
  routers: readonly string[],
  vertices: readonly Vertex[],
  holds: (router: string, vertex: Vertex) => boolean,
): Work<Iterable<{ readonly routers: readonly string[]; readonly lacking: readonly Vertex[] }>> {
  if (vertices.length === 0) return [{ routers, lacking: [] }];
  const found = new Map<string, { routers: string[]; lacking: readonly Vertex[] }>();
  for (const router of routers) {
    const held = vertices.map((each) => holds(router, each));
    const key = held.map(Number).join('');
    const alike = found.get(key) ?? { routers: [], lacking: vertices.filter((_, place) => !held[place]) };
    found.set(key, alike);
    alike.routers.push(router);
    yield vertices.length;
  }
  return found.values();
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
