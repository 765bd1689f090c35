/** Connects to a real nats-server with every kind of authentication that it can require, and tests its refusals. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { nkeys } from 'nats';
import { type ConnectionOptions, openConnection } from '../../../messaging/nats/connection.js';
import { lacksOf } from '../../../messaging/nats/credentials/security.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { createAccount } from './accounts.js';

const certificates = path.join(checkoutRoot, 'test', 'system', 'messaging', 'certificates');
const certificate = (name: string): string => path.join(certificates, name);

/** The servers wait a minute for a login, because the tests beside it can block this process for seconds. */
async function outcomeOf(options: Omit<ConnectionOptions, 'name'>): Promise<string> {
  try {
    const connection = await openConnection({ name: 'test', connectTimeoutMs: 20_000, ...options });
    await connection.rtt();
    await connection.close();
    return 'connected';
  } catch (error) {
    return error instanceof QuorateError ? error.code : String(error);
  }
}

test('a client connects with a user and a password, and is refused with a wrong or missing password', async (t) => {
  const { url } = await startNatsServer({ config: 'authorization { timeout: 60, user: "ann", password: "secret" }' });
  t.is(await outcomeOf({ servers: [url], user: 'ann', password: 'secret' }), 'connected');
  t.is(await outcomeOf({ servers: [url], user: 'ann', password: 'wrong' }), 'nats-refused');
  t.is(await outcomeOf({ servers: [url] }), 'nats-refused');
});

test('with `inOrder`, a client always connects to the first server of the list', async (t) => {
  const [own, other] = [await startNatsServer(), await startNatsServer()];
  for (let attempt = 0; attempt < 12; attempt += 1) {
    const connection = await openConnection({ name: 'test', servers: [own.url, other.url], inOrder: true });
    t.is(`nats://${connection.getServer()}`, own.url);
    await connection.close();
  }
});

test('a client connects with a token, and is refused with a wrong token', async (t) => {
  const { url } = await startNatsServer({ config: 'authorization { timeout: 60, token: "t0ken" }' });
  t.is(await outcomeOf({ servers: [url], token: 't0ken' }), 'connected');
  t.is(await outcomeOf({ servers: [url], token: 'other' }), 'nats-refused');
  t.is(await outcomeOf({ servers: [url], token: 'other', waitForServer: true }), 'nats-refused');
});

test('a client connects with an NKey seed file, and fails with an unknown key or a missing file', async (t) => {
  const pair = nkeys.createUser();
  const { url } = await startNatsServer({
    config: `authorization { timeout: 60, users: [ { nkey: ${pair.getPublicKey()} } ] }`,
  });
  const nkeySeedFile = path.join(temporaryDirectory('nkey'), 'seed');
  writeFileSync(nkeySeedFile, `${new TextDecoder().decode(pair.getSeed())}\n`, { mode: 0o600 });
  t.is(await outcomeOf({ servers: [url], nkeySeedFile }), 'connected');
  const stranger = path.join(temporaryDirectory('nkey'), 'seed');
  writeFileSync(stranger, nkeys.createUser().getSeed());
  t.is(await outcomeOf({ servers: [url], nkeySeedFile: stranger }), 'nats-refused');
  t.is(await outcomeOf({ servers: [url], nkeySeedFile: '/there/is/none' }), 'invalid-config');
});

test('a client connects with a creds file, and is refused without one', async (t) => {
  const account = createAccount();
  const { url } = await startNatsServer({ config: account.config });
  const credsFile = path.join(temporaryDirectory('creds'), 'user.creds');
  writeFileSync(credsFile, account.creds(), { mode: 0o600 });
  t.is(await outcomeOf({ servers: [url], credsFile }), 'connected');
  t.is(await outcomeOf({ servers: [url] }), 'nats-refused');
});

test('mutual TLS connects only with a trusted server certificate and a client certificate', async (t) => {
  const tls = `tls { cert_file: "${certificate('server.pem')}", key_file: "${certificate('server.key')}", ca_file: "${certificate('ca.pem')}", verify: true }`;
  const { port } = await startNatsServer({ config: tls });
  const servers = [`tls://127.0.0.1:${port}`];
  const own = { certFile: certificate('client.pem'), keyFile: certificate('client.key') };
  t.is(await outcomeOf({ servers, tls: { caFile: certificate('ca.pem'), ...own } }), 'connected');
  t.notRegex(
    await outcomeOf({ servers, tls: { caFile: certificate('ca.pem') }, connectTimeoutMs: 2_000 }),
    /connected/,
    'a client without a certificate',
  );
  t.notRegex(await outcomeOf({ servers, tls: own }), /connected/, 'a server that nobody vouches for');
});

test('the error for an unreachable server says whether the connection was refused or the host name is unknown', async (t) => {
  t.is(await outcomeOf({ servers: ['nats://127.0.0.1:1'] }), 'nats-unreachable');
  const refused = { instanceOf: QuorateError, message: /connection refused/ };
  await t.throwsAsync(openConnection({ name: 'test', servers: ['nats://127.0.0.1:1'], waitMs: 2_000 }), refused);
  // The label is too long for DNS, so no name server is queried.
  const nowhere = `nats://${'x'.repeat(64)}.invalid:4222`;
  const unknown = { instanceOf: QuorateError, message: /host name cannot be resolved/ };
  await t.throwsAsync(openConnection({ name: 'test', servers: [nowhere], waitMs: 2_000 }), unknown);
});

test('creds count as authentication, whether they are given as a file or as text', (t) => {
  const servers = ['tls://nats.example:4222'];
  t.deepEqual(lacksOf(servers, {}), ['authentication']);
  t.deepEqual(lacksOf(servers, { credsFile: 'admin.creds' }), []);
  t.deepEqual(lacksOf(servers, { creds: 'a JWT and a seed' }), []);
});
