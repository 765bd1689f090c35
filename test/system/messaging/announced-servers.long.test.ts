/** Servers that NATS announces inside TLS, by an IP address that is not in their certificate. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { openConnection, toNatsOptions, trialsBeside } from '../../../messaging/nats/connection.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { addServers } from '../../../messaging/nats/dial/announced.js';
import { moveConnection } from '../../../messaging/nats/dial/move.js';
import { probeServer, readGreeting } from '../../../messaging/nats/probes/server-probe.js';
import { mayBeBalancer, searchServers } from '../../../messaging/nats/search/trials.js';
import type { Context } from '../../../node/server/context/index.js';
import { serverTrials } from '../../../node/server/fleet/enrolment/server-trials.js';
import { startNatsServer } from '../../support/nats.js';
import { reservePort } from '../../support/ports.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

function fileWith(text: string): string {
  const file = path.join(temporaryDirectory('tls'), 'file.pem');
  writeFileSync(file, text);
  return file;
}

const authority = { ...makeAuthority('test', Date.now()), name: 'test' };
const { certificate, privateKey } = makeServerCertificate(authority, ['localhost'], Date.now(), 'leaf');
const config = `
  tls { cert_file: "${fileWith(certificate)}", key_file: "${fileWith(privateKey)}" }
  lame_duck_grace_period: "4m"
  lame_duck_duration: "5m"`;

async function connectToOneOfTwo(t: ExecutionContext, inOrder: boolean) {
  const configured = await startNatsServer({ config, cluster: { name: 'test', routes: [] } });
  const address = `localhost:${configured.port}`;
  const tls = { caFile: fileWith(authority.certificate) };
  const connection = await openConnection({ name: 'test', servers: [address], tls, inOrder });
  // Every version of nats-server announces a server that joins later.
  const announced = await startNatsServer({ config, cluster: { name: 'test', routes: [configured.clusterUrl ?? ''] } });
  t.teardown(() => Promise.all([connection.close(), configured.kill(), announced.kill()]).then(() => {}));
  await eventually(() => connection.getServers().some(({ port }) => port === announced.port), {
    what: 'the announcement',
  });
  const reconnects: string[] = [];
  void (async () => {
    for await (const status of connection.status()) if (status.type === 'reconnect') reconnects.push(status.server);
  })();
  const nextServer = () => eventually(() => reconnects.shift(), { what: 'a reconnect' });
  return { connection, configured, address, fallback: `127.0.0.1:${announced.port}`, nextServer };
}

for (const inOrder of [false, true])
  test(`a client uses an announced server only if the configured one fails (inOrder: ${inOrder})`, async (t) => {
    const { connection, configured, address, fallback, nextServer } = await connectToOneOfTwo(t, inOrder);
    for (let cuts = 0; cuts < 3; cuts += 1) {
      await connection.reconnect();
      t.is(await nextServer(), address);
    }
    await configured.kill();
    t.is(await nextServer(), fallback);
  });

test('a client leaves a server in lame duck mode for an announced one', async (t) => {
  const { configured, fallback, nextServer } = await connectToOneOfTwo(t, false);
  process.kill(configured.pid, 'SIGUSR2');
  t.is(await nextServer(), fallback);
});

test('moves and further servers cost a connection no announced server, and no name of a certificate', async (t) => {
  const { connection, configured, address, fallback, nextServer } = await connectToOneOfTwo(t, true);
  const further = [`127.0.0.1:${await reservePort()}`, `127.0.0.1:${await reservePort()}`];
  const steps = await fc.sample(fc.constantFrom(address, fallback, ...further), { seed: testSeed(), numRuns: 8 });
  for (const server of [fallback, ...steps, ...further, address]) {
    if (further.includes(server)) addServers(connection, [server]);
    else {
      await moveConnection(connection, server, 30_000);
      t.is(await nextServer(), server);
    }
    t.like(
      connection.getServers().find(({ listen }) => listen === fallback),
      { gossiped: true, tlsName: 'localhost' },
    );
  }
  await configured.kill();
  t.is(await nextServer(), fallback);
});

test('the announced address of a server is no balancer, although the connection upgrades to TLS', async (t) => {
  const port = await reservePort();
  const address = `localhost:${port}`;
  const other = await startNatsServer({ config, cluster: { name: 'plain', routes: [] } });
  const cluster = { name: 'plain', routes: [other.clusterUrl ?? ''] };
  await startNatsServer({ port, config: `${config}\nclient_advertise: "${address}"`, cluster });
  await eventually(async () => (await readGreeting(address, 10_000))?.connect_urls.length === 2, { what: 'the route' });
  const connection = await openConnection({
    name: 'test',
    servers: [address],
    tls: { caFile: fileWith(authority.certificate) },
  });
  t.teardown(() => connection.close());
  t.deepEqual([mayBeBalancer(connection, [address]), mayBeBalancer(connection, ['lb:4222'])], [false, true]);
});

test('a revocation is tried on the announced servers, although the connection upgrades to TLS', async (t) => {
  const own = makeServerCertificate(authority, ['127.0.0.1'], Date.now(), 'leaf');
  const config = `tls { cert_file: "${fileWith(own.certificate)}", key_file: "${fileWith(own.privateKey)}" }`;
  const other = await startNatsServer({ config, cluster: { name: 'tried', routes: [] } });
  const { port } = await startNatsServer({ config, cluster: { name: 'tried', routes: [other.clusterUrl ?? ''] } });
  const address = `127.0.0.1:${port}`;
  await eventually(async () => (await readGreeting(address, 10_000))?.connect_urls.length === 2, { what: 'the route' });
  const nats = { servers: [address], tls: { caFile: fileWith(authority.certificate) } };
  const service = await openConnection({ name: 'test', ...nats });
  t.teardown(() => service.close());
  const block = (label: string, text: string) => `-----BEGIN ${label}-----\n${text}\n------END ${label}------\n`;
  const creds = `${block('NATS USER JWT', 'a.b.c')}\n${block('USER NKEY SEED', createKeyPair().seed)}`;
  const context = { config: { nats }, connections: { service }, cluster: 'demo', nodeId: 'n1' } as unknown as Context;
  const { servers } = await serverTrials(context)({ revoked: creds, valid: creds });
  t.is(new Set(servers.map(({ name }) => name)).size, 2);
});

test('a server that only offers TLS is probed with it, and its name is verified at each address', async (t) => {
  const { port } = await startNatsServer({ config: `${config}\nallow_non_tls: true` });
  const options = { name: 'test', servers: [`localhost:${port}`] };
  setDefaultCACertificates([authority.certificate]);
  const from = await openConnection(options);
  t.teardown(() => from.close());
  const reached: unknown[] = [];
  const lookup = async () => ['127.0.0.1', '::ffff:127.0.0.1'];
  await searchServers(
    { ...options, from, open: trialsBeside(from, options), lookup },
    ({ pin }) => reached.push(pin?.ip) > 0,
  );
  t.deepEqual(reached, ['127.0.0.1']);
  t.like(await probeServer(`localhost:${port}`, undefined, 10_000), { tls: { problem: null } });
});

test('only a given authority makes a connection trust intermediates, which is costly with the root store', (t) => {
  const tlsOf = (tls: object) => toNatsOptions({ name: 'test', servers: ['localhost'], tls }).tls;
  t.like(tlsOf({}), { allowPartialTrustChain: false });
  t.like(tlsOf({ caFile: fileWith(authority.certificate) }), { allowPartialTrustChain: true });
});
