/**
 * Takes the contents of a router from the graph, as disjoint and immutable lists of entities. Pages and checksums are
 * made from these layers while the graph moves on. A part has three: the large selections of its policies, the rest of
 * the policies for many routers, and everything else. Routers share the first two, even if each has a policy of its own.
 */
import { hasLinks, type ModelGraph, type Selected } from '../../../messaging/model/graph.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { SizedCache } from '../../../messaging/util/sized-cache.js';
import { serviceLimits as limits } from './limits.js';
import { runInSlices, type Work } from './slices.js';

export type Layer = readonly Entity[];

interface Found {
  readonly layer: Layer;
  readonly members: ReadonlySet<Entity>;
}

const wholes = new WeakMap<ModelGraph, { readonly revision: number; readonly layer: Layer }>();
const caches = new WeakMap<ModelGraph, { readonly revision: number; readonly cache: SizedCache<string, Found> }>();
const memberBytes = 40;

/**
 * The graph must not change until the promise resolves.
 * @param own the router's id; undefined for the whole model
 */
export function layersOf(graph: ModelGraph, own: string | undefined, withConfigs = true): Promise<readonly Layer[]> {
  return runInSlices(own === undefined ? wholeOf(graph) : partOf(graph, own, withConfigs));
}

function* wholeOf(graph: ModelGraph): Work<readonly Layer[]> {
  const known = wholes.get(graph);
  if (known?.revision === graph.revision) return [known.layer];
  const layer: Entity[] = [];
  for (const entity of graph.entities()) {
    layer.push(entity);
    yield 1;
  }
  wholes.set(graph, { revision: graph.revision, layer });
  return [layer];
}

function* partOf(graph: ModelGraph, router: string, withConfigs: boolean): Work<readonly Layer[]> {
  const self = graph.get('router', router);
  if (self === undefined) return [];
  const policies = [...graph.childrenOf(self)].filter(({ kind }) => kind === 'policy');
  const wide = policies.filter((each) => graph.selected(each, 'routerRoles').sizeMax >= limits.sharedPolicyRoutersMin);
  const large = new Map<string, Selected>();
  for (const policy of policies) {
    for (const each of graph.joinedBy(policy)) if (each.sizeMax >= limits.sharedSelectionMin) large.set(each.key, each);
    yield 5;
  }
  const found: Found[] = [];
  function* collect(entities: Iterable<Entity>, members: Set<Entity>): Work<Set<Entity>> {
    for (const entity of entities) {
      yield 2;
      if (members.has(entity) || found.some((each) => each.members.has(entity))) continue;
      if (entity.kind === 'config' && !withConfigs) continue;
      members.add(entity);
      if (entity.kind === 'policy') {
        for (const each of graph.joinedBy(entity)) if (!large.has(each.key)) yield* collect(each.entities(), members);
      } else if (hasLinks(entity)) yield* collect(graph.childrenOf(entity), members);
    }
    return members;
  }
  function* shared(key: string, roots: Iterable<Entity>): Work<Found> {
    const known = cacheOf(graph).get(key);
    if (known !== undefined) return known;
    const members = yield* collect(roots, new Set());
    return cacheOf(graph).set(key, { members, layer: [...members] }, key.length + members.size * memberBytes);
  }
  const key = `${withConfigs} ${[...large.keys()].sort()}`;
  const selected = large.values().flatMap((each) => each.entities());
  found.unshift(yield* shared(key, selected));
  found.unshift(yield* shared(`${key}/${wide.map(({ id }) => id).join(' ')}`, wide));
  return [[...(yield* collect([self], new Set()))], ...found.map(({ layer }) => layer)];
}

function cacheOf(graph: ModelGraph): SizedCache<string, Found> {
  const known = caches.get(graph);
  if (known?.revision === graph.policyRevision) return known.cache;
  const cache = new SizedCache<string, Found>(limits.layersCacheBytes);
  caches.set(graph, { revision: graph.policyRevision, cache });
  return cache;
}

/** Computes a value once for each layer. */
export function perLayer<Value>(make: (layer: Layer) => Value): (layer: Layer) => Value {
  const known = new WeakMap<Layer, Value>();
  return (layer) => {
    const value = known.get(layer) ?? make(layer);
    known.set(layer, value);
    return value;
  };
}
