/** Real NATS servers: their failures in the status, and the renewal of their certificate authority. */

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import {
  type Certificate,
  extendAuthority,
  makeAuthority,
  makeServerCertificate,
} from '../../../console/auth/certificates/certificate.js';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { connectRouter } from '../../../messaging/clients/router/client.js';
import { connect, openConnection } from '../../../messaging/nats/connection.js';
import { isRenewalOf } from '../../../messaging/nats/credentials/authority-renewal.js';
import { expiryOf } from '../../../messaging/nats/credentials/certificates.js';
import { ServerInspector } from '../../../messaging/nats/probes/server-inspector.js';
import { dayMs } from '../../../messaging/util/time-units.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { reservePort } from '../../support/ports.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 45_000;
const name = 'Quorate lab';
/** The time at which an authority with so many days left was created. */
const createdFor = (daysLeft: number): number => Date.now() - (3_650 - daysLeft) * dayMs;
const read = (file: string): string => readFileSync(file, 'utf8');

function written(text: string): string {
  const file = join(temporaryDirectory('pem'), 'file.pem');
  writeFileSync(file, text);
  return file;
}

const tlsConfig = ({ certificate, privateKey }: Certificate): string =>
  `tls { cert_file: "${written(certificate)}", key_file: "${written(privateKey)}", timeout: 10 }`;
const servedBy = (authority: Certificate, issuer = name): string =>
  tlsConfig(makeServerCertificate({ ...authority, name: issuer }, ['127.0.0.1'], Date.now()));

async function startController(flags: readonly string[]) {
  const http = `127.0.0.1:${await reservePort()}`;
  const own = ['--id', 'n1', '--bootstrap', '--data-dir', temporaryDirectory('n1'), '--http', http];
  const running = await startQuorate(['node', ...own, '--cluster', 'lab', ...flags]);
  return { stop: () => running.stop(), metrics: async () => (await fetch(`http://${http}/metrics`)).text() };
}

/** Waits until the reasons with these codes, one on each line, match. */
async function reports(flags: readonly string[], codes: RegExp, wanted: RegExp): Promise<void> {
  let last = '';
  const matches = async (): Promise<boolean> => {
    last = (await callQuorate(['status', '--json', '--cluster', 'lab', ...flags])).stdout;
    const { health, controllers } = JSON.parse(last);
    const reasons: { code: string; sentence: string }[] = health.reasons;
    const text = reasons.flatMap(({ code, sentence }) => (codes.test(code) ? sentence : [])).join('\n');
    return health.takesWrites === true && controllers[0].natsServers !== undefined && wanted.test(text);
  };
  await eventually(matches, { what: `the status to match ${wanted}`, timeoutMs, show: () => last });
}

test.serial('the status names a NATS server that has no route, is dead or hangs, until it is back', async (t) => {
  t.timeout(150_000);
  const first = await startNatsServer({ cluster: { name: 'c', routes: [] } });
  const apart = await startNatsServer({ cluster: { name: 'c', routes: [] } });
  const controller = await startController(['--nats', `${first.url},${apart.url}`]);
  const missing = (wanted: RegExp) => reports(['--nats', first.url], /nats-server-missing/, wanted);
  const third = await startNatsServer({ cluster: { name: 'c', routes: [first.clusterUrl ?? ''] } });
  await missing(new RegExp(`:${apart.port} has no route to the others; 2 of 3`));
  await apart.kill();
  await missing(new RegExp(`:${apart.port} does not answer`));
  t.regex(await controller.metrics(), new RegExp(`quorate_nats_server_up.*:${apart.port}"} 0`));
  await startNatsServer({ port: apart.port, cluster: { name: 'c', routes: [first.clusterUrl ?? ''] } });
  await missing(/^$/);
  third.pause();
  await missing(new RegExp(`:${third.port} does not answer`));
  third.resume();
  await controller.stop();
});

test.serial('an expiring authority is reported and renewed, and online and offline routers follow', async (t) => {
  t.timeout(150_000);
  const store = new AuthStore(join(temporaryDirectory('auth'), 'keys'));
  const port = await reservePort();
  store.create({
    cluster: 'lab',
    hosts: ['127.0.0.1'],
    port,
    now: createdFor(5),
    reloadCommand: null,
    natsFolder: null,
  });
  const renew = async (...flags: string[]) =>
    (await callQuorate(['auth', 'certificate', '--dir', store.directory, ...flags])).stdout;
  const config = () =>
    tlsConfig({
      certificate: read(join(store.natsFolder, 'server.pem')),
      privateKey: read(join(store.natsFolder, 'server.key')),
    });
  t.regex(await renew(), /valid for 5 days.*auth certificate --authority/s);
  const old = read(store.authorityFile);
  const nats = await startNatsServer({ port, config: config() });
  const ofController = written(old);
  const flags = ['--nats', nats.url, '--tls-ca', ofController];
  const controller = await startController(flags);
  await reports(flags, /-expires$/, /authority .* expires in 5 days.*\n.*certificate of NATS server .* in 5 days/);
  const metrics = await controller.metrics();
  for (const what of ['certificate', 'authority'])
    t.regex(metrics, new RegExp(`quorate_nats_${what}_expiry.* ${expiryOf(new X509Certificate(old)) / 1_000}\n`));
  const startRouter = async (id: string, authority: string) => {
    const caFile = written(authority);
    const router = await connectRouter({
      id,
      cluster: 'lab',
      servers: [nats.url],
      dataDirectory: temporaryDirectory(id),
      credentials: { tls: { caFile } },
    });
    t.teardown(() => router.close());
    await router.whenLive(timeoutMs);
    return caFile;
  };
  const online = await startRouter('online', old);

  t.regex(await renew('--authority'), /valid for 730 days.*authority is renewed/s);
  await nats.restart(config());
  await reports(flags, /-expires$/, /^The certificate authority [^\n]*$/);
  writeFileSync(ofController, read(store.authorityFile));
  await reports(flags, /-expires$/, /^$/);

  const plainClient = async (ca: string) => (await connect({ servers: nats.url, tls: { ca } })).close();
  await t.notThrowsAsync(plainClient(old), 'any client works with the old file until it expires');
  const expired = extendAuthority(store.authority('lab'), createdFor(-200)).certificate;
  await t.throwsAsync(plainClient(expired), { message: /expired/ });
  const files = [online, await startRouter('offline', expired)];
  await eventually(() => files.every((file) => read(file) === read(store.authorityFile)), {
    what: 'both routers to save the renewed authority',
    timeoutMs,
  });
  await controller.stop();
});

test.serial('a connection whose authority expires during an outage returns when the server is renewed', async (t) => {
  const authority = { ...makeAuthority(name, Date.now()), name };
  const nats = await startNatsServer({ config: servedBy(authority) });
  const caFile = written(authority.certificate);
  const connection = await openConnection({
    name: 'test',
    servers: [nats.url],
    tls: { caFile },
    onConnectFailure: () => {},
  });
  t.teardown(() => connection.close());
  const before = connection.info?.server_id;
  writeFileSync(caFile, extendAuthority(authority, createdFor(-1)).certificate);
  await nats.restart();
  const isBack = () =>
    connection.rtt().then(
      () => connection.info?.server_id !== before,
      () => false,
    );
  t.true(await eventually(isBack, { what: 'the connection to return', timeoutMs }));
});

test.serial(
  'an expired authority is not renewed by another key, after a year, or if it is not of Quorate',
  async (t) => {
    const renewed = (held: Certificate, issuer = name) => extendAuthority({ ...held, name: issuer }, Date.now());
    const [recent, ancient, foreign] = [
      makeAuthority(name, createdFor(-1)),
      makeAuthority(name, createdFor(-366)),
      makeAuthority('Other', createdFor(-1)),
    ];
    for (const [held, config] of [
      [recent, servedBy(makeAuthority(name, Date.now()))],
      [ancient, servedBy(renewed(ancient))],
      [foreign, servedBy(renewed(foreign, 'Other'), 'Other')],
    ] as const) {
      const nats = await startNatsServer({ config });
      const opening = openConnection({ name: 'test', servers: [nats.url], tls: { caFile: written(held.certificate) } });
      await t.throwsAsync(opening, { message: /not signed by a trusted authority|authority in .* has expired/ });
      await nats.stop();
    }
    const [held, offered] = [new X509Certificate(recent.certificate), new X509Certificate(renewed(recent).certificate)];
    const misSigned = Buffer.from(offered.raw);
    misSigned.writeUInt8(misSigned.readUInt8(misSigned.length - 1) ^ 1, misSigned.length - 1);
    t.true(isRenewalOf(held, offered, Date.now()));
    t.false(isRenewalOf(held, new X509Certificate(misSigned), Date.now()));
    t.false(isRenewalOf(offered, held, Date.now()));
    t.throws(() => servedBy(recent), { message: /authority expired on/ });
    t.throws(() => renewed({ ...recent, privateKey: ancient.privateKey }), {
      message: /not the certificate of ca.key/,
    });
  },
);

test.serial('probes leave no errors in the log of a server that demands TLS and a login', async (t) => {
  const authority = makeAuthority(name, Date.now());
  const nats = await startNatsServer({
    config: `${servedBy(authority)}\nauthorization { token: secret, timeout: 10 }`,
  });
  const inspector = new ServerInspector({ caFile: written(authority.certificate) });
  for (let probes = 0; probes < 10; probes += 1) t.is((await inspector.inspect(nats.url)).status.state, 'up');
  await nats.stop();
  t.notRegex(nats.logs(), /\[ERR\]/);
});
