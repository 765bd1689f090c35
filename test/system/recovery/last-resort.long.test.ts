/** Routers are the backup of last resort: restores a cluster from one router, as docs/guides/routers.md describes. */
import assert from 'node:assert';
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { callWorkflow, outputOf, productDefaults, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { hasAlarm } from '../../support/foreign-router.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const slowMs = 90_000;

test("after all controller disks and backups are lost, the model is recovered from a killed router's file", async (t) => {
  t.timeout(3 * slowMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 2, founding: true, routers: 1 });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  const call = quorateOn(cluster, { call: callWorkflow, env: productDefaults, timeoutMs: slowMs });
  const quorate = (...words: readonly string[]) => outputOf(call(...words));
  const hash = async () => (await api.request('model.hash', {}, { node: 'leader' })).entitiesSha256 ?? '';
  await api.request('model.create', { kind: 'router', id: 'r1', name: 'r1' });
  await api.request('model.create', { kind: 'service', id: 'web', name: 'Tür 東', tags: { zip: '01067' } });
  await api.request('model.update', { kind: 'service', id: 'web', patch: { tags: { site: 'berlin' } } });
  const spec = { type: 'Dial', serviceRoles: ['@web'], routerRoles: ['@r1'] };
  await api.request('model.create', { kind: 'policy', id: 'dial', name: 'dial', spec });
  const before = await hash();
  const { dataDirectory } = cluster.router('r1');
  const rescued = join(temporaryDirectory(), 'rescued.json');
  await eventually(
    () => {
      copyFileSync(join(dataDirectory, 'model.json'), rescued);
      return readFileSync(rescued, 'utf8').includes(before);
    },
    { what: 'the router to save the model' },
  );

  await Promise.all(['r1', 'n1', 'n2'].map((id) => cluster.kill(id)));
  for (const id of ['n1', 'n2']) rmSync(cluster.node(id).dataDirectory, { recursive: true });
  const router = await connectRouter({ cluster: cluster.name, id: 'r1', servers: [cluster.natsUrl], dataDirectory });
  t.teardown(() => router.close());
  t.deepEqual([router.model.size, router.stale !== null], [3, true]);

  await Promise.all(['n1', 'n2'].map((id) => cluster.restart(id)));
  await cluster.waitUntil(({ size }) => size === 2, 'both controllers to start', slowMs);
  await cluster.waitUntil(hasAlarm('earlier-cluster'), 'the controllers to hear the router', slowMs);
  await quorate('bootstrap', '--yes', '--i-understand', cluster.name);
  await cluster.waitUntil(hasAlarm('routers-not-following'), 'the router to keep its model', slowMs);
  const imported = JSON.parse(await quorate('import', rescued, '--yes', '--wait', '--json'));
  t.regex(imported.warnings.join(), /only after `quorate routers adopt`: r1/);
  t.regex(imported.warnings.join(), /nobody has confirmed the change: .* have not been adopted yet/);
  t.is(await hash(), before);

  const changes: unknown[] = [];
  router.on('change', (change) => changes.push(change));
  await quorate('routers', 'adopt', '--yes', '--i-understand', cluster.name);
  await router.whenLive();
  t.deepEqual([changes, router.stale], [[], null], 'the program notices nothing');
  await api.request('model.create', { kind: 'service', id: 'new', name: 'new' });
  await eventually(() => router.model.get('service', 'new'), { what: 'the router to follow the new cluster' });

  // A router that follows this cluster is awaited, whatever timeline the file has.
  await api.request('model.delete', { kind: 'policy', id: 'dial' });
  router.onApply(({ type, entity }) => assert(type === 'deleted' || entity.kind !== 'policy', 'no policy is wanted'));
  const again = await call('import', rescued, '--yes');
  t.regex(`${again.code} ${again.stderr}`, /^1 .*change-rejected.*routers retry r1/s);
});
