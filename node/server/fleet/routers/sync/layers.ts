/**
 * Takes the contents of a router from the graph, as disjoint and immutable lists of entities. Pages and checksums are
 * made from these layers while the graph moves on. A part has three: the large selections of its policies, the rest of
 * the policies for many routers, and everything else. Routers share the first two, even if each has a policy of its own.
 */

import { type Cache, sizedCache } from '../../../../../messaging/util/caches.js';
import { isList, type ModelGraph } from '../../../../../messaging/wire/model/graph.js';
import { below, type Vertex } from '../../../../../messaging/wire/model/vertices.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { serviceLimits as limits } from '../limits.js';
import { runInSlices, type Work } from './slices.js';

export type Layer = readonly Entity[];

interface Found {
  readonly revision: number;
  readonly layer: Layer;
  readonly members: ReadonlySet<Entity>;
}

const wholes = new WeakMap<ModelGraph, { readonly revision: number; readonly layer: Layer }>();
const caches = new WeakMap<ModelGraph, Cache<string, Found>>();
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
  const self = graph.routers.get(router);
  if (self === undefined) return [];
  const large = new Set<Vertex>();
  const wide = new Set<Vertex>();
  const own = new Set<Vertex>();
  for (const { parents: roles, children: groups } of new Set(below(self, 2))) {
    const isWide = roles.values().reduce((sum, role) => sum + role.parents.size, 0) >= limits.sharedPolicyRoutersMin;
    for (const group of groups.keys()) {
      const isLarge = !isList(group) && group.children.size >= limits.sharedSelectionMin;
      (isLarge ? large : isWide ? wide : own).add(group);
    }
    yield roles.size + groups.size;
  }
  const found: Found[] = [];
  function* collect(groups: Iterable<Vertex>): Work<Found> {
    const members = new Set<Entity>();
    for (const { children } of groups)
      for (const { entity, kind } of children.keys()) {
        const isWanted = entity !== undefined && (withConfigs || (kind !== 'config' && kind !== 'configType'));
        if (isWanted && !found.some((each) => each.members.has(entity))) members.add(entity);
        yield 2;
      }
    return { revision: graph.revision, members, layer: [...members] };
  }
  const cache = caches.get(graph) ?? sizedCache<string, Found>(limits.layersCacheBytes, bytesOfLayer);
  caches.set(graph, cache);
  let key = String(withConfigs);
  let changedAt = 0;
  for (const groups of [[...large], [...wide]]) {
    key += `/${groups.map(({ serial }) => serial).sort((a, b) => a - b)}`;
    for (const group of groups) changedAt = Math.max(changedAt, group.changedAt);
    const known = cache.get(key);
    const shared = known !== undefined && known.revision >= changedAt ? known : yield* collect(groups);
    if (shared !== known) cache.set(key, shared);
    found.unshift(shared);
  }
  return [yield* collect(own), ...found].map(({ layer }) => layer);
}

const bytesOfLayer = ({ members }: Found, key: string): number => key.length + members.size * memberBytes;
