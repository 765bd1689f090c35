import test from 'ava';
import { allRouters, routersPageLimit } from '../../../console/client/read-routers.js';
import { startCluster } from '../../support/cluster.js';
import { createFleet, fleetRouterId } from '../../support/fleet.js';
import { eventually } from '../../support/wait.js';

test('a page of routers with four programs each fits into one answer', async (t) => {
  t.timeout(300_000);
  const cluster = await startCluster({ standalone: true });
  const routers = routersPageLimit + 1;
  const configType = ['nginx.v1', 'haproxy.v1', 'dnsmasq.v1', 'rsyslog.v1'];
  const create = (kind: 'configType' | 'config' | 'router', name: string, spec: Record<string, unknown>) =>
    cluster.api.request('model.create', { kind, id: name, name, spec });
  for (const [at, type] of configType.entries()) {
    await create('configType', type, { schema: {} });
    await create('config', `config-${at}`, { type, data: {} });
  }
  for (let at = 0; at < routers; at += 1)
    await create('router', fleetRouterId(at), { configs: configType.map((_, index) => `config-${index}`) });
  const fleet = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], routers, scope: 'own', configType });
  t.teardown(() => fleet.end().then(() => cluster.end()));
  await fleet.start(120_000);
  const reporting = async () =>
    (await allRouters(cluster.api)).filter(({ applied }) => applied?.programs?.length === configType.length).length;
  await eventually(async () => (await reporting()) === routers, { what: 'all reports', timeoutMs: 120_000 });
  const page = await cluster.api.request('routers.list', { limit: routersPageLimit });
  t.is(page.routers.length, routersPageLimit);
});
