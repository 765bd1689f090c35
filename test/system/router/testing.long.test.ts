/** `quorate/testing`, used as the author of a router would. The example router's test runs it from the installed package. */
import { existsSync } from 'node:fs';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { startCluster } from '../../../messaging/testing/index.js';
import { eventually } from '../../support/wait.js';

test('a router stays in sync with the test cluster through a migration, a restore, a leader kill and a NATS outage', async (t) => {
  t.timeout(240_000);
  // Settings of the user's shell must not reach the controllers.
  process.env['QUORATE_CONFIG'] = '/nowhere/production.yaml';
  const model = [{ kind: 'service', id: 'web', name: 'web' }];
  const cluster = await startCluster({ standalone: true, controllers: 3, model });
  t.teardown(() => cluster.close());
  const options = cluster.routerOptions('edge');
  await t.throwsAsync(cluster.settled({ timeoutMs: 100 }), { message: /not online: edge/ });
  const router = await connectRouter(options);
  t.teardown(() => router.close());
  const served = new Set<string>();
  router.onApply(({ type, entity }) => (type === 'deleted' ? served.delete(entity.id) : served.add(entity.id)));
  const serves = async (...ids: readonly string[]): Promise<void> => {
    t.is((await cluster.settled()).counts.applied, 1);
    t.deepEqual([...served], ids);
  };
  const create = (id: string) => cluster.api.request('model.create', { kind: 'service', id, name: id });
  await serves('web');

  await cluster.migrate();
  await create('db');
  await serves('web', 'db');
  t.is(router.model.position?.indexType, 'raft');

  await cluster.restore();
  await serves('web');

  const killed = await cluster.killLeader();
  await create('mail');
  await serves('web', 'mail');
  await cluster.restart(killed);

  await cluster.stopNats();
  await eventually(() => router.phase === 'disconnected', { what: 'the router to notice' });
  await cluster.startNats();
  await create('shop');
  await serves('web', 'mail', 'shop');

  await router.close();
  await eventually(async () => (await cluster.settled({ except: ['edge'] })).counts.applied === 0, {
    what: 'the leader to hear that the router has left',
  });
  await cluster.close();
  t.false(existsSync(options.dataDirectory));
});

test('bad options are refused with the reason', async (t) => {
  for (const controllers of [0, 1.5, 10])
    await t.throwsAsync(startCluster({ controllers }), { code: 'invalid-config' });
  await t.throwsAsync(startCluster({ controllers: 1, model: [{ kind: 'service', name: 'x', spec: { port: 1 } }] }), {
    message: /port/,
  });
});
