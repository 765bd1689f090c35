/** Follows `onConfig` through a real controller: reports, going back, restarts, and a disabled router. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { connectRouterWith } from '../../../messaging/clients/router/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { startCluster } from '../../../messaging/testing/index.js';
import { quorateOn } from '../../support/cli.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({
  controllers: 1,
  model: [{ kind: 'configType', name: 'site.v1', spec: { schema: { type: 'object' } } }],
});
const { api } = cluster;
test.after.always(() => cluster.close());

const { servers, cluster: name } = cluster.routerOptions('a');
const quorate = quorateOn({ natsUrl: servers[0] ?? '', name });
let isCured = false;
/** Data whose backend is down. */
const down = new Set<string | undefined>();

/** Starts a program whose data says how it behaves. While it runs `blocks`, it cannot open new connections. */
async function start(t: ExecutionContext, id: string) {
  const calls: (string | undefined)[] = [];
  const router = await connectRouterWith(
    (options) => (calls.at(-1) === 'blocks' ? Promise.reject(new Error('blocked')) : openConnection(options)),
    cluster.routerOptions(id),
  );
  t.teardown(() => router.close());
  router.onConfig<{ is: string }>('site.v1', {
    apply: (data) => void calls.push(data?.is),
    health: () => {
      if (calls.at(-1) === 'sick' && !isCured) throw new Error('502');
      if (down.has(calls.at(-1))) throw new Error('backend down');
    },
    healthIntervalMs: 50,
    contactTimeoutMs: 300,
  });
  return { router, calls };
}

async function create(id: string): Promise<void> {
  await api.request('model.create', { kind: 'config', id, name: id, spec: { type: 'site.v1', data: { is: 'good' } } });
  await api.request('model.create', { kind: 'router', id, name: id, spec: { configs: [id] } });
}

const set = async (id: string, is: string) =>
  (await api.request('model.update', { kind: 'config', id, patch: { spec: { data: { is } } } })).position;
const appliedOf = async (id: string) =>
  (await api.request('routers.list', {})).routers.find((router) => router.id === id)?.applied;
const rejectionOf = (id: string, attempts: number) =>
  eventually(async () => (await appliedOf(id))?.rejected.find((each) => each.final && each.attempts === attempts), {
    what: 'a final rejection',
  });

test.serial('a router goes back from unhealthy data, reports why, and tries again when asked', async (t) => {
  await create('a');
  const { calls } = await start(t, 'a');
  await cluster.settled();
  t.like(await appliedOf('a'), { configTypes: ['site.v1'], health: { healthy: true }, rejectedCount: 0 });

  const position = await set('a', 'sick');
  await rejectionOf('a', 2);
  t.like(await api.request('routers.rollout', { position }), {
    rejections: [{ kind: 'config', id: 'a', reason: 'health check failed (502)', reverted: true, final: true }],
  });
  t.deepEqual(calls, ['good', 'sick', 'good', 'sick', 'good']);

  await eventually(async () => (await quorate('status')).stdout.includes('routers retry a'), { what: 'the remedy' });
  const again = await quorate('routers retry a');
  t.is(again.code, 1);
  t.regex(again.stderr, /rejected the change again \(a went back/);
  t.regex((await quorate('routers retry nobody')).stderr, /no router with the id nobody is online/);
  await rejectionOf('a', 4);
  calls.length = 0;
  isCured = true;
  t.deepEqual(JSON.parse((await quorate('routers retry --json')).stdout), { applied: ['a'] });
  t.deepEqual(calls, ['sick']);
  t.deepEqual((await api.request('routers.rollout', {})).position, position);
});

test.serial('data that blocks new connections is given up, although the old connection works', async (t) => {
  await create('b');
  const { calls } = await start(t, 'b');
  await cluster.settled({ except: ['a'] });
  await set('b', 'blocks');
  t.like(await rejectionOf('b', 2), { reason: 'no controller answered over a new connection within 300 ms' });
  t.deepEqual(calls, ['good', 'blocks', 'good', 'blocks', 'good']);
});

test.serial(
  'a router that was disabled while it was away stops, also after a restart, until it is enabled',
  async (t) => {
    const disable = (disabled: boolean) =>
      api.request('model.update', { kind: 'router', id: 'c', patch: { spec: { disabled } } });
    await create('c');
    const first = await start(t, 'c');
    await cluster.settled({ except: ['a', 'b'] });
    await first.router.close();
    await disable(true);

    const second = await start(t, 'c');
    await eventually(() => second.calls.length > 0 && second.calls.at(-1) === undefined, {
      what: 'the router to stop',
    });
    await second.router.close();
    const third = await start(t, 'c');
    await eventually(() => third.router.phase === 'refused', { what: 'the refusal' });
    await disable(false);
    await eventually(() => third.calls.at(-1) === 'good', { what: 'the router to run again' });
    t.deepEqual(third.calls, [undefined, 'good']);
  },
);

/** Starts a router that has applied each of the versions in turn, so that all are still on probation. */
async function onProbation(t: ExecutionContext, id: string, versions: readonly string[]) {
  t.teardown(() => down.clear());
  await create(id);
  const { calls } = await start(t, id);
  const except = [...'abcdefgh'].filter((each) => each !== id);
  await cluster.settled({ except });
  for (const version of versions) {
    await set(id, version);
    await cluster.settled({ except });
  }
  return calls;
}

const runsHealthily = (id: string, calls: readonly unknown[], is: string) =>
  eventually(
    async () => {
      const applied = await appliedOf(id);
      return calls.at(-1) === is && applied?.rejectedCount === 0 && applied.health?.healthy === true;
    },
    { what: `${id} to run ${is}`, show: () => calls },
  );

test.serial('after an outage of its backend, a router whose earlier backends are gone returns by itself', async (t) => {
  const calls = await onProbation(t, 'd', ['second', 'third']);
  for (const each of ['good', 'second', 'third']) down.add(each);
  await eventually(() => calls.length > 8, { what: 'further attempts', show: () => calls });
  down.delete('third');
  await runsHealthily('d', calls, 'third');
  t.false(calls.includes(undefined), 'the router always had a config');
});

test.serial('data is tried once more if the router recovered only later, and is then given up', async (t) => {
  const calls = await onProbation(t, 'e', ['second']);
  down.add('good').add('second');
  await eventually(async () => (await appliedOf('e'))?.rejectedCount === 1, { what: 'a rejection' });
  t.falsy((await appliedOf('e'))?.rejected[0]?.final);
  down.delete('good');
  await eventually(async () => (await appliedOf('e'))?.rejected[0]?.final, { what: 'a final rejection' });
  t.is(calls.at(-1), 'good');
});

test.serial('a first config that has worked stays during an outage of its backend', async (t) => {
  const calls = await onProbation(t, 'f', []);
  down.add('good');
  await eventually(async () => (await appliedOf('f'))?.health?.healthy === false, { what: 'the report of health' });
  down.clear();
  await runsHealthily('f', calls, 'good');
  t.deepEqual(calls, ['good']);
});

test.serial(
  "if the data that a router went back to fails too, it tries the model's data before older data",
  async (t) => {
    const calls = await onProbation(t, 'g', ['second', 'third']);
    down.add('third');
    await rejectionOf('g', 2);
    down.delete('third');
    down.add('second');
    await runsHealthily('g', calls, 'third');
    t.deepEqual(calls, ['good', 'second', 'third', 'second', 'third', 'second', 'third']);
  },
);

test.serial('a restart during a probation continues with that data, and can still go back', async (t) => {
  await create('h');
  const first = await connectRouterWith(openConnection, cluster.routerOptions('h'));
  first.onConfig('site.v1', { apply: () => {}, probationMs: 0, healthIntervalMs: 10 });
  const file = join(cluster.routerOptions('h').dataDirectory, 'quorate-configs.json');
  const saved = () => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).state.records[0] : undefined);
  await eventually(() => saved()?.good?.data?.is === 'good', { what: 'the end of the probation' });
  await first.close();
  const second = await start(t, 'h');
  await set('h', 'newer');
  await runsHealthily('h', second.calls, 'newer');
  await eventually(() => saved()?.latest?.data?.is === 'newer', { what: 'the probation to begin' });
  await second.router.close();

  const third = await start(t, 'h');
  await runsHealthily('h', third.calls, 'newer');
  t.teardown(() => down.clear());
  down.add('newer');
  await rejectionOf('h', 2);
  t.deepEqual(third.calls, ['newer', 'good', 'newer', 'good']);
});

test.serial('a list of types is applied as one, and only the config that changed is blamed', async (t) => {
  await create('i');
  await api.request('model.create', { kind: 'configType', name: 'more.v1', spec: { schema: {} } });
  await api.request('model.create', { kind: 'config', name: 'more', spec: { type: 'more.v1', data: { is: 'good' } } });
  const router = await connectRouterWith(openConnection, cluster.routerOptions('i'));
  t.teardown(() => router.close());
  let runs: unknown;
  router.onConfig(['site.v1', 'more.v1'], {
    apply(data) {
      if (data?.['more.v1']?.['is'] === 'bad') throw new Error('bad');
      runs = data;
    },
  });
  t.throws(() => router.onConfig('more.v1', { apply: () => {} }), { code: 'invalid-config' });
  const assign = async (configs: string) =>
    t.is((await quorate(`model update router i --set configs=[${configs}] --wait`)).code, 0);
  await cluster.settled({ except: [...'abcdefgh'] });
  t.deepEqual(runs, { 'site.v1': { is: 'good' } });
  await assign('i,more');
  t.deepEqual(runs, { 'site.v1': { is: 'good' }, 'more.v1': { is: 'good' } });
  t.is((await quorate('model update config more --set data.is=bad --wait')).code, 1);
  t.like(await appliedOf('i'), { rejectedCount: 1, rejected: [{ id: 'more' }] });
  await assign('');
  t.is(runs, undefined);
  t.like(await appliedOf('i'), { rejectedCount: 0, notServing: ['site.v1', 'more.v1'] });
});

test.serial("a program with a long interval is checked soon after another program's change", async (t) => {
  await api.request('model.create', { kind: 'configType', name: 'proxy.v1', spec: { schema: {} } });
  await api.request('model.create', { kind: 'config', id: 'proxy', name: 'proxy', spec: { type: 'proxy.v1' } });
  await create('pair');
  await api.request('model.update', { kind: 'router', id: 'pair', patch: { spec: { configs: ['pair', 'proxy'] } } });
  const { router, calls } = await start(t, 'pair');
  let checks = 0;
  const health = (): boolean => ++checks > 0 && calls.at(-1) !== 'moved';
  router.onConfig('proxy.v1', { apply() {}, health, healthIntervalMs: 3_600_000, probationMs: 0 });
  await eventually(() => checks > 0 && calls.length > 0, { what: 'both programs' });
  await set('pair', 'moved');
  t.true(await eventually(async () => (await appliedOf('pair'))?.health?.healthy === false, { what: 'the harm' }));
});
