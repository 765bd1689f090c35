/** A router's own part of the model: how controllers choose and share it, and how the router applies changes to it. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { RouterModel } from '../../../messaging/clients/router/model-view.js';
import { toChange } from '../../../messaging/clients/router/sync/change.js';
import { partAfter, partOf } from '../../../messaging/clients/router/sync/part.js';
import type { Entity } from '../../../messaging/index.js';
import { ModelGraph } from '../../../messaging/wire/model/graph.js';
import { syncReplySchema } from '../../../messaging/wire/schemas/router.js';
import { layersOf } from '../../../node/server/fleet/routers/sync/layers.js';
import { SharedModel, type Wanted } from '../../../node/server/fleet/routers/sync/shared-model.js';
import { bySpecification } from '../../support/parts.js';
import { type Random, seededRandom } from '../../support/random.js';
import { eventually } from '../../support/wait.js';
import { randomChange, routerIds } from '../router/support/random-changes.js';
import { ModelSource, Replica, sorted } from '../router/support/source.js';
import { clusterFor, inSync, liveRouter } from '../router/support/watched.js';

const routers = ['r1', 'r2', 'r3', 'r4', 'r5', 'stranger'];

function randomModel(random: Random): ModelSource {
  const source = new ModelSource();
  const some = (from: readonly string[], share = 0.3) => from.filter(() => random.chance(share));
  const attributes = ['a', 'b', 'c'];
  const roles = (kind: string) => ['#a', '#b', '#c', ...(random.chance(0.2) ? ['#all'] : []), `@${kind}2`, `@${kind}3`];
  for (const id of routers.slice(0, -1)) source.put('router', id, id, { roleAttributes: some(attributes, 0.5) });
  for (const [kind, count] of [
    ['service', 30],
    ['identity', 20],
  ] as const)
    for (let index = 0; index < count; index += 1)
      source.put(kind, `${kind}${index}`, undefined, { roleAttributes: some(attributes) });
  for (let index = 0; index < 4; index += 1)
    source.put('policy', `p${index}`, undefined, {
      semantic: random.pick(['AnyOf', 'AllOf']),
      routerRoles: some(['#a', '#b', '#all', '@r1', '@r2']),
      serviceRoles: some(roles('service')),
      identityRoles: some(roles('identity')),
    });
  return source;
}

function sharedOver(source: ModelSource) {
  const reader = new Replica(source);
  reader.catchUp();
  const clock = { nowMs: 0 };
  const limits = { replyBytesMax: 700, sliceEntities: 7, modelReuseMs: 100, loadKeepMs: 1000 };
  const model = new SharedModel({
    reader,
    controller: 'n1',
    yieldTurn: () => Promise.resolve(),
    now: () => clock.nowMs,
    limits,
  });
  return { reader, clock, model };
}

async function taken(model: SharedModel, wanted: Wanted) {
  const entities: Entity[] = [];
  let cursor: string | null = null;
  let index = 0;
  do {
    const page = syncReplySchema.parse(JSON.parse(new TextDecoder().decode(await model.page(cursor, wanted))));
    if (page.what !== 'model') throw new Error(page.what);
    entities.push(...page.entities);
    ({ cursor } = page);
    ({ index } = page.position);
  } while (cursor !== null);
  return { entities, index };
}

test('a controller serves each router exactly its own part, for random models', async (t) => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const source = randomModel(seededRandom(seed));
    const { model } = sharedOver(source);
    for (const router of [...routers, ...routers]) {
      const { entities } = await taken(model, { own: router });
      const expected = bySpecification(source.entities.values(), router);
      t.deepEqual(sorted(entities), expected, `seed ${seed}, ${router}`);
      t.is(new Set(entities.map(({ kind, id }) => `${kind}/${id}`)).size, entities.length, 'each once');
    }
    t.is(model.built, 1, 'copied once');
  }
});

test('routers with a policy each share the rest of their parts, and no change leaves a shared layer stale', async (t) => {
  const [source, random, graph] = [new ModelSource(), seededRandom(1), new ModelGraph()];
  const give = ({ type, entity }: ReturnType<ModelSource['put']>) =>
    graph.replace(graph.get(entity.kind, entity.id), type === 'deleted' ? undefined : entity);
  for (let at = 0; at < 70; at += 1) {
    for (const kind of ['router', 'service']) give(source.put(kind, `x${at}`));
    give(source.put('policy', `x${at}`, undefined, { routerRoles: [`@x${at}`], serviceRoles: ['#all'] }));
  }
  give(source.put('policy', 'wide', undefined, { routerRoles: ['#all'], identityRoles: ['#all'] }));
  const [one, other] = [await layersOf(graph, 'x0'), await layersOf(graph, 'x1')];
  t.deepEqual(
    one.map((layer) => [layer.length, other.includes(layer)]),
    [
      [2, false],
      [1, true],
      [70, true],
    ],
  );
  for (let step = 0; step < 300; step += 1) {
    give(randomChange(source, random));
    for (const router of ['x0', ...routerIds]) {
      const found = sorted((await layersOf(graph, router)).flat());
      t.true(isDeepStrictEqual(found, sorted(bySpecification(source.entities.values(), router))), `${step} ${router}`);
    }
  }
});

test('the whole model and a part of it are served concurrently from one copy', async (t) => {
  const source = randomModel(seededRandom(7));
  const { model } = sharedOver(source);
  const [whole, own] = await Promise.all([taken(model, {}), taken(model, { own: 'r1' })]);
  t.deepEqual(sorted(whole.entities), sorted(source.entities.values()));
  t.deepEqual(sorted(own.entities), bySpecification(source.entities.values(), 'r1'));
  t.is(model.built, 1);
});

test('a router that asks for a minimum position is not served an older cached model', async (t) => {
  const source = randomModel(seededRandom(3));
  const { model, reader } = sharedOver(source);
  await taken(model, { own: 'r1' });
  source.put('service', 'new');
  reader.catchUp();
  t.true((await taken(model, { own: 'r1' })).index < source.position.index, 'young enough for whoever does not say');
  t.is((await taken(model, { own: 'r1', atLeast: source.position })).index, source.position.index);
  t.is(model.built, 2);
  // Asked for a position that it has not reached, the controller returns its current part without rebuilding it.
  const beyond = { ...source.position, index: source.position.index + 9 };
  t.is((await taken(model, { own: 'r1', atLeast: beyond })).index, source.position.index);
  t.is(model.built, 2);
});

test("the application sees an entity as created when it enters the router's part, and as deleted when it leaves", (t) => {
  const source = new ModelSource();
  const model = new RouterModel();
  source.put('router', 'r1', undefined, { roleAttributes: ['eu'] });
  source.put('policy', 'p1', undefined, { serviceRoles: ['#web'], identityRoles: ['@ann'], routerRoles: ['#eu'] });
  source.put('service', 'outside', undefined, { roleAttributes: [] });
  let part = partOf('r1', [...source.entities.values()]);
  model.replace(bySpecification(source.entities.values(), 'r1'), source.position, part);
  const give = (change: ReturnType<ModelSource['put']>): readonly string[] | 'more' => {
    const after = partAfter(part, change);
    if (after === null) return 'more';
    part = after;
    return model.apply(toChange(change), 'event', part).map(({ type, entity }) => `${type} ${entity.id}`);
  };
  const service = (id: string, ...roleAttributes: string[]) =>
    give(source.put('service', id, undefined, { roleAttributes }));
  t.deepEqual(service('s1', 'web'), ['created s1']);
  t.deepEqual(service('outside', 'other'), []);
  t.deepEqual(service('outside', 'other', 'web'), ['created outside']);
  t.deepEqual(service('s1', 'web', 'fast'), ['updated s1']);
  t.deepEqual(service('s1'), ['deleted s1']);
  t.deepEqual(give(source.delete('service', 's1')), []);
  t.deepEqual(give(source.put('identity', 'ann')), ['created ann']);
  t.deepEqual(give(source.put('identity', 'bob')), []);
  t.deepEqual(give(source.put('router', 'r2', undefined, { roleAttributes: ['eu'] })), []);
  const policy = (spec: Entity['spec']) =>
    give(source.put('policy', 'p1', undefined, { routerRoles: ['#eu'], ...spec }));
  t.deepEqual(policy({ serviceRoles: ['#web'] }), ['updated p1', 'deleted ann']);
  t.is(policy({ serviceRoles: ['#web', '#db'] }), 'more');
  t.deepEqual(policy({ serviceRoles: ['#web'], routerRoles: ['#us'] }), ['deleted p1', 'deleted outside']);
  t.deepEqual(model.kinds(), ['router']);
  t.is(give(source.put('router', 'r1', undefined, { roleAttributes: ['eu', 'us'] })), 'more');
  t.deepEqual(give(source.delete('router', 'r1')), ['deleted r1']);
  t.is(model.size, 0);
});

test('a router never applies a policy change locally if it selects an entity that the router does not hold', (t) => {
  const subsets = (of: readonly string[]) =>
    Array.from({ length: 2 ** of.length }, (_, bits) => of.filter((_each, place) => (bits >> place) % 2 === 1));
  const source = new ModelSource();
  const self = source.put('router', 'r1').entity;
  const services = subsets(['a', 'b']).map(
    (roleAttributes, number) => source.put('service', `s${number}`, undefined, { roleAttributes }).entity,
  );
  const policies = subsets(['#a', '#b', '#all', '@s0']).flatMap((serviceRoles) =>
    ['AnyOf', 'AllOf'].map(
      (semantic) => source.put('policy', 'p', undefined, { semantic, serviceRoles, routerRoles: ['#all'] }).entity,
    ),
  );
  const idsWith = (policy: Entity) => bySpecification([self, policy, ...services], 'r1').map(({ id }) => id);
  const missed = policies.flatMap((before) =>
    policies
      .filter((entity) => partAfter(partOf('r1', [self, before]), { type: 'updated', entity }) !== null)
      .filter((after) => idsWith(after).some((id) => !idsWith(before).includes(id)))
      .map((after) => [before.spec, after.spec]),
  );
  t.deepEqual(missed, []);
});

test('a router that evaluates policies itself stays in sync while entities enter and leave its part', async (t) => {
  const cluster = await clusterFor(t);
  cluster.put('router', 'r1', undefined, { roleAttributes: ['eu'] });
  for (let index = 0; index < 40; index += 1)
    cluster.put('service', `s${index}`, undefined, { roleAttributes: [index % 2 === 0 ? 'even' : 'odd'] });
  cluster.put('policy', 'p1', undefined, { serviceRoles: ['#even'], routerRoles: ['#eu'] });
  const { client, changes } = await liveRouter(t, cluster, { scope: 'own', protocol: { min: 1, max: 8 } });
  const expected = () => bySpecification(cluster.source.entities.values(), 'r1');
  await inSync(t, cluster, client, expected);
  t.is(client.model.size, 22);
  // A change outside the router's part moves only its position.
  const before = changes.length;
  cluster.put('service', 's1', 'renamed', { roleAttributes: ['odd'] });
  await inSync(t, cluster, client, expected);
  t.is(changes.length, before);
  t.is(client.counters.resyncs, 1);
  // The router's part grows, first through a policy and then through its own attributes, while other changes continue.
  cluster.put('policy', 'p1', undefined, { serviceRoles: ['#even', '#odd'], routerRoles: ['#eu'] });
  cluster.put('service', 's40', undefined, { roleAttributes: ['odd'] });
  await inSync(t, cluster, client, expected);
  t.is(client.model.list('service').length, 41);
  cluster.put('policy', 'p2', undefined, { identityRoles: ['#all'], routerRoles: ['#us'] });
  cluster.put('identity', 'ann');
  cluster.put('router', 'r1', undefined, { roleAttributes: ['eu', 'us'] });
  cluster.delete('service', 's40');
  await inSync(t, cluster, client, expected);
  t.true(client.model.get('identity', 'ann') !== undefined);
  t.is(client.counters.resyncs, 3);
  cluster.put('router', 'r1', undefined, { roleAttributes: [] });
  await inSync(t, cluster, client, expected);
  t.is(client.model.size, 1);
  await eventually(() => cluster.controller('n1').service?.routers()[0]?.scope === 'own', {
    what: 'the controllers to know what it holds',
  });
});
