/** Routers behind a proxy that carries 32 kbit/s with a round trip of 1.2 s. It loses nothing. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { decodeToken, encodeToken } from '../../../console/auth/enrolment/token.js';
import { realClock } from '../../../messaging/clients/router/clock.js';
import { RouterLink } from '../../../messaging/clients/router/connection/link.js';
import { connectRouter, openConnection } from '../../../messaging/index.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { authIn, callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { hasLoopbackHosts, startFromFolder, startOperatorServers } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { enrol, tokenFor, world } from '../security/operator-world.js';

const slow = { bytesPerMs: 4, delayMs: 600 };
const packetBytes = 1_400;

function carry(from: Socket, to: Socket, { bytesPerMs, delayMs }: typeof slow): void {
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

async function slowLinkTo(target: number, link = slow): Promise<string> {
  const port = await reservePort();
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    carry(near, far, link);
    carry(far, near, link);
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
  link.quality.connected(2 * slow.delayMs);
  t.true(await link.probe());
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

(hasLoopbackHosts ? test : test.skip)('the link of a leaf node carries 200 KB at 128 kbit/s', async (t) => {
  t.timeout(300_000);
  const { store, urls } = await startOperatorServers('demo', 1);
  const auth = authIn(store);
  const [folder, port] = [join(store.directory, 'leaves', 'site'), await reservePort()];
  await auth('add', 'controller', 'n1');
  await auth('add', 'router', 'edge');
  await auth(
    'leaf',
    'site',
    '--host',
    '127.0.0.9',
    '--port',
    `${port}`,
    '--nats-folder',
    folder,
    '--state-folder',
    folder,
    '--routers',
    'edge',
  );
  const [file, leafPort] = [join(folder, 'nats-server.conf'), store.read().trust?.leafPort ?? 0];
  const proxy = await slowLinkTo(leafPort, { bytesPerMs: 16, delayMs: 50 });
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(`127.0.0.1:${leafPort}`, proxy));
  const leaf = await startFromFolder(folder);
  const open = (role: 'controller' | 'router', name: string, servers: readonly string[]) =>
    openConnection({
      servers,
      name,
      connectTimeoutMs: 30_000,
      credsFile: store.credsFile({ role, name }),
      tls: { caFile: store.authorityFile },
    });
  const [controller, router] = [
    await open('controller', 'n1', urls),
    await open('router', 'edge', [`tls://127.0.0.9:${port}`]),
  ];
  t.teardown(async () => void (await Promise.all([controller.close(), router.close()])));
  const [subject, sizes] = [subjectsOf('demo').routerDirect('edge'), new Set<number>()];
  router.subscribe(subject, { callback: (_, message) => void sizes.add(message.data.length) });
  const isLinked = (): boolean => {
    controller.publish(subject);
    return sizes.has(0);
  };
  await eventually(isLinked, { what: 'the link', timeoutMs: 120_000, show: leaf.logs });
  controller.publish(subject, randomBytes(200_000));
  await eventually(() => sizes.has(200_000) || /Stale/.test(leaf.logs()), { what: 'the message', timeoutMs: 120_000 });
  t.notRegex(leaf.logs(), /Stale/);
});
