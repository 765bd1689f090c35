/** Slow name servers, and limits of NATS that are lowered at run time. */

import dns from 'node:dns';
import test from 'ava';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { resolverOptions } from '../../../console/session/name-lookups.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { ServerInspector } from '../../../messaging/nats/probes/server-inspector.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { untilHealth } from '../../support/health.js';
import { startNatsServer } from '../../support/nats.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { eventually } from '../../support/wait.js';

test.serial('a client connects and reconnects although every lookup takes longer than an attempt', async (t) => {
  const server = await startNatsServer();
  const { lookup } = dns;
  t.teardown(() => void Object.assign(dns, { lookup }));
  const answer = [{ address: '127.0.0.1', family: 4 }];
  Object.assign(dns, {
    lookup: (_name: string, _options: object, done: (...args: unknown[]) => void) =>
      setTimeout(done, 1_200, null, answer),
  });
  const servers = [`nats://nats.test:${server.port}`];
  const connection = await openConnection({ servers, name: 'test', connectTimeoutMs: 500, waitMs: 30_000 });
  t.teardown(() => connection.close());
  const before = connection.info?.client_id;
  await connection.reconnect();
  await t.notThrowsAsync(
    eventually(() => (connection.info?.client_id ?? before) !== before, { what: 'the reconnect' }),
  );
});

test('a command never raises the limits of the resolver', (t) => {
  t.is(resolverOptions(60_000, ''), 'timeout:5 attempts:2');
  t.is(resolverOptions(4_000, 'options timeout:30 attempts:5'), 'timeout:2 attempts:2');
  t.is(resolverOptions(10_000, 'options rotate timeout:3\r\noptions\ttimeout:1 attempts:1'), 'timeout:1 attempts:1');
  t.is(resolverOptions(10_000, '# options timeout:1'), 'timeout:5 attempts:2');
});

test.serial('limits that are lowered at run time are named', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const untilNamed = (isNamed: boolean) =>
    untilHealth(
      cluster,
      'the limit',
      ({ reasons }) => reasons.some(({ code }) => code === 'nats-max-payload') === isNamed,
    );
  cluster.nats.reload('max_payload: 16384');
  await untilNamed(true);
  const write = await callQuorate([
    'model',
    'create',
    'configType',
    '--name',
    'large',
    '--set',
    `schema.title=${'x'.repeat(20_000)}`,
    ...where,
  ]);
  t.regex(write.stderr, /max_payload/);
  cluster.nats.reload('max_payload: 1048576');
  await untilNamed(false);
  cluster.nats.reload('max_connections: 1');
  await eventually(() => /nats-error.*max_connections/.test(cluster.node('n1').logs()), { what: 'the remedy' });
  t.notRegex(cluster.node('n1').logs(), /missing subjects/);
});

test.serial('a limit of connections is named behind TLS too', async (t) => {
  const {
    store,
    urls: [url = ''],
  } = await startOperatorServers('demo', 1, undefined, async (text) => `${text}max_connections: 1\n`);
  const credsFile = await addIdentity(store, { role: 'operator', name: 'admin', access: 'admin' }, Date.now());
  const options = { servers: [url], name: 'test', credsFile, tls: { caFile: store.authorityFile } };
  const first = await openConnection(options);
  t.teardown(() => first.close());
  await t.throwsAsync(openConnection(options), { message: /maximum connections exceeded/i });
  t.like((await new ServerInspector(options.tls).inspect(url)).status, { state: 'down', full: true });
});

test.serial('a follower of events is told of a gap', async (t) => {
  const server = await startNatsServer();
  const follower = await startQuorate(['events', '--nats', server.url, '--cluster', 'demo']);
  t.teardown(() => void follower.kill());
  const isWarned = async () => follower.logs().includes('events may be missing') || void (await server.restart());
  await t.notThrowsAsync(eventually(isWarned, { what: 'the warning', intervalMs: 1_000, show: follower.logs }));
});
