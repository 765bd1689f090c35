/** Nothing is confirmed while a site can still take it back. */

import test from 'ava';
import { eventually } from '../../../messaging/testing/wait.js';
import { apply, config, harmful, site, startSites } from './sites.js';

const files = (port: number, shops = ['shop-1']) =>
  apply(config('web', port), ...shops.map((id) => site(id, 'configs: [web]')));

for (const policy of ['clear', 'set --stages 1,100% --bake 100ms'])
  test(`after \`policy ${policy}\`, a change for one router is watched until its probation has ended`, async (t) => {
    const { atOnce, plain, start, viewOf } = await startSites(t);
    await atOnce(files(80));
    await start('shop-1', { probationMs: 12_000, survivesMs: 3_000 });
    await atOnce(`rollout policy ${policy}`);

    const harmless = await plain(`${files(81)} --wait-timeout 8s`);
    t.is(harmless.code, 0, harmless.stderr);
    t.deepEqual((await viewOf('shop-1'))?.applied?.onProbation, []);
    const { code, stdout } = await plain(files(harmful));
    t.is(code, 1);
    t.regex(stdout, /shop-1 went back to its previous config/);
  });

test('a site that is still going back has not passed its probation', async (t) => {
  const { atOnce, plain, start } = await startSites(t);
  await atOnce(files(80));
  await start('shop-1', { probationMs: 60_000, survivesMs: 3_000, returnMs: 8_000 });
  const { code, stdout } = await plain(files(harmful));
  t.is(code, 1, stdout);
  t.regex(stdout, /shop-1 went back to its previous config/);
});

test('a router that dies during its probation fails the command', async (t) => {
  const { cluster, atOnce, plain, start, loaded, viewOf } = await startSites(t);
  await atOnce(files(80));
  const stop = await start('shop-1', { probationMs: 3_600_000 });
  for (const [port, flag] of [
    [81, '--no-wait'],
    [82, '--stages none'],
  ] as const)
    t.like(await plain(`${files(port)} ${flag}`), { code: 0 }, `${flag} does not wait for the probation`);
  const running = plain(files(83));
  await eventually(() => loaded.includes('shop-1 83'), { what: 'the change' });
  const { position } = await cluster.api.request('routers.rollout', {});
  await eventually(async () => (await viewOf('shop-1'))?.applied?.position?.index === position.index, {
    what: 'the report',
  });
  await stop();
  const { stdout, stderr } = await running;
  t.regex(stderr, /went offline or restarted/, stdout + stderr);
  // The command may not have seen the probation before the router died.
  for (const awaitsProbation of [true, false]) {
    const { counts } = await cluster.api.request('routers.rollout', { position, lost: 'unconfirmed', awaitsProbation });
    t.is(counts.lost, awaitsProbation ? 1 : undefined);
  }
});

test('with the default bake time, a stage lasts until the probation of its canary has ended', async (t) => {
  const { cluster, atOnce, plain, start, loaded } = await startSites(t);
  const shops = ['shop-1', 'shop-2'];
  await atOnce(files(80, shops));
  for (const id of shops) await start(id, { probationMs: 3_600_000, survivesMs: 34_000 });
  loaded.length = 0;
  const running = plain(files(harmful, shops));
  await eventually(async () => /probation on shop-1/.test((await atOnce('rollout status')).stdout), {
    what: 'the end of the bake time',
    timeoutMs: 60_000,
  });
  t.regex((await running).stdout, /bake time 30 s, or until the probation ends.*went back/s);
  t.deepEqual(
    loaded.filter((each) => each.startsWith('shop-2')),
    [],
  );
  t.like(await plain(`${files(81, shops)} --bake 100ms`), { code: 0 }, 'a chosen bake time is all that is awaited');
  t.like((await cluster.api.request('rollout.get', {})).rollout, { state: 'completed', awaitsProbation: undefined });
});
