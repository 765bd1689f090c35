/** Exit code 0 means that the sites run the files, and every command gives the same answer. */

import test from 'ava';
import { eventually } from '../../../messaging/testing/wait.js';
import { fileOf } from './policy-fleet.js';
import { apply, config, harmful, site, startSites } from './sites.js';

const shops = ['shop-1', 'shop-2'];
const files = (port: number) => apply(config('web', port), ...shops.map((id) => site(id, 'configs: [web]')));

test('a site that runs the data of a paused rollout does not pass as running its own file', async (t) => {
  const { atOnce, plain, start } = await startSites(t);
  await atOnce(files(80));
  for (const id of shops) await start(id);
  const own = (id: string) => `apply -f ${fileOf(site(id, 'configs: [web]'))}`;
  await plain(`${files(81)} --bake 1h --detach`);
  t.like(await plain(own('shop-1')), { code: 0 }, 'a rollout that moves ends by itself');
  await plain('rollout pause');
  t.regex((await plain(own('shop-1'))).stderr, /shop-1\) is that of a paused rollout.*rollout abort/s);
  t.like(await plain(own('shop-2')), { code: 0 });
  await plain('rollout abort');
  t.like(await plain(own('shop-1')), { code: 0 });
});

test('a completed rollout keeps its verdict, whatever its routers do later', async (t) => {
  const { atOnce, plain, start, rollout } = await startSites(t);
  await atOnce(files(80));
  for (const id of shops) await start(id, { survivesMs: 3_000 });
  t.like(await plain(`${files(harmful)} --bake 50ms --stages 100%`), { code: 0 });
  t.like(await rollout(), { verdict: { outcome: 'confirmed', faulty: 0 } });
  await eventually(async () => (await plain(files(harmful))).code === 1, { what: 'the programs to die' });
  t.like(await plain('rollout status --watch'), { code: 0 });
});

test('a clone that lacks the change fails the command and the comparison, but no stage', async (t) => {
  const { atOnce, plain, start, connect, rollout, viewOf } = await startSites(t);
  await atOnce(files(80));
  for (const id of shops) await start(id);
  await connect('shop-1', {}, 'copy');
  await eventually(async () => (await viewOf('shop-1'))?.clone?.position != null, {
    what: 'the clone',
    timeoutMs: 60_000,
  });
  await eventually(async () => (await plain(files(80))).code === 0, { what: 'a clone with the data to pass' });

  const line = `${files(81)} --bake 100ms`;
  t.regex(
    (await plain(line)).stderr,
    /the rollout is complete, but a second process with the id of 1 router \(shop-1\)/,
  );
  t.like(await rollout(), { state: 'completed' });
  t.like(await plain(line), { code: 1 });
  t.like(await plain(`${files(81).replace('apply', 'diff')} --routers`), { code: 1 });
});
