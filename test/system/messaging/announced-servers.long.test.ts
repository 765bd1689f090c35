/** Servers that NATS announces inside TLS, by an IP address that is not in their certificate. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificate.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { startNatsServer } from '../../support/nats.js';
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
