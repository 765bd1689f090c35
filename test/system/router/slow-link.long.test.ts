/** Routers behind a proxy that carries 32 kbit/s with a round trip of 1.2 s. It loses nothing. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/admin/auth/certificate.js';
import { decodeToken, encodeToken } from '../../../console/admin/auth/token.js';
import { connectRouter, openConnection } from '../../../messaging/index.js';
import { realClock } from '../../../messaging/router/clock.js';
import { RouterLink } from '../../../messaging/router/connection/link.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { hasLoopbackHosts } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { enrol, tokenFor, world } from '../security/operator-world.js';

const [bytesPerMs, delayMs, packetBytes] = [4, 600, 1_400];

function carry(from: Socket, to: Socket): void {
  // Stands for the round trip in which TCP connects.
  let freeAtMs = performance.now() + 2 * delayMs;
  const packets: Buffer[] = [];
  from.on('error', () => {}).on('close', () => to.destroy());
  from.on('data', (data: Buffer) => {
    for (let at = 0; at < data.length; at += packetBytes) {
      const packet = data.subarray(at, at + packetBytes);
      packets.push(packet);
      freeAtMs = Math.max(freeAtMs, performance.now()) + packet.length / bytesPerMs;
      setTimeout(() => to.write(packets.shift() ?? ''), freeAtMs + delayMs - performance.now()).unref();
    }
  });
}

async function slowLinkTo(target: number): Promise<string> {
  const port = await reservePort();
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    carry(near, far);
    carry(far, near);
  });
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${port}`;
}

function written(text: string): string {
  const path = join(temporaryDirectory('tls'), 'file.pem');
  writeFileSync(path, text);
  return path;
}

const authority = { name: 'test', ...makeAuthority('test', Date.now()) };
const { certificate, privateKey } = makeServerCertificate(authority, ['127.0.0.1'], Date.now());
const webPort = await reservePort();
const tls = `tls { cert_file: "${written(certificate)}", key_file: "${written(privateKey)}", timeout: 5 }`;
const nats = await startNatsServer({
  config: `websocket { listen: "127.0.0.1:${webPort}", handshake_timeout: "10s", ${tls} }`,
});
const plain = `nats://${await slowLinkTo(Number(new URL(nats.url).port))}`;
const cluster = await startCluster({ controllers: 1, natsUrl: nats.url, nodeArguments: ['--advertise', plain] });

const create = (kind: string, id: string, spec = {}) =>
  cluster.api.request('model.create', { kind, id, name: id, spec });
await eventually(() => create('configType', 'web.v1', { schema: {} }), { what: 'configs to be enabled' });
await Promise.all(Array.from({ length: 250 }, (_, at) => create('service', `s${at}`)));
await create('policy', 'all', { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#all'] });

const options = {
  id: 'encrypted',
  scope: 'own',
  servers: [`wss://${await slowLinkTo(webPort)}`],
  credentials: { tls: { caFile: written(authority.certificate) } },
} as const;

test.after.always(() => cluster.end().then(() => nats.stop()));

test('a router loads its part and keeps a large config over a slow WebSocket', async (t) => {
  t.timeout(300_000);
  const { id } = options;
  await create('config', id, { type: 'web.v1', data: { text: '' } });
  await create('router', id, { configs: [id] });
  const router = await connectRouter({ ...options, cluster: cluster.name, dataDirectory: temporaryDirectory(id) });
  t.teardown(() => router.close());
  const lengths: unknown[] = [];
  router.onConfig<{ text: string }>('web.v1', { apply: (data) => void lengths.push(data?.text.length) });
  await router.whenLive(120_000);
  t.is(router.model.size, 254);
  await eventually(() => lengths.length > 0, { what: 'the first config', timeoutMs: 120_000 });
  const phases: string[] = [];
  router.on('phase', (phase) => phases.push(phase));
  // This one message takes 15 s, which is longer than a ping may otherwise take.
  const patch = { spec: { data: { text: 'x'.repeat(60_000) } } };
  const { position } = await cluster.api.request('model.update', { kind: 'config', id, patch });
  const counts = async () =>
    (await cluster.api.request('routers.rollout', { position, routers: [id], lost: 'any' })).counts;
  await eventually(async () => (await counts()).pending === 0, { what: 'the report', timeoutMs: 120_000 });
  t.like(await counts(), { applied: 1 });
  t.deepEqual([lengths, phases.includes('disconnected')], [[0, 60_000], false]);
});

test('a trial connection succeeds although a round trip takes more than a second', async (t) => {
  t.timeout(120_000);
  const link = new RouterLink({
    cluster: cluster.name,
    router: 'trial',
    connection: {},
    servers: () => [[plain]],
    clock: realClock,
    handlers: {} as never,
  });
  link.quality.connected(2 * delayMs);
  t.true(await link.probe(null));
});

test("an operator's connection survives its first check on such a link", async (t) => {
  t.timeout(120_000);
  const connection = await openConnection({ servers: [plain], name: 'far', connectTimeoutMs: 30_000 });
  t.teardown(() => connection.close());
  await t.notThrowsAsync(connection.flush().then(() => connection.flush()));
});

(hasLoopbackHosts ? test : test.skip)('a router enrols and replaces its key over such a link', async (t) => {
  t.timeout(300_000);
  const [url = ''] = (await world()).urls;
  const servers = [`tls://${await slowLinkTo(Number(new URL(url).port))}`];
  const { code, stderr, config } = await enrol(encodeToken({ ...decodeToken(await tokenFor('far')), servers }));
  t.is(code, 0, stderr);
  t.like(await callQuorate(['router', 'rotate', '--config', config]), { code: 0 });
  const checked = await callQuorate(['check', 'nats', '--config', config], { timeoutMs: 120_000 });
  t.is(checked.code, 0, checked.stdout);
});
