/** The count of received bytes reads private members of the NATS library, of `ws` and of Node's TLS sockets. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { arrivalsOn } from '../../../messaging/nats/dial/received-bytes.js';
import { startNatsServer } from '../../support/nats.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const authority = { name: 'test', ...makeAuthority('test', Date.now()) };
const { certificate, privateKey } = makeServerCertificate(authority, ['127.0.0.1'], Date.now());
const [caFile, certFile, keyFile] = [authority.certificate, certificate, privateKey].map((text) => {
  const path = join(temporaryDirectory('tls'), 'file.pem');
  writeFileSync(path, text);
  return path;
});
const tls = `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }`;

for (const [scheme, isWeb, isEncrypted] of [
  ['nats', false, false],
  ['tls', false, true],
  ['ws', true, false],
  ['wss', true, true],
] as const)
  test(`the beginning of a message counts as an arrival over ${scheme}://`, async (t) => {
    const webPort = await reservePort();
    const web = `websocket { listen: "127.0.0.1:${webPort}", handshake_timeout: "30s", ${isEncrypted ? tls : 'no_tls: true'} }`;
    const nats = await startNatsServer({ config: isWeb ? web : isEncrypted ? tls : '' });
    let bytesLeft = Number.MAX_SAFE_INTEGER;
    const proxy = createServer((near) => {
      const far = near.pipe(connect(isWeb ? webPort : Number(new URL(nats.url).port), '127.0.0.1'));
      for (const socket of [near, far]) socket.on('error', () => {}).on('close', () => near.destroy());
      far.on('data', (data: Buffer) => {
        near.write(data.subarray(0, bytesLeft));
        bytesLeft = Math.max(0, bytesLeft - data.length);
      });
    });
    await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
    const servers = [`${scheme}://127.0.0.1:${(proxy.address() as AddressInfo).port}`];
    const connection = await openConnection({
      servers,
      name: 'test',
      connectTimeoutMs: 30_000,
      ...(isEncrypted && { tls: { caFile } }),
    });
    t.teardown(() => nats.stop().then(() => connection.close()));
    connection.subscribe('large');
    // The first TLS records are small. After this message, 2,000 bytes are only a part of a record.
    connection.publish('large', new Uint8Array(200_000));
    await connection.flush();
    const hasArrived = arrivalsOn(connection);
    t.false(hasArrived());
    bytesLeft = 2_000;
    connection.publish('large', new Uint8Array(200_000));
    await eventually(hasArrived, { what: 'the first bytes' });
    t.is(connection.stats().inMsgs, 1);
  });
