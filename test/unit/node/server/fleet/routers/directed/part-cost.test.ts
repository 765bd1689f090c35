/** The work for a change follows what enters or leaves the parts, whichever edges of the model are shared. */
import test from 'ava';
import type { Entity } from '../../../../../../../messaging/index.js';
import { ModelGraph } from '../../../../../../../messaging/wire/model/graph.js';
import { applyChange } from '../../../../../../../node/server/fleet/routers/directed/effects.js';
import { layersOf } from '../../../../../../../node/server/fleet/routers/sync/layers.js';

let visits = 0;

// Edges are kept in maps and sets. Counting every lookup and every step there includes work that the code does not report.
for (const [owner, method] of [
  [Map.prototype, 'get'],
  [Map.prototype, 'has'],
  [Set.prototype, 'has'],
  [Object.getPrototypeOf(new Map().keys()), 'next'],
  [Object.getPrototypeOf(new Set().keys()), 'next'],
]) {
  const original = owner[method];
  owner[method] = function (this: unknown, key: unknown): unknown {
    visits += 1;
    return original.call(this, key);
  };
}

/** Each site has one entity of each kind. A trait makes one edge of every site lead to something that all share. */
const traits = {
  'one type': { type: 'x0' },
  'one config of services': { serviceConfig: 'x0' },
  'one config of routers': { routerConfig: 'x0' },
  'one service': { serviceRoles: '@x0' },
  'all services': { serviceRoles: '#common' },
  'one identity': { identityRoles: '@x0' },
  'all identities': { identityRoles: '#all' },
  'one router': { routerRoles: '@x0' },
  'a hub': { routerRoles: '@x0 @SITE' },
  'all routers': { routerRoles: '#common' },
  'overlapping roles': { serviceRoles: '#common @SITE', identityRoles: '#common #SITE' },
  'two attributes': { semantic: 'AllOf', identityRoles: '#common #SITE', routerRoles: '#common #SITE' },
  'a policy for everything': { base: '#other' },
};
type Shape = Readonly<Record<string, string>>;

function entityOf(kind: string, id: string, spec: Entity['spec']): Entity {
  return { kind, id, name: id, version: 1, createdAt: 1, updatedAt: 1, tags: {}, spec };
}

function siteOf(shape: Shape, id: string): readonly Entity[] {
  const { type = id, serviceConfig = id, routerConfig = `own-${id}`, semantic = 'AnyOf', base } = shape;
  const roleAttributes = ['common', 'other', id];
  const policy = (name: string, roles: (side: string) => string) => {
    const sides = ['routerRoles', 'serviceRoles', 'identityRoles'].map((side) => [side, roles(side).split(' ')]);
    return entityOf('policy', name, { semantic, ...Object.fromEntries(sides) });
  };
  return [
    entityOf('configType', id, {}),
    entityOf('config', id, { type }),
    entityOf('config', `own-${id}`, { type }),
    entityOf('identity', id, { roleAttributes }),
    entityOf('service', id, { roleAttributes, configs: [serviceConfig] }),
    entityOf('router', id, { roleAttributes, configs: [routerConfig] }),
    policy(id, (side) => (shape[side] ?? '@SITE').replace('SITE', id)),
    ...(base !== undefined && id === 'x0' ? [policy('base', () => base)] : []),
  ];
}

/** Returns the number of entities that the routers get or lose. */
function apply(graph: ModelGraph, type: 'created' | 'updated' | 'deleted', entity: Entity): number {
  const work = applyChange(graph, { type, entity });
  for (;;) {
    const { done, value } = work.next();
    if (!done) continue;
    const sizes = value.map(
      ({ routers, delta }) => routers.length * (delta ? delta.put.length + delta.removed.length : 0),
    );
    return sizes.reduce((sum, size) => sum + size, 0);
  }
}

/** For each action, the visits for each entity that it moves. */
async function costsOf(shape: Shape, sites: number): Promise<ReadonlyMap<string, number>> {
  const costs = new Map<string, number>();
  const measure = async (action: string, run: () => number | Promise<number>): Promise<void> => {
    visits = 0;
    const moved = await run();
    costs.set(action, visits / Math.max(1, moved));
  };
  const model = Array.from({ length: sites }, (_, at) => siteOf(shape, `x${at}`)).flat();
  const graph = new ModelGraph();
  await measure('copy the model', () => model.map((entity) => graph.replace(undefined, entity)).length);
  for (const site of ['x0', `x${sites - 1}`]) {
    const which = site === 'x0' ? 'first' : 'last';
    await measure(`load the ${which} part`, async () => (await layersOf(graph, site)).flat().length);
    for (const [place, entity] of siteOf(shape, site).slice(0, 7).entries()) {
      const name = `${entity.kind} (${place}) of the ${which} site`;
      const unlinked = { ...entity, spec: { routerRoles: entity.spec['routerRoles'] ?? [] } };
      // The first comparison of two groups is remembered, so the second round counts.
      for (let round = 0; round < (['policy', 'router'].includes(entity.kind) ? 2 : 1); round += 1) {
        await measure(`change ${name}`, () => apply(graph, 'updated', { ...entity }));
        await measure(`unlink ${name}`, () => apply(graph, 'updated', unlinked));
        await measure(`link ${name}`, () => apply(graph, 'updated', entity));
        await measure(`delete ${name}`, () => apply(graph, 'deleted', entity));
        await measure(`create ${name}`, () => apply(graph, 'created', entity));
      }
    }
  }
  return costs;
}

/** These actions may cost one pass over the sites. */
const linear = [
  // Each service has an attribute of its own, and the group of each attribute has an edge to the config.
  /^one config of services, one router: \w+ config/,
  // The router holds every member of a group, but each through another policy.
  /^(one router|a hub), a policy for everything: (un)?link router/,
];

for (const [place, [name, trait]] of Object.entries(traits).entries())
  test.serial(`with ${name}, moving an entity costs no more in a model that is four times as large`, async (t) => {
    const grown: string[] = [];
    for (const [otherName, other] of Object.entries(traits).slice(place)) {
      const shape = { ...other, ...trait };
      const [small, large] = [await costsOf(shape, 10), await costsOf(shape, 40)];
      for (const [action, cost] of large) {
        const growthMax = linear.some((each) => each.test(`${name}, ${otherName}: ${action}`)) ? 4 : 1.5;
        if (cost > growthMax * (small.get(action) ?? 0) + 10)
          grown.push(`${otherName}: ${action}: ${small.get(action)?.toFixed()} -> ${cost.toFixed()}`);
      }
    }
    t.deepEqual(grown, []);
  });
