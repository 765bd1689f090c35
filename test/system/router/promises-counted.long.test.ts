/**
 * Compares the acknowledged writes, the controllers' journal and the changes that each router received, with real
 * processes. No change may be lost, applied twice, or rejected as old. `npm run bench routers -- --routers 10000` runs
 * the same check at scale.
 */
import test, { type ExecutionContext } from 'ava';
import { entitiesSha256 } from '../../../messaging/wire/model/entity-hash.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { CountedLoad, differences, inJournal, servingNode } from '../../support/counted-load.js';
import { createFleet, type Fleet, type FleetReport } from '../../support/fleet.js';
import { eventually } from '../../support/wait.js';
import { fileAt, stage } from '../restore/support.js';
import { hasPython, startPythonRouter } from './support/python.js';

const patienceMs = 90_000;
const writers = 4;
const routers = 5;
const countedEntities = 8;
const perSecondMax = 40;
test.beforeEach((t) => t.timeout(6 * patienceMs));

const loadOn = (cluster: TestCluster): CountedLoad =>
  new CountedLoad(cluster, { writers, entities: countedEntities, timeoutMs: patienceMs, perSecondMax });

/** The hash of the leader's entities in this scope. */
async function leaderHash(cluster: TestCluster, scope: 'whole' | 'own'): Promise<string> {
  const model = await cluster.modelOf(await servingNode(cluster));
  return entitiesSha256(model.filter(({ kind, id }) => kind !== 'router' && (scope === 'whole' || id !== 'elsewhere')));
}

/** Checks that each router got each change once and equals the leader. Returns their reports. */
async function allGotAll(
  t: ExecutionContext,
  cluster: TestCluster,
  fleet: Fleet,
  load: CountedLoad,
): Promise<FleetReport> {
  const report = await fleet.reaches(load.lastIndex, patienceMs, load.timeline);
  t.deepEqual(await differences(cluster, report), []);
  t.deepEqual(await fleet.modelHashes(), [await leaderHash(cluster, fleet.scope)]);
  const shown = ['events', 'changesFetched', 'duplicates', 'gaps', 'resyncs', 'hellos', 'staleEvents'];
  t.log(fleet.scope, shown.map((name) => `${name} ${report.counters[name]}`).join(', '));
  return report;
}

async function fleetOf(cluster: TestCluster, prefix: string, scope: 'whole' | 'own'): Promise<Fleet> {
  const fleet = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], routers, scope, prefix });
  await fleet.start(patienceMs);
  return fleet;
}

async function fleetsOn(t: ExecutionContext, cluster: TestCluster): Promise<readonly Fleet[]> {
  const fleets = await Promise.all([fleetOf(cluster, 'own', 'own'), fleetOf(cluster, 'whole', 'whole')]);
  t.teardown(() => Promise.all(fleets.map((fleet) => fleet.end())));
  return fleets;
}

async function createModel(cluster: TestCluster): Promise<void> {
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    cluster.api.request('model.create', { kind, id, name: id, spec });
  await create('policy', 'everywhere', { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#public'] });
  for (let index = 0; index < countedEntities; index += 1)
    await create('service', `counted-${index}`, { roleAttributes: ['public'] });
  for (let index = 0; index < routers; index += 1) await create('router', `own-${String(index).padStart(5, '0')}`, {});
  await create('service', 'elsewhere', { roleAttributes: ['private'] });
  if (cluster.statuses().size > 1) await cluster.settles(patienceMs);
}

test('routers get every change exactly once through a leader kill, a nats-server kill, a member restart and a restore', async (t) => {
  const cluster = await startCluster({ timing: 'shipped', controllers: 3 });
  t.teardown(() => cluster.end());
  await createModel(cluster);
  const offline: string[] = [];
  cluster.api.watchEvents((event) => {
    if (event.namespace === 'router' && event.event_type === 'router-offline') offline.push(event.message ?? '');
  }, 'router.>');
  const fleets = await fleetsOn(t, cluster);
  const python = hasPython ? await startPythonRouter(cluster) : undefined;
  await python?.holdsTheModel();
  const load = loadOn(cluster);
  await load.progress(30);
  const killed = await cluster.leader();
  await cluster.kill(killed);
  await load.progress(30);
  await cluster.nats.kill();
  for (const fleet of fleets)
    await eventually(async () => (await fleet.report()).connected === 0, {
      what: 'the routers to notice',
      timeoutMs: patienceMs,
    });
  await cluster.nats.restart();
  await load.progress(30);
  await cluster.restart(killed);
  await load.progress(30);
  await load.stop();
  t.deepEqual((await inJournal(cluster))(0).toSorted(byNumber), load.acknowledged.toSorted(byNumber));
  for (const fleet of fleets) {
    const report = await allGotAll(t, cluster, fleet, load);
    t.is(report.counters['resyncs'], routers, 'only the first of each');
    t.is(report.counters['staleEvents'], 0);
    t.is(report.counters['endpointsRefused'], 0);
  }
  t.deepEqual(offline, []);
  await python?.holdsTheModel();

  // A member can tell what a restore does to the routers' parts only if it has followed them before.
  await eventually(
    async () => (await cluster.api.request('routers.list', {}, { node: killed })).routers.some((each) => each.directed),
    { what: 'the restarted member to hear a directed router', timeoutMs: patienceMs },
  );
  load.start();
  const leader = await cluster.leader();
  const { path } = await cluster.api.request('snapshot.create', { name: 'counted.snapshot' }, { node: leader });
  await load.progress(20);
  const before = load.timeline;
  await cluster.run(await stage(cluster.api, fileAt(path)), patienceMs);
  await load.progress(30);
  await load.stop();
  t.not(load.timeline, before);
  for (const fleet of fleets) {
    const report = await allGotAll(t, cluster, fleet, load);
    t.like(report.counters, { resyncs: routers, continuations: routers }, 'each took only the difference');
    // A router refuses the list of the old timeline, which a member may send before it has switched.
    t.true((report.counters['endpointsRefused'] ?? 0) <= report.routers);
  }
  await python?.holdsTheModel();
  if (python !== undefined) t.regex(python.process.stdout(), /^continued with [1-8] changes$/m);
  await python?.process.stop();
});

test('routers get every change exactly once through a migration and a rollback, without reloading the model', async (t) => {
  const cluster = await startCluster({ timing: 'shipped', standalone: true });
  t.teardown(() => cluster.end());
  await createModel(cluster);
  const fleets = await fleetsOn(t, cluster);
  const load = loadOn(cluster);
  for (const workflow of ['migrate', 'rollback'] as const) {
    await load.progress(50);
    const before = load.timeline;
    await cluster.run({ workflow }, patienceMs);
    await load.progress(20);
    t.not(load.timeline, before);
  }
  await load.stop();
  for (const fleet of fleets) {
    const report = await allGotAll(t, cluster, fleet, load);
    t.like(report.counters, { resyncs: routers, continuations: 2 * routers }, 'none fetched the model again');
  }
});

const byNumber = (one: number, other: number): number => one - other;
