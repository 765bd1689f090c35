/** Routers keep their model when another cluster appears under the same name, until an operator decides. */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callWorkflow, quorateOn } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { hasAlarm, startForeignRouter } from '../../support/foreign-router.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const slowMs = 60_000;
const isNotFollowed = hasAlarm('routers-not-following');

function startRouter(cluster: TestCluster, id: string, dataDirectory = temporaryDirectory(id)): Promise<RouterClient> {
  return connectRouter({ cluster: cluster.name, id, servers: [cluster.natsUrl], dataDirectory });
}

async function create(cluster: TestCluster, ...names: readonly string[]): Promise<void> {
  for (const name of names)
    await cluster.api.request('model.create', {
      kind: 'service',
      id: name,
      name,
      spec: { roleAttributes: ['z', 'a'] },
    });
}

const namesIn = (router: RouterClient): string =>
  router.model
    .list('service')
    .map(({ name }) => name)
    .sort()
    .join(' ');

function holds(router: RouterClient, names: string): Promise<unknown> {
  const show = () => `${router.phase}: ${namesIn(router)}`;
  return eventually(() => namesIn(router) === names, {
    what: `${router.id} to hold ${names}`,
    timeoutMs: slowMs,
    show,
  });
}

const quorate = (cluster: TestCluster, ...words: readonly string[]) =>
  quorateOn(cluster, { call: callWorkflow, timeoutMs: slowMs })(...words);

/** Starts the controller on another directory, or an empty one, and keeps the present one under `keptAs`. */
async function swapDirectory(cluster: TestCluster, keptAs: string, next?: string): Promise<void> {
  const { dataDirectory } = cluster.node('n1');
  await cluster.kill('n1');
  rmSync(`${dataDirectory}-${keptAs}`, { recursive: true, force: true });
  renameSync(dataDirectory, `${dataDirectory}-${keptAs}`);
  if (next !== undefined) renameSync(`${dataDirectory}-${next}`, dataDirectory);
  await cluster.restart('n1');
  await eventually(() => cluster.api.request('model.history', {}), { what: 'an answer', timeoutMs: slowMs });
}

test('routers wait for their own cluster, and follow another only after an adoption', async (t) => {
  t.timeout(5 * slowMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  const stoppedIn = temporaryDirectory('stopped');
  const [running, stopped] = [await startRouter(cluster, 'running'), await startRouter(cluster, 'stopped', stoppedIn)];
  await create(cluster, 'a', 'b');
  await Promise.all([holds(running, 'a b'), holds(stopped, 'a b')]);
  await stopped.close();

  await swapDirectory(cluster, 'first');
  await create(cluster, 'new');
  // A higher epoch alone must not make the routers follow the new cluster.
  await eventually(() => cluster.run({ workflow: 'rollback' }), { what: 'a rollback', timeoutMs: slowMs });
  await create(cluster, 'newer');
  await cluster.waitUntil(isNotFollowed, 'the alarm', slowMs);
  t.is(namesIn(running), 'a b');

  await swapDirectory(cluster, 'second', 'first');
  await create(cluster, 'c');
  await holds(running, 'a b c');

  await swapDirectory(cluster, 'first', 'second');
  await cluster.waitUntil(isNotFollowed, 'the alarm', slowMs);
  const plan = await quorate(cluster, 'routers', 'adopt', '--dry-run');
  t.regex(plan.stdout, /running will replace 3 entities with the 2 of this cluster/);
  t.not((await quorate(cluster, 'routers', 'adopt', '--yes')).code, 0, 'a script must name the cluster');
  t.is(namesIn(running), 'a b c');
  const adopt = ['routers', 'adopt', '--yes', '--i-understand', cluster.name, '--request-id', 'adoption-1'];
  const adopted = await quorate(cluster, ...adopt);
  const repeated = await quorate(cluster, ...adopt);
  t.is(repeated.code, 0, repeated.stderr);
  t.is(adopted.code, 0, adopted.stderr);
  t.is(namesIn(running), 'new newer');
  const returned = await startRouter(cluster, 'stopped', stoppedIn);
  await holds(returned, 'new newer');
  await cluster.waitUntil((statuses) => !isNotFollowed(statuses), 'the end of the alarm', slowMs);
  await Promise.all([running.close(), returned.close()]);
  await cluster.end();
});

test("the restore of a lost cluster's backup takes over its routers, and no others", async (t) => {
  t.timeout(4 * slowMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  const router = await startRouter(cluster, 'edge');
  await create(cluster, 'a');
  await cluster.api.request('snapshot.create', { name: 'last.snapshot' }, { node: 'n1' });
  await create(cluster, 'b');
  await holds(router, 'a b');
  await swapDirectory(cluster, 'lost');
  const foreign = await startForeignRouter(cluster, 'foreign');
  const file = join(`${cluster.node('n1').dataDirectory}-lost`, 'backups', 'last.snapshot');
  const restored = await quorate(cluster, 'restore', file, '--yes', '--i-understand', cluster.name);
  t.is(restored.code, 0, restored.stderr);
  await holds(router, 'a');
  await cluster.waitUntil(
    (statuses) =>
      statuses.get('n1')?.alarms.some(({ message }) => message.startsWith('router foreign does not')) === true,
    'the alarm for the other router alone',
    slowMs,
  );
  t.is(foreign.model.position, null);
  await Promise.all([router.close(), foreign.close()]);
  await cluster.end();
});

test('a program may change its entities, and an older router that reports a different hash is left to the operator', async (t) => {
  t.timeout(3 * slowMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  await create(cluster, 'a');
  const router = await startRouter(cluster, 'sound');
  await holds(router, 'a');
  const attributes = router.model.get('service', 'a')?.spec['roleAttributes'];
  t.notThrows(() => Array.isArray(attributes) && attributes.push('changed'));

  const { position } = router.model;
  const subjects = subjectsOf(cluster.name);
  const connection = await openConnection({ servers: [cluster.natsUrl], name: 'faulty' });
  const told = new Set<unknown>();
  connection.subscribe(subjects.routerDirect('faulty'), {
    callback: (_error, message) => void told.add(message.json<{ what: string }>().what),
  });
  const heartbeat = { v: 1, router: 'faulty', incarnation: 1, position, endpoints: router.endpoints?.position };
  const report = { position, entitiesSha256: '0'.repeat(64) };
  const text = JSON.stringify({
    ...heartbeat,
    controller: 'n1',
    protocolVersion: 1,
    version: '1',
    counters: {},
    report,
  });
  await eventually(
    () => {
      connection.publish(subjects.routerRequest('faulty', 'heartbeat'), text);
      return hasAlarm('router-differs')(cluster.statuses());
    },
    { what: 'the alarm', timeoutMs: slowMs },
  );
  t.false(told.has('reload'));
  t.is(cluster.statuses().get('n1')?.position?.timeline.epoch, 1);
  t.is(router.counters['resyncs'], 1);

  connection.publish(subjects.routerDirect('sound'), JSON.stringify({ v: 1, what: 'reload' }));
  await eventually(() => router.counters['resyncs'] === 2, { what: 'the model to be fetched again' });
  t.is(namesIn(router), 'a');
  await Promise.all([router.close(), connection.close()]);
  await cluster.end();
});
