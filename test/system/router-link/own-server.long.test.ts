/** A router whose own NATS server, such as a leaf node, has no TLS, while the controllers advertise `tls://` addresses. */
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('after a restart, a router still reaches its configured server', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ controllers: 1, nodeArguments: ['--advertise', 'tls://127.0.0.1:1'] });
  const dataDirectory = temporaryDirectory('router');
  for (const start of ['first', 'second']) {
    const router = await connectRouter({
      cluster: cluster.name,
      id: 'edge',
      servers: [cluster.natsUrl],
      dataDirectory,
    });
    await router.whenLive();
    t.deepEqual(router.endpoints?.controllers[0].addresses, ['tls://127.0.0.1:1'], start);
    await router.close();
  }
  await cluster.end();
});
