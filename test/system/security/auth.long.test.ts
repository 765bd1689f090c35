/** Runs `quorate auth` from the command line. A real nats-server and a real controller use the files that it writes. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { makeAuthority, makeServerCertificate, serverDays } from '../../../console/auth/certificates/certificate.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import type { EntityChangeEvent } from '../../../messaging/wire/schemas/events.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { json, payloadKinds } from '../../faults/fuzz/payloads.js';
import { messageOf } from '../../faults/fuzz/sender.js';
import { callQuorate, callWorkflow, quorateWith } from '../../support/cli.js';
import { steadyLeader } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { reservePort } from '../../support/ports.js';
import { startQuorate } from '../../support/process.js';
import { seededRandom } from '../../support/random.js';
import { makeStore, type SecuredServer, startSecuredServer } from '../../support/secured.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const run = quorateWith([]);

const seedPattern = /\bSU[A-Z2-7]{56}\b/;

function seedsIn(directory: string): readonly string[] {
  return readdirSync(path.join(directory, 'seeds')).map((name) => path.join(directory, 'seeds', name));
}

async function refusalOf(secured: SecuredServer, seedFile: string): Promise<string> {
  const options = { servers: [secured.url], nkeySeedFile: seedFile, tls: { caFile: secured.store.authorityFile } };
  try {
    await (await openConnection({ ...options, name: 'test' })).close();
    return 'connected';
  } catch (error) {
    return error instanceof QuorateError ? error.code : String(error);
  }
}

test('auth init creates seeds that only the owner can read, prints none of them, and overwrites nothing', async (t) => {
  const directory = path.join(temporaryDirectory('auth'), 'prod');
  const made = await run(
    'auth',
    'init',
    '--mode=static',
    '--dir',
    directory,
    '--cluster',
    'prod',
    '--nats-host',
    'nats1,nats2,10.0.0.3,fd00::3',
  );
  t.is(made.code, 0, made.stderr);
  t.notRegex(made.stdout + made.stderr, seedPattern);
  const secret = [...seedsIn(directory), path.join(directory, 'ca.key'), path.join(directory, 'nats', 'server.key')];
  for (const file of secret) t.is(statSync(file).mode & 0o777, 0o600, file);
  t.is(statSync(directory).mode & 0o777, 0o700);
  t.is(seedsIn(directory).length, 5, 'three controllers, an admin, the registrar');
  for (const file of ['auth.json', 'nats/accounts.conf', 'nats/nats-server.conf'])
    t.notRegex(readFileSync(path.join(directory, file), 'utf8'), seedPattern, file);
  const before = readFileSync(path.join(directory, 'auth.json'), 'utf8');
  t.regex((await run('auth', 'init', '--dir', directory, '--cluster', 'prod')).stderr, /already-exists/);
  t.is(readFileSync(path.join(directory, 'auth.json'), 'utf8'), before);
});

test('generated certificates have the right host names, addresses, key usage, issuer and expiry', (t) => {
  const now = Date.UTC(2026, 5, 1);
  const authority = makeAuthority('Quorate test', now);
  const own = new X509Certificate(authority.certificate);
  t.true(own.ca);
  t.true(own.verify(own.publicKey));
  const hosts = ['nats1.example.com', '10.0.0.3', 'fd00::3', '::1'];
  const server = new X509Certificate(
    makeServerCertificate({ ...authority, name: 'Quorate test' }, hosts, now).certificate,
  );
  t.false(server.ca);
  t.true(server.verify(own.publicKey));
  t.true(server.checkIssued(own));
  t.is(server.checkHost('nats1.example.com'), 'nats1.example.com');
  t.is(server.checkHost('nats2.example.com'), undefined);
  for (const address of ['10.0.0.3', 'fd00::3', '::1']) t.is(server.checkIP(address), address);
  t.is(server.checkIP('10.0.0.4'), undefined);
  t.deepEqual(server.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  t.is(server.validToDate.getTime(), now + serverDays * 24 * 3_600_000);
  const late = new X509Certificate(makeAuthority('Quorate test', Date.UTC(2045, 0, 1)).certificate);
  t.is(late.validToDate.getUTCFullYear(), 2054, 'a year that two digits do not tell');
});

test('an operator cannot have the name of a controller, but a router can', async (t) => {
  const { directory } = await makeStore('demo', [{ role: 'controller', name: 'ctrl1' }]);
  t.regex((await run('auth', 'add', 'operator', 'ctrl1', '--dir', directory)).stderr, /already-exists/);
  t.regex((await run('auth', 'add', 'operator', 'registrar', '--dir', directory)).stderr, /already-exists/);
  t.is((await run('auth', 'add', 'router', 'ctrl1', '--dir', directory)).code, 0);
  t.is((await run('auth', 'add', 'controller', 'leader', '--dir', directory)).code, 2);
  t.regex((await run('auth', 'revoke', 'operator', 'nobody', '--dir', directory)).stderr, /not-found/);
});

test('auth rotate refuses a key that was generated elsewhere, and the commands that it suggests succeed', async (t) => {
  const { directory } = await makeStore('demo', [{ role: 'controller', name: 'ctrl1' }]);
  const here = ['--dir', directory];
  for (const [who, access] of [
    ['controller ctrl2', []],
    ['operator alice', ['--access', 'admin']],
  ] as const) {
    const given = [...access, '--public-key', createKeyPair().publicKey, ...here];
    t.is((await run('auth', 'add', ...who.split(' '), ...given)).code, 0);
    const refused = await run('auth', 'rotate', ...who.split(' '), ...here);
    const advice = [...refused.stderr.matchAll(/`quorate ([^`]*)`/g)].map(([, command = '']) => command);
    t.deepEqual(advice, [['auth revoke', who, ...here].join(' '), ['auth add', who, ...access, ...here].join(' ')]);
    const [revoked, added] = advice.map((command) => command.split(' '));
    t.regex((await run(...(revoked ?? []), '--yes')).stdout, /may still work/, 'no server runs');
    t.is((await run(...(added ?? []))).code, 0);
  }
});

test('with static keys, a script needs --yes to revoke a controller that the cluster may need', async (t) => {
  const here = ['--dir', path.join(temporaryDirectory('revoke'), 'auth')];
  await run('auth', 'init', '--mode', 'static', '--nats-port', `${await reservePort()}`, ...here);
  const revoke = (...flags: string[]) => run('auth', 'revoke', 'controller', 'ctrl1', ...here, ...flags);
  t.regex((await revoke()).stderr, /not known whether the cluster needs ctrl1.*not-confirmed/s);
  t.regex((await revoke('--yes')).stdout, /may still work/);
});

test('concurrent auth commands on one deployment all take effect', async (t) => {
  const { directory } = await makeStore('demo', []);
  const names = Array.from({ length: 4 }, (_, index) => `edge-${index}`);
  const all = await Promise.all(names.map((name) => run('auth', 'add', 'router', name, '--dir', directory)));
  t.deepEqual(
    all.map(({ code }) => code),
    names.map(() => 0),
  );
  const { stdout } = await run('auth', 'list', '--dir', directory, '--json');
  const { identities } = JSON.parse(stdout) as { identities: { name: string }[] };
  for (const name of names)
    t.true(
      identities.some((each) => each.name === name),
      name,
    );
});

/** One server and one controller, shared by the following tests. */
const running = (async () => {
  const secured = await startSecuredServer({
    cluster: 'demo',
    identities: [
      { role: 'controller', name: 'ctrl1' },
      { role: 'operator', name: 'alice', access: 'admin' },
      { role: 'operator', name: 'bob', access: 'read-only' },
    ],
  });
  const { store, url } = secured;
  const common = ['--nats', url, '--cluster', 'demo', '--tls-ca', store.authorityFile];
  const seed = (role: 'controller' | 'operator', name: string) => ['--nkey-seed-file', store.seedFile({ role, name })];
  const controller = await startQuorate([
    ...['node', '--id', 'ctrl1', '--data-dir', temporaryDirectory('ctrl1'), '--bootstrap', '--http', 'off'],
    ...steadyLeader,
    ...common,
    ...seed('controller', 'ctrl1'),
  ]);
  const connection = await secured.connect({ role: 'operator', name: 'alice' });
  const client = createApiClient({ connection, cluster: 'demo', from: 'alice' });
  await eventually(() => client.request('members.list', {}, { timeoutMs: 2_000 }).catch(() => undefined), {
    what: 'the controller to lead',
    show: () => controller.logs(),
  });
  return { secured, store, client, controller, auth: ['--dir', store.directory, '--nats', url], common, seed };
})();

test.serial(
  "a new operator can read but not write, and revoking the key closes only that operator's connection",
  async (t) => {
    t.timeout(120_000);
    const { auth, common, seed, secured, store } = await running;
    const added = await run('auth', 'add', 'operator', 'carol', ...auth, '--json');
    t.is(added.code, 0, added.stderr);
    t.like(JSON.parse(added.stdout), { access: 'read-only', seen: true, reload: { done: true } });
    const as = ['--as', 'carol', ...common, ...seed('operator', 'carol')];
    t.is((await run('members', ...as)).code, 0);
    const written = await run('model', 'create', 'service', '--name', 'web', ...as);
    t.is(written.code, 1);
    t.regex(written.stderr, /nats-refused/);
    // Carol's key cannot be used under another operator's name.
    t.is((await run('members', '--as', 'alice', ...common, ...seed('operator', 'carol'), '--timeout', '2s')).code, 1);

    const connection = await secured.connect({ role: 'operator', name: 'carol' });
    // Connections with valid keys stay open when another key is revoked.
    const stays = await secured.connect({ role: 'operator', name: 'bob' });
    const clientId = stays.info?.client_id;
    t.truthy(clientId);
    const closed = connection.closed();
    const seedFile = store.seedFile({ role: 'operator', name: 'carol' });
    const revoked = await run('auth', 'revoke', 'operator', 'carol', ...auth, '--json');
    t.like(JSON.parse(revoked.stdout), { seen: true, model: null }, revoked.stderr);
    await closed;
    t.false(existsSync(seedFile));
    const bob = createApiClient({ connection: stays, cluster: 'demo', from: 'bob' });
    const { members } = await bob.request('members.list', {}, { timeoutMs: 30_000 });
    t.deepEqual(
      members.map(({ id }) => id),
      ['ctrl1'],
    );
    t.is(stays.info?.client_id, clientId, 'after a reconnect, the server would have assigned a new id');
    await stays.close();
  },
);

test.serial('the author of a change is the owner of the key, whatever the message claims', async (t) => {
  t.timeout(120_000);
  const { client, secured } = await running;
  const heard: EntityChangeEvent[] = [];
  const stop = client.watchEvents((event) => {
    if (event.namespace === 'entityChange') heard.push(event);
  });
  const alice = await secured.connect({ role: 'operator', name: 'alice' });
  // The body claims another name, but the author is taken from the subject, which Alice's key restricts to her name.
  const claims = { by: 'bob', from: 'bob', author: 'bob' };
  const body = {
    v: 1,
    requestId: 'who-did-it',
    origin: 'bob@elsewhere',
    ...claims,
    params: { kind: 'service', name: 'signed' },
  };
  const inbox = { timeout: 30_000 };
  await alice.request(subjectsOf('demo').api('leader', 'alice', 'model.create'), JSON.stringify(body), inbox);
  const event = await eventually(() => heard.find(({ finalState }) => finalState?.name === 'signed'), {
    what: 'the event',
    timeoutMs: 60_000,
  });
  t.deepEqual(event.metadata?.author, { type: 'operator', id: 'alice', name: 'alice' });
  stop();
  await alice.close();
});

test.serial('a controller whose key is rotated reconnects without a restart', async (t) => {
  t.timeout(120_000);
  const { auth, client, controller, store, secured } = await running;
  const seedFile = store.seedFile({ role: 'controller', name: 'ctrl1' });
  const old = readFileSync(seedFile, 'utf8');
  const dryRun = await callQuorate(['auth', 'rotate', 'controller', 'ctrl1', '--dry-run', '--json', ...auth]);
  t.like(JSON.parse(dryRun.stdout), { mayRun: true }, 'it reads its seed from the folder, so it would not be cut off');
  const kept = await run('auth', 'rotate', 'controller', 'ctrl1', '--keep-old', ...auth, '--json');
  t.like(JSON.parse(kept.stdout), { seen: true, oldKeyIsGood: true }, kept.stderr);
  t.notRegex(kept.stdout + kept.stderr, seedPattern);
  t.not(readFileSync(seedFile, 'utf8'), old);
  const dropped = await run('auth', 'rotate', 'controller', 'ctrl1', '--drop-old', ...auth, '--json');
  t.is(dropped.code, 0, dropped.stderr);
  await controller.waitForLog('connected to NATS again');
  const requestId = newRequestId();
  t.truthy(
    await eventually(
      () => client.request('model.create', { kind: 'service', name: 'rotated' }, { requestId }).catch(() => undefined),
      {
        what: 'a write after the exchange',
        show: () => controller.logs(),
      },
    ),
  );
  t.notRegex(controller.logs(), seedPattern);
  t.is(await refusalOf(secured, seedFile), 'connected');
});

test.serial(
  'a router enrols once, is revoked, is refused by NATS and by the controllers, and enrols again',
  async (t) => {
    t.timeout(180_000);
    const { auth, client, secured, store } = await running;
    const registrar = await startQuorate(['auth', 'serve', ...auth]);
    await registrar.waitForLog('accepting enrolments');
    const tokenOf = async (): Promise<string> => {
      const given = await run('auth', 'enrol', 'router', 'edge-1', ...auth, '--json');
      t.is(given.code, 0, given.stderr);
      return (JSON.parse(given.stdout) as { token: string }).token;
    };
    const directory = path.join(temporaryDirectory('edge-1'), 'data');
    const superseded = await tokenOf();
    const token = await tokenOf();
    t.regex(
      (await run('router', 'enrol', '--token', superseded, '--data-dir', path.join(directory, 'late'))).stderr,
      /enrolment-refused/,
    );
    const done = await run('router', 'enrol', '--token', token, '--data-dir', directory);
    t.is(done.code, 0, done.stderr);
    t.notRegex(done.stdout + done.stderr + registrar.logs(), seedPattern);
    // An enrolment that fails has made a key too.
    for (const each of [directory, path.join(directory, 'late')])
      t.regex(readFileSync(path.join(each, '.gitignore'), 'utf8'), /^\/router\.seed\*$/m);
    t.is(
      (await run('router', 'enrol', '--token', token, '--data-dir', directory)).code,
      0,
      'again, after an interruption',
    );
    t.regex(
      (await run('router', 'enrol', '--token', token, '--data-dir', path.join(directory, 'twice'))).stderr,
      /enrolment-refused/,
    );

    const router = await startQuorate(['router', '--config', path.join(directory, 'quorate.yaml')]);
    const view = async () => (await client.request('routers.list', {})).routers.find(({ id }) => id === 'edge-1');
    await eventually(async () => (await view())?.online === true, {
      what: 'the router to be online',
      show: router.logs,
    });

    const revoked = await run('auth', 'revoke', 'router', 'edge-1', ...auth, '--json');
    t.like(JSON.parse(revoked.stdout), { model: 'disabled', reload: { done: true } }, revoked.stderr);
    await router.waitForLog(/refused the connection/);
    t.is(await refusalOf(secured, path.join(directory, 'router.seed')), 'nats-refused');
    const refused = await eventually(async () => (await view())?.refused ?? undefined, {
      what: 'the router to be refused',
    });
    t.regex(refused.message, /was revoked/);
    const withdrawn = await tokenOf();
    t.regex((await run('auth', 'revoke', 'router', 'edge-1', ...auth)).stdout, /^✔/);
    t.regex((await run('router', 'enrol', '--token', withdrawn, '--data-dir', directory)).stderr, /enrolment-refused/);

    // A revoked key is never accepted again, so the router creates a new one.
    t.is((await run('router', 'enrol', '--token', await tokenOf(), '--data-dir', directory)).code, 0);
    t.is(await refusalOf(secured, path.join(directory, 'router.seed.revoked')), 'nats-refused');
    await router.stop();
    const second = await startQuorate(['router', '--config', path.join(directory, 'quorate.yaml')]);
    await eventually(async () => (await view())?.online === true, {
      what: 'the router to be online again',
      show: second.logs,
    });
    await registrar.stop();
    const orphan = await run(
      'router',
      'enrol',
      '--token',
      await tokenForNobody(auth),
      '--data-dir',
      path.join(directory, 'x'),
    );
    t.regex(orphan.stderr, /auth serve/);
    t.is(store.read().enrolments.length, 1);
  },
);

async function tokenForNobody(auth: readonly string[]): Promise<string> {
  const { stdout } = await run('auth', 'enrol', 'router', 'edge-9', ...auth, '--json');
  return (JSON.parse(stdout) as { token: string }).token;
}

test.serial('an expired enrolment token is refused', async (t) => {
  t.timeout(120_000);
  const { auth } = await running;
  const { stdout } = await run('auth', 'enrol', 'router', 'edge-8', '--valid', '1s', ...auth, '--json');
  const { token, expiresAt } = JSON.parse(stdout) as { token: string; expiresAt: number };
  await eventually(() => Date.now() > expiresAt, { what: 'the token to expire' });
  const late = await run(
    'router',
    'enrol',
    '--token',
    token,
    '--data-dir',
    path.join(temporaryDirectory('edge-8'), 'data'),
  );
  t.regex(late.stderr, /expired/);
  // The registrar checks the expiry against its own clock, not the router's.
  const { enrolled } = await import('../../../console/auth/folder/deployment.js');
  const { store } = await running;
  const error = t.throws(() => enrolled(store.read(), 'edge-8', 'U', expiresAt), { instanceOf: QuorateError });
  t.is(error?.code, 'enrolment-refused');
});

test.serial(
  'join, verify, snapshot and transfer work with the generated permissions, without a violation',
  async (t) => {
    t.timeout(240_000);
    const { auth, client, common, seed, secured, store } = await running;
    t.is((await run('auth', 'add', 'controller', 'ctrl2', ...auth)).code, 0);
    const second = await startQuorate([
      ...['node', '--id', 'ctrl2', '--data-dir', temporaryDirectory('ctrl2'), '--http', 'off'],
      ...steadyLeader,
      ...common,
      ...seed('controller', 'ctrl2'),
    ]);
    await second.waitForLog('waiting to be joined');
    const as = ['--as', 'alice', ...common, ...seed('operator', 'alice'), '--timeout', '60s'];
    for (const words of [
      ['members', 'join', 'ctrl2', '--yes'],
      ['verify'],
      ['snapshot', 'create', '--node', 'ctrl1'],
      ['members', 'transfer', 'ctrl2', '--yes'],
      ['model', 'create', 'service', '--name', 'by-the-second'],
      ['status', '--json'],
    ]) {
      const { code, stderr } = await callWorkflow([...words, ...as]);
      // Two voters cause only a warning, so the exit code is still 0.
      t.is(code, 0, `${words.join(' ')}: ${stderr}\n${second.logs()}`);
    }
    t.is((await client.request('members.list', {})).leader, 'ctrl2');
    const ours = store.read().identities.filter(({ role }) => role === 'controller' || role === 'registrar');
    const refused = secured.process
      .logs()
      .split('\n')
      .filter((line) => / Violation /.test(line) && ours.some(({ publicKey }) => line.includes(publicKey)));
    t.deepEqual(refused, []);
  },
);

test.serial(
  "a controller with another controller's key exits with advice, and starts once it has its own key",
  async (t) => {
    t.timeout(120_000);
    const { auth, store, secured } = await running;
    const dataDirectory = temporaryDirectory('ctrl9');
    const startWithKeyOf = (name: string) => {
      const keys = ['--tls-ca', store.authorityFile, '--nkey-seed-file', store.seedFile({ role: 'controller', name })];
      const where = ['--cluster', 'demo', '--nats', secured.url, '--id', 'ctrl9', '--data-dir', dataDirectory];
      return startQuorate(['node', ...where, ...keys]);
    };
    const refused = await startWithKeyOf('ctrl1');
    t.is((await refused.waitForExit(60_000)).code, 1);
    t.regex(refused.stderr(), /`quorate auth add controller ctrl9`/);
    t.is((await run('auth', 'add', 'controller', 'ctrl9', ...auth)).code, 0);
    const accepted = await startWithKeyOf('ctrl9');
    await accepted.waitForLog('blank: waiting to be joined', 60_000);
    await accepted.stop();
  },
);

/**
 * A non-local address for testing the `--insecure` guard. The kernel refuses TCP to a broadcast address, so no test can
 * connect to anything there.
 */
const elsewhere = '255.255.255.255:4222';

test('a non-local NATS address requires authentication and TLS, unless --insecure is given', async (t) => {
  const seed = (await makeStore('demo', [{ role: 'operator', name: 'alice', access: 'admin' }])).seedFile({
    role: 'operator',
    name: 'alice',
  });
  const far = ['--nats', `nats://${elsewhere}`, '--timeout', '1s'];
  const reasons = async (...args: readonly string[]): Promise<string> => (await run('status', ...args)).stderr;
  t.regex(await reasons(...far), /without authentication and without TLS \(insecure\)/);
  t.regex(await reasons(...far, '--nkey-seed-file', seed), /used without TLS \(insecure\)/);
  t.regex(await reasons('--nats', `tls://${elsewhere}`), /used without authentication \(insecure\)/);
  t.regex(await reasons('--nats', `nats://127.0.0.1:1,nats://${elsewhere}`), /\(insecure\)/);
  t.notRegex(await reasons(...far, '--insecure'), /\(insecure\)/);
  t.notRegex(
    await reasons('--nats', `tls://${elsewhere}`, '--timeout', '1s', '--nkey-seed-file', seed),
    /\(insecure\)/,
  );
  for (const host of ['127.0.0.1', '127.9.9.9', 'localhost', '[::1]'])
    t.notRegex(await reasons('--nats', `nats://${host}:1`, '--timeout', '1s'), /\(insecure\)/, host);
  const node = ['node', '--id', 'n1', '--data-dir', temporaryDirectory('n1')];
  t.regex((await run(...node, '--nats', `nats://${elsewhere}`)).stderr, /\(insecure\)/);
  // The guard also applies to a non-local address that is only advertised to routers.
  t.regex(
    (await run(...node, '--nats', 'nats://127.0.0.1:1', '--advertise', `nats://${elsewhere}`)).stderr,
    /\(insecure\)/,
  );
});

test('a controller that runs with --insecure is flagged at the top of quorate status and in its log', async (t) => {
  t.timeout(120_000);
  const nats = await startNatsServer();
  const where = ['--nats', nats.url, '--cluster', 'open'];
  const controller = await startQuorate([
    ...['node', '--id', 'n1', '--data-dir', temporaryDirectory('n1'), '--bootstrap', '--insecure', ...where],
    ...['--advertise', `nats://bob:hunter,2@${elsewhere}`],
  ]);
  const status = await eventually(
    async () => {
      const { stdout } = await run('status', ...where, '--timeout', '2s');
      return stdout.includes('n1') && stdout;
    },
    { what: 'its status', timeoutMs: 60_000, show: controller.logs },
  );
  const { controllers } = JSON.parse((await run('status', ...where, '--json')).stdout);
  t.deepEqual(controllers[0].addresses, [`nats://${elsewhere}`], 'a password is not advertised');
  t.regex(status.split('\n').slice(0, 4).join('\n'), /INSECURE: n1 uses NATS without authentication and without TLS/);
  await controller.waitForLog('"code":"insecure"');
  await controller.stop();
  await nats.stop();
});

test('malformed enrolment requests are refused without flooding the log, and the token still works afterwards', async (t) => {
  t.timeout(180_000);
  const token = { role: 'enrolment', name: 'edge-3' } as const;
  const secured = await startSecuredServer({ cluster: 'demo', identities: [token] });
  const registrar = await startQuorate(['auth', 'serve', '--dir', secured.store.directory, '--nats', secured.url]);
  await registrar.waitForLog('accepting enrolments');
  const connection = await secured.connect(token);
  const random = seededRandom(testSeed());
  const subject = subjectsOf('demo').enrolment('edge-3');
  const inbox = subjectsOf('demo').inbox('enrolment', 'edge-3');
  const honest = { v: 1, publicKey: `U${'A'.repeat(55)}` };
  const payloadBytesMax = connection.info?.max_payload ?? 0;
  const beganAt = performance.now();
  let answered = 0;
  connection.subscribe(`${inbox}.fuzz`, {
    callback: () => {
      answered += 1;
    },
  });
  const kinds = payloadKinds.filter((kind) => kind !== 'over-max-payload');
  for (const kind of kinds)
    for (let time = 0; time < 8; time += 1) {
      const real = { subject, data: json(honest) };
      const { data } = messageOf(kind, random, { subject, honest }, real, payloadBytesMax);
      connection.publish(subject, data, { reply: `${inbox}.fuzz` });
    }
  await connection.flush();
  await eventually(() => answered >= kinds.length * 8, { what: 'each to be answered', show: registrar.logs });
  await registrar.waitForLog('is not enrolled');
  const seconds = (performance.now() - beganAt) / 1000;
  const refusals = registrar
    .logs()
    .split('\n')
    .filter((line) => line.includes('is not enrolled'));
  t.true(refusals.length >= 1 && refusals.length <= seconds + 2, registrar.logs());
  const { publicKey } = createKeyPair();
  const answer = await connection.request(subject, JSON.stringify({ v: 1, publicKey }), { timeout: 30_000 });
  t.like(answer.json(), { ok: true }, registrar.logs());
  await connection.close();
  await registrar.stop();
});
