/** A rollout waits for a canary if all routers that could test its data are offline. */

import test from 'ava';
import { eventually } from '../../../messaging/testing/wait.js';
import { apply, config, harmful, site, startSites } from './sites.js';

const shops = ['shop-1', 'shop-2', 'shop-3'];
const files = (port: number, hubPort = 1) =>
  apply(
    config('web', port),
    config('hub', hubPort),
    site('hub', 'configs: [hub]'),
    ...shops.map((id) => site(id, 'configs: [web]')),
  );

for (const policy of ['clear', 'set --stages 1,25%,100% --bake 100ms'])
  test(`after \`policy ${policy}\`, the first shop that comes online is the only canary`, async (t) => {
    const { atOnce, plain, start, loaded, rollout } = await startSites(t);
    await atOnce(files(80));
    for (const id of shops) await (await start(id))();
    await atOnce(`rollout policy ${policy}`);
    loaded.length = 0;

    const waits = await plain(`${files(harmful)} --bake 100ms --wait-timeout 2s`);
    t.is(waits.code, 0, waits.stderr);
    t.regex(waits.stdout, /stage 1 waits until one of.*waiting for a router to come online: shop-1, shop-2, shop-3/s);
    t.regex((await plain('rollout status')).stdout, /waiting for a router to come online/);
    await Promise.all([start('shop-3'), start('shop-2')]);
    await eventually(async () => (await rollout())?.state === 'undone', { what: 'the undo' });
    await start('shop-1');
    t.is(new Set(loaded.filter((each) => each.endsWith(`${harmful}`))).size, 1, loaded.join());
  });

test('the online part of a commit keeps its stages, and a later commit replaces the waiting rollout', async (t) => {
  const { atOnce, plain, start, loaded, rollout } = await startSites(t);
  await atOnce(files(80));
  await start('hub');
  for (const id of shops) await (await start(id))();
  loaded.length = 0;

  t.regex(
    (await plain(`${files(81, 2)} --bake 100ms`)).stdout,
    /3 stages \(1 \+ 0 \+ 3 routers\).*continues on the leader/s,
  );
  t.deepEqual(loaded, ['hub 2']);
  t.regex((await plain(`${files(82, 2)} --bake 100ms`)).stdout, /continues on the leader/);
  await start('shop-2');
  await eventually(async () => (await rollout())?.state === 'completed', { what: 'the completion' });
  await start('shop-1');
  t.like(await plain(`${files(82, 2)} --bake 100ms`), { code: 0 });
  t.deepEqual(loaded, ['hub 2', 'shop-2 82', 'shop-1 82']);
});
