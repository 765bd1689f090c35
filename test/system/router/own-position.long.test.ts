/** The position that the program of a directed router sees moves over the changes that do not concern the router. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { RouterModel } from '../../../messaging/clients/router/model-view.js';
import { connectRouter } from '../../../messaging/index.js';
import { hasReached } from '../../../messaging/rules/rollout/reports.js';
import { startCluster } from '../../../messaging/testing/index.js';
import { clusterFor, inSync, liveRouter } from './support/watched.js';

test('the answers to hellos and heartbeats advance the position, and the model is not saved again', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  const { entity } = cluster.put('router', 'r1');
  const first = await liveRouter(t, cluster, { scope: 'own' });
  await first.client.close();
  const read = () => readFileSync(join(first.directory, 'model.json'), 'utf8');
  const saved = read();
  const { position } = cluster.put('service', 'while-away');
  const { client } = await liveRouter(t, cluster, { scope: 'own', dataDirectory: first.directory });
  t.deepEqual(client.model.position, position);
  cluster.put('service', 'elsewhere');
  await inSync(t, cluster, client, () => [entity]);
  await client.close();
  t.is(read(), saved);
});

test('the position passes no missing change, and goes back only with the model', (t) => {
  const at = (index: number) => ({ timeline: { id: 't', epoch: 1 }, indexType: 'raft', index }) as const;
  const model = new RouterModel();
  model.replace([], at(5), null);
  model.extendReach(at(6), 9);
  t.deepEqual(model.reach, at(5));
  model.extendReach(at(5), 9);
  model.extendReach(at(5), 8);
  model.advance(at(7));
  t.deepEqual([model.position, model.reach], [at(7), at(9)]);
  model.replace([], at(3), null);
  t.deepEqual(model.reach, at(3));
});

test('after settled(), the position has reached every write, also after a migration and a restore', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ standalone: true, model: [{ kind: 'router', id: 'edge', name: 'edge' }] });
  t.teardown(() => cluster.close());
  const router = await connectRouter({ ...cluster.routerOptions('edge'), scope: 'own' });
  t.teardown(() => router.close());
  for (const step of ['settled', 'migrate', 'restore'] as const) {
    await cluster[step]();
    const { position } = await cluster.api.request('model.create', { kind: 'service', name: step });
    await cluster.settled();
    t.true(hasReached(router.model.position, position), step);
  }
});
