/** A connection survives renewed credentials and servers that shut down, and reports why it is down. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { type ConnectionOptions, type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { expiriesOf } from '../../../messaging/nats/credentials/expiry.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startNatsServer } from '../../support/nats.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { createAccount } from './accounts.js';

function fileWith(text: string): string {
  const file = path.join(temporaryDirectory('secret'), 'secret');
  writeFileSync(file, text);
  return file;
}

async function open(t: ExecutionContext, options: Omit<ConnectionOptions, 'name'>) {
  const failures: string[] = [];
  const connection = await openConnection({
    name: 'test',
    onConnectFailure: ({ message }) => failures.push(message),
    ...options,
  });
  t.teardown(() => connection.close());
  const says = (pattern: RegExp) =>
    eventually(() => failures.some((each) => pattern.test(each)), { what: `${pattern}`, show: () => `${failures}` });
  return { connection, says };
}

function isUp(connection: NatsConnection): Promise<boolean> {
  return connection.rtt().then(
    () => true,
    () => false,
  );
}

for (const [who, patience] of [
  ['a controller', { waitForServer: true }],
  ['the console', { waitMs: 10_000 }],
] as const)
  test(`${who} survives a JWT that is renewed only after it has expired`, async (t) => {
    const account = createAccount();
    const { url } = await startNatsServer({ config: account.config });
    const expiresAt = Math.floor(Date.now() / 1_000) + 4;
    const credsFile = fileWith(account.creds({ expiresAt }));
    t.like(expiriesOf({ credsFile }), [{ expiresAt: expiresAt * 1_000 }]);
    const { connection, says } = await open(t, { servers: [url], credsFile, ...patience });
    await says(/Authorization Violation.*; the JWT in .* expired at /);
    writeFileSync(credsFile, account.creds());
    await eventually(() => isUp(connection), { what: 'the connection with the new JWT' });
    t.deepEqual(expiriesOf({ credsFile }), []);
  });

test('a changed token or password file is read at the next reconnect, and an empty file is ignored', async (t) => {
  const ways = [
    { config: (secret: string) => `authorization { token: ${secret} }`, given: (tokenFile: string) => ({ tokenFile }) },
    {
      config: (secret: string) => `authorization { user: ann, password: ${secret} }`,
      given: (passwordFile: string) => ({ user: 'ann', passwordFile }),
    },
  ];
  for (const { config, given } of ways) {
    const nats = await startNatsServer({ config: config('old') });
    const file = fileWith('old\n');
    const { connection } = await open(t, { servers: [nats.url], waitForServer: true, ...given(file) });
    for (const [inFile, onServer] of [
      ['', 'old'],
      ['new\r\n', 'new'],
    ] as const) {
      const before = connection.info?.server_id;
      writeFileSync(file, inFile);
      await nats.restart(config(onServer));
      await eventually(async () => connection.info?.server_id !== before && (await isUp(connection)), {
        what: `the login with ${onServer}`,
      });
    }
  }
  t.pass();
});

test('a failed connection reports its cause: connection refused, a missing certificate, or the connection limit', async (t) => {
  const pem = (name: string): string => path.join(checkoutRoot, 'test', 'system', 'messaging', 'certificates', name);
  const tls = (more: string): string =>
    `tls { cert_file: "${pem('server.pem')}", key_file: "${pem('server.key')}", ca_file: "${pem('ca.pem')}", ${more} }`;
  const nats = await startNatsServer({ config: tls('verify: false') });
  const { says } = await open(t, { servers: [nats.url], waitForServer: true, tls: { caFile: pem('ca.pem') } });
  await nats.stop();
  await says(/connection refused/);
  await nats.restart(tls('verify: true'));
  await says(/refused the connection: .*certificate/);

  const account = createAccount({ conn: 1 });
  const options = {
    servers: [(await startNatsServer({ config: account.config })).url],
    credsFile: fileWith(account.creds()),
  };
  const first = await open(t, options);
  const failures: string[] = [];
  const second = open(t, {
    ...options,
    waitForServer: true,
    onConnectFailure: ({ message }) => failures.push(message),
  });
  const isExplained = (): boolean => failures.some((each) => /maximum account active connections exceeded/i.test(each));
  t.true(await eventually(isExplained, { what: 'the reason while the first attempt goes on' }));
  await first.connection.close();
  await second;
});

test('the "maximum connections exceeded" error is reported although the server closes the socket at once', async (t) => {
  const servers = [(await startNatsServer({ config: 'max_connections: 1' })).url];
  await open(t, { servers });
  await t.throwsAsync(openConnection({ name: 'test', servers }), { message: /maximum connections exceeded/ });
});

/** The server keeps its connections for longer than the test runs. */
const slowShutdown = 'lame_duck_grace_period: "4m"\nlame_duck_duration: "5m"';

test('a client leaves a server in lame duck mode as soon as another server accepts the client', async (t) => {
  const [old, other] = [await startNatsServer({ config: slowShutdown }), await startNatsServer()];
  await other.stop();
  const { connection } = await open(t, { servers: [old.url, other.url], inOrder: true, waitForServer: true });
  const events: string[] = [];
  void (async () => {
    for await (const { type } of connection.status()) events.push(type);
  })();
  process.kill(old.pid, 'SIGUSR2');
  await eventually(() => events.includes('ldm'), { what: 'the announcement' });
  t.true(await isUp(connection));
  t.false(events.includes('disconnect'));
  await other.restart();
  await eventually(async () => `nats://${connection.getServer()}` === other.url && (await isUp(connection)), {
    what: 'the move',
  });
  t.true(old.isRunning());
  await old.kill();
});
