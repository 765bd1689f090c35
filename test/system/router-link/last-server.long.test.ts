/** A last server that NATS has announced by its IP address, and whose certificate has only a host name. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { connectRouterWith } from '../../../messaging/clients/router/client.js';
import { writeLastServer } from '../../../messaging/clients/router/disk/last-server.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { startNatsServer } from '../../support/nats.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const refusal = /not in the cert's list/;

for (const [title, configured, isLast, outcome] of [
  ['a last server is accepted under a configured name', 'nats.example', true, /^connected$/],
  ['a last server is refused under any other name', 'other.example', true, refusal],
  ['any other IP address must be in the certificate', 'nats.example', false, refusal],
] as const)
  test(title, async (t) => {
    const dataDirectory = temporaryDirectory('router');
    const file = (name: string, text: string): string => {
      writeFileSync(path.join(dataDirectory, name), text);
      return path.join(dataDirectory, name);
    };
    const authority = { ...makeAuthority('test', Date.now()), name: 'test' };
    const { certificate, privateKey } = makeServerCertificate(authority, ['nats.example'], Date.now());
    const config = `tls { cert_file: "${file('cert.pem', certificate)}", key_file: "${file('key.pem', privateKey)}" }`;
    const nats = await startNatsServer({ config });
    const server = `tls://127.0.0.1:${nats.port}`;
    if (isLast) await writeLastServer(dataDirectory, 'test', server);
    const messages: string[] = [];
    // The configured name is never dialled.
    const router = await connectRouterWith((options) => openConnection({ ...options, servers: [server] }), {
      cluster: 'test',
      id: 'r1',
      servers: [`tls://${configured}`],
      credentials: { tls: { caFile: file('ca.pem', authority.certificate) } },
      dataDirectory,
      log: (_level, message) => messages.push(message),
    });
    t.teardown(() => router.close().then(() => nats.kill()));
    const isOutcome = (message: string): boolean => message === 'connected' || message.includes(server);
    t.regex(await eventually(() => messages.find(isOutcome), { what: 'an attempt to connect' }), outcome);
  });
