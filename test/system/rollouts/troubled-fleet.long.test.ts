/** What the leader enforces for every client if a change has failed before, or if the routers are silent. */

import test from 'ava';
import { dataReader } from '../../../messaging/rules/rollout/targets.js';
import { eventually } from '../../../messaging/testing/wait.js';
import { fileOf, fleet, ids, routersWith, startPolicyFleet } from './policy-fleet.js';

const { cluster, api, quorate, routers, leader, end } = await startPolicyFleet(1);
test.after.always(end);
const refused = { code: 'policy-violation' };
const write = { kind: 'config', id: 'web', patch: { spec: { data: { port: 81 } } } };

async function start(canary: string, given: { bakeMs: number; retry?: boolean }) {
  const { version } = (await api.request('model.get', write)).entity;
  const plan = {
    stages: [[canary], ids.filter((id) => id !== canary)],
    writes: [{ ...write, stage: 2, type: 'updated' as const, version, shared: true }],
  };
  const { id } = await api.request('rollout.start', {
    id: crypto.randomUUID(),
    title: 'web',
    input: '',
    plan,
    ...given,
  });
  return api.request('rollout.advance', { id, stage: 1, drive: { timeoutMs: 60_000, untilStage: 1 } });
}

test.serial('first configs need stages, and a router that joins a changed config never has its old data', async (t) => {
  await quorate('rollout policy set --stages 1 --bake 1ms');
  await api.request('model.create', { kind: 'configType', name: 'web.v1', spec: { schema: {} } });
  await api.request('model.create', {
    kind: 'config',
    id: 'web',
    name: 'web',
    spec: { type: 'web.v1', data: { port: 1 } },
  });
  await eventually(async () => (await api.request('routers.rollout', { prompt: true })).counts.applied === 3, {
    what: 'reports',
  });
  const seen = new Set<unknown>();
  routers[0]?.on('change', () => {
    const config = routers[0]?.model.get('config', 'web');
    if (config && routers[0]?.config('web.v1')) seen.add(dataReader(config)('edge-1'));
  });
  t.regex((await quorate(`apply -f ${fleet(79)} --until-stage 1`)).stdout, /is paused after stage 1 of 2/);
  await quorate('rollout abort --yes');
  t.deepEqual([...seen], ['{"port":79}']);
  const create = `model create -f ${fileOf(...routersWith('configs: [web]'))}`;
  t.regex((await quorate(create)).stderr, /running routers .* their first config at once \(check-failed\)/);
  const created = await quorate(`${create} --stages none`);
  t.is(created.code, 0);
  t.regex(created.stderr, /gives \d running routers .* their first config at once/);
  await quorate('rollout policy clear');
});

test.serial('a program starts a rollout, and the leader takes it to its pause', async (t) => {
  await quorate(`apply -f ${fleet(80)} --applyset fleet --wait`);
  await start('edge-1', { bakeMs: 0 });
  const paused = () => api.request('rollout.get', {}).then(({ rollout }) => rollout?.passed === 1 && rollout);
  t.like(await eventually(paused, { what: 'a stage that has passed' }), { stage: 1, state: 'running' });
  await quorate('rollout abort --yes');
});

test.serial('a change that was undone needs a retry, and gets no fresh canary while the first is gone', async (t) => {
  t.regex((await quorate('rollout policy set --stages 1 --bake 1ms --retry manual')).stdout, /retry manual/);
  await t.throwsAsync(start('edge-1', { bakeMs: 1 }), { ...refused, message: /was aborted.*only an operator/ });
  const apply = `apply -f ${fleet(81)} --applyset fleet --until-stage 1`;
  t.regex((await quorate(apply)).stderr, /--retry-failed/);
  await api.request('model.create', {
    kind: 'config',
    id: 'copy',
    name: 'copy',
    spec: { type: 'web.v1', ...write.patch.spec },
  });
  const move = `apply -f ${fileOf('{kind: router, id: edge-2, name: edge-2, spec: {configs: [copy]}}')} --stages none --dry-run`;
  for (const unstaged of [move, 'model update router edge-2 --set configs=[copy]'])
    t.regex((await quorate(unstaged)).stderr, /--retry-failed/);
  t.is((await quorate(`${move} --retry-failed`)).code, 0);
  await api.request('model.delete', { kind: 'config', id: 'copy' });
  const retried = await quorate(`${apply} --retry-failed`);
  t.regex(retried.stdout, /tried before.*is paused/s, retried.stderr);
  await routers[0]?.close();
  await eventually(async () => (await leader()).lastRollout?.outcome === 'failed', { what: 'the undo' });
  await t.throwsAsync(start('edge-2', { bakeMs: 1, retry: true }), { ...refused, message: /first pass on edge-1/ });
});

test.serial('silent routers count, also for a leader that has never heard them', async (t) => {
  await Promise.all(routers.map((router) => router.close()));
  await cluster.startBlank('n2');
  await cluster.join('n2');
  await cluster.remove('n1');
  await eventually(async () => (await leader()).routers.known === 3, { what: 'the new leader to know the routers' });
  await t.throwsAsync(api.request('model.update', write), { ...refused, message: /stop 3 routers/ });
  t.regex((await quorate(`apply -f ${fleet(82)} --applyset fleet`)).stdout, /waiting for a router to come online/);
  t.like(await quorate('rollout abort --yes'), { code: 0 });
  const prune = `apply -f ${fileOf('{kind: configType, name: web.v1, spec: {schema: {}}}')} --applyset fleet --prune --yes`;
  t.regex((await quorate(prune)).stderr, /counts for a day.*quorate routers retire ID/s);
  for (const id of ids) await quorate(`routers retire ${id} --keep-key --yes`);
  t.is((await quorate(prune)).code, 0);
});
