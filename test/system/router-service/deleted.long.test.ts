import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

test('a router that is deleted while it is disabled stays refused, until the remedy is followed', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { api, name, natsUrl } = cluster;
  await cluster.waitUntil((all) => all.get('n1')?.gates.includes('deleted-routers') === true, 'the feature');
  await api.request('model.create', { kind: 'router', id: 'edge', name: 'edge', spec: { disabled: true } });
  await api.request('model.delete', { kind: 'router', id: 'edge' });
  const router = await connectRouter({
    cluster: name,
    id: 'edge',
    servers: [natsUrl],
    dataDirectory: temporaryDirectory('edge'),
  });
  t.teardown(() => router.close());
  const refusal = await eventually(async () => (await api.request('routers.list', {})).routers[0]?.refused, {
    what: 'the refusal',
  });
  t.is(refusal.message, 'the router edge was disabled, and then deleted');
  const remedy = refusal.remedy.replace(/.*: quorate /, '').split(' ');
  t.is((await callQuorate([...remedy, '--nats', natsUrl, '--cluster', name])).code, 0);
  await t.notThrowsAsync(router.whenLive());
});
