/** Rollouts that the leader drives: paused, detached, tolerant, under a policy, and with canaries that test nothing. */
import test from 'ava';
import type { RenderingHandler } from '../../../messaging/clients/router/config/config-handler.js';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { retiredTag, revokedTag } from '../../../messaging/rules/registers/revocation.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({ controllers: 2 });
const { api } = cluster;
const quorate = quorateOn(cluster, { timeoutMs: 60_000 });
const view = () => api.request('rollout.get', {});

const ids = ['a', 'b', 'c', 'd', 'e'];
const routers = new Map<string, RouterClient>();
/** The number of the current change, the routers that reject it or render the same files, and those that were given it. */
let change = { number: 0, rejects: '', same: '', offered: new Set<string>() };
const offered = (): string => [...change.offered].sort().join('');

async function startRouter(id: string): Promise<void> {
  const router = await connectRouter({
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    id,
    dataDirectory: temporaryDirectory(id),
  });
  const rendering = { unchanged: [] as string[], drift: async () => [], fingerprint: async () => undefined };
  const handler: RenderingHandler = {
    rendering,
    health: () => true,
    apply(data) {
      if (data?.['number'] !== change.number) return;
      change.offered.add(id);
      if (change.rejects.includes(id)) throw new Error('bad');
      rendering.unchanged = change.same.includes(id) ? ['web.v1'] : [];
    },
  };
  router.onConfig('web.v1', handler);
  routers.set(id, router);
}

async function allReporting(): Promise<void> {
  const reporting = async () => (await api.request('routers.rollout', { prompt: true })).counts;
  await eventually(async () => reporting().then(({ applied, rejected }) => applied + rejected === routers.size), {
    what: 'all routers to report',
  });
}

async function rollOut(flags: string, { rejects = '', same = '' } = {}) {
  await allReporting();
  change = { number: change.number + 1, rejects, same, offered: new Set() };
  return quorate(`model update config web --set data.number=${change.number} ${flags}`);
}

test.before(async () => {
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  await eventually(
    async () => (await api.request('status.get', {}, { node: 'leader' })).gates.includes('rollout-policy'),
    { what: 'the feature' },
  );
  await create('configType', 'web.v1', { schema: { type: 'object' } });
  await create('config', 'web', { type: 'web.v1', data: {} });
  for (const id of ids) await create('router', id, { configs: ['web'] }).then(() => startRouter(id));
});
test.after.always(async () => {
  await Promise.all([...routers.values()].map((router) => router.close()));
  await cluster.end();
});

test.serial('a rollout pauses for approval, and finishes detached under another leader', async (t) => {
  t.regex((await rollOut('--stages 1,2,3 --bake 100ms --until-stage 1')).stdout, /✔ .* is paused after stage 1 of 4/);
  t.like(await api.request('status.get', {}, { node: 'leader' }), { rollout: { paused: true, driven: true } });
  t.deepEqual([(await quorate('rollout resume --until-stage 2')).code, offered()], [0, 'ab']);
  t.regex((await quorate('rollout status --watch')).stdout, /paused after stage 2 of 4 \(.+ so far\)/);
  t.regex((await quorate('rollout resume --detach')).stdout, /continues on the leader/);
  await cluster.transfer();
  t.deepEqual([(await quorate('rollout status --watch')).code, offered()], [0, 'abcde']);
});

test.serial('a paused rollout whose router fails is undone', async (t) => {
  await rollOut('--stages 1 --bake 0s --until-stage 1');
  await routers.get('a')?.close();
  await eventually(async () => (await view()).rollout?.state === 'undone', { what: 'the undo' });
  t.regex((await quorate('rollout status --watch')).stderr, /undone: a: went offline \(rollout-failed\)/);
  await startRouter('a');
});

test.serial('the tolerance excuses and names a router, but not the only one that tested the change', async (t) => {
  t.regex((await rollOut('--stages 1 --bake 0s --tolerate 20%', { rejects: 'd' })).stdout, /1 excused \(d: .*bad\)\n✔/);
  const { stdout } = await rollOut('--stages 2 --bake 0s --tolerate 2', { rejects: 'a', same: 'b' });
  t.regex(stdout, /no router has shown that the change works; 1 excused \(a: /);
  t.is(offered(), 'ab');
});

test.serial('the first stage tries one router after another until files change', async (t) => {
  const { stdout, stderr } = await rollOut('--stages 1 --bake 1h', { same: 'ab', rejects: 'c' });
  t.regex(stdout, /the change is not fully tested yet; adding b/);
  t.regex(stderr, /2 routers never had the change/);
  t.is(offered(), 'abc');
  t.is((await rollOut('--stages 2 --bake 0s', { same: 'abcde' })).code, 0);
});

test.serial('the last stage watches a router that was created during the rollout', async (t) => {
  await rollOut('--stages 1 --bake 0s --until-stage 1', { rejects: 'f' });
  await api.request('model.create', { kind: 'router', id: 'f', name: 'f', spec: { configs: ['web'] } });
  await startRouter('f');
  await allReporting();
  t.regex((await quorate('rollout resume')).stdout, /✖ f: .*bad/);
  await routers.get('f')?.close();
  routers.delete('f');
  await api.request('model.delete', { kind: 'router', id: 'f' });
});

test.serial('a config is tested in whichever stage first tries it', async (t) => {
  const assign = (config: string) =>
    api.request('model.update', { kind: 'router', id: 'a', patch: { spec: { configs: [config] } } });
  await api.request('model.create', { kind: 'config', id: 'own', name: 'own', spec: { type: 'web.v1', data: {} } });
  await assign('own');
  t.teardown(async () => void (await assign('web')));
  for (const [stages, rejects, same, state, reached] of [
    ['ab cde', 'b', '', 'undone', 'ab'],
    ['ab cde', 'a', '', 'completed', 'abcde'],
    ['a b cde', 'de', 'bc', 'undone', 'abcd'],
    ['ab cde', 'cde', 'b', 'undone', 'abcd'],
    ['a b cde', '', 'bcde', 'completed', 'abcde'],
  ] as const) {
    await allReporting();
    change = { number: change.number + 1, rejects, same, offered: new Set() };
    const planned = stages.split(' ').map((stage) => [...stage]);
    const writes = (await api.request('model.list', { kind: 'config' })).entities.map(({ id, version }) => ({
      ...(id === 'web' ? { stage: planned.length, shared: true } : { stage: 1 }),
      type: 'updated' as const,
      kind: 'config',
      id,
      version,
      patch: { spec: { data: { number: change.number } } },
    }));
    const plan = { stages: planned, writes };
    await api.request('rollout.start', {
      id: crypto.randomUUID(),
      title: 'both',
      input: '',
      bakeMs: 0,
      tolerate: '1',
      plan,
    });
    await quorate('rollout resume');
    t.deepEqual([(await view()).rollout?.state, offered()], [state, reached], `${stages}, rejected by ${rejects}`);
  }
});

test.serial('a canary that is given another config is replaced', async (t) => {
  await rollOut('--stages 1 --bake 1h --detach');
  await quorate('model update router a --set configs=[own]');
  await eventually(() => change.offered.has('b'), { what: 'another canary' });
  await eventually(async () => (await view()).progress?.state === 'baking', { what: 'the bake time' });
  t.like((await view()).progress?.routers.counts, { applied: 1, pending: 0 });
  await quorate('rollout abort --yes');
  await quorate('model update router a --set configs=[web]');
});

test.serial('a canary that stops serving fails its stage, unless it takes up the new type', async (t) => {
  await api.request('model.create', { kind: 'configType', name: 'web.v2', spec: { schema: { type: 'object' } } });
  await api.request('model.create', { kind: 'config', id: 'new', name: 'new', spec: { type: 'web.v2' } });
  await api.request('model.create', { kind: 'router', id: 'g', name: 'g', spec: { configs: ['web'] } });
  const router = await connectRouter({
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    id: 'g',
    dataDirectory: temporaryDirectory('g'),
  });
  router.onConfig('web.v1', { apply() {} });
  routers.set('g', router);
  const replace = () =>
    allReporting().then(() => quorate('model update router g --set configs=[new] --stages 1 --bake 0s'));
  t.regex((await replace()).stdout, /g: .*stopped serving web.v1, and has not taken up web.v2/);
  t.is((await view()).rollout?.state, 'undone');
  router.onConfig('web.v2', { apply() {} });
  t.is((await replace()).code, 0);
  await router.close();
  routers.delete('g');
  await api.request('model.delete', { kind: 'router', id: 'g' });
});

test.serial('under a policy, only an override skips a stage', async (t) => {
  await api.request('rollout.set-policy', { policy: { stages: '1', bakeMs: 3_600_000 } });
  t.teardown(async () => void (await api.request('rollout.set-policy', { policy: null })));
  await rollOut('--stages 1 --bake 1h --detach');
  const id = (await view()).rollout?.id ?? '';
  await t.throwsAsync(api.request('rollout.advance', { id, stage: 2 }), { code: 'policy-violation' });
  t.regex((await quorate('rollout promote --yes')).stderr, /stage 1 of 2 to pass first \(policy-violation\)/);
  t.is((await quorate(`rollout promote --yes --i-understand ${cluster.name}`)).code, 0);
  t.like((await view()).rollout, { state: 'completed', overridesPolicy: true });
});

test.serial('a revoked or retired canary is replaced, and the undo does not bring it back', async (t) => {
  const id = crypto.randomUUID();
  const { entities } = await api.request('model.list', { kind: 'router' });
  const writes = entities.map(({ id, version }, at) => ({
    stage: at === 0 ? 1 : 2,
    type: 'updated' as const,
    kind: 'router',
    id,
    version,
    patch: { tags: { rack: '1' } },
  }));
  await api.request('rollout.start', {
    id,
    title: 'racks',
    input: '',
    bakeMs: 3_600_000,
    plan: { stages: [['a'], ids.slice(1)], writes },
  });
  await quorate('rollout resume --detach');
  const tag = (id: string, name: string) =>
    api.request('model.update', { kind: 'router', id, patch: { tags: { [name]: '1' } } });
  await tag('b', revokedTag);
  for (const retired of ['e', 'a'])
    await tag(retired, retiredTag).then(() => api.request('model.delete', { kind: 'router', id: retired }));
  t.deepEqual(await eventually(async () => (await view()).rollout?.early, { what: 'another canary' }), [
    { stage: 1, routers: ['c'], writes: [2], latest: 1 },
  ]);
  t.like(await api.request('rollout.advance', { id, stage: 2 }), { written: 2 });
  t.like(await api.request('rollout.end', { id, as: 'undone' }), { state: 'undone', kept: undefined });
  const left = (await api.request('model.list', { kind: 'router' })).entities;
  t.deepEqual(
    left.map(({ id, tags }) => [id, tags]),
    [
      ['b', { [revokedTag]: '1' }],
      ['c', {}],
      ['d', {}],
    ],
  );
});
