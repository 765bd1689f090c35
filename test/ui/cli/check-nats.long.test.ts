/**
 * `quorate check nats`: how it evaluates its facts, and its results on real servers with good and bad configurations.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import * as z from 'zod';
import type { NatsFacts, ServerFacts } from '../../../console/inspect/nats-check/facts.js';
import { judgeNats, serverCount } from '../../../console/inspect/nats-check/judge.js';
import { findingSchema } from '../../../messaging/wire/schemas/operations.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { runQuorate } from '../../support/process.js';
import { startSecuredServer } from '../../support/secured.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { createAccount } from '../../system/messaging/accounts.js';

const outputSchema = z.object({
  role: z.string(),
  name: z.string(),
  servers: z.array(z.object({ url: z.string(), version: z.string().nullable(), tls: z.boolean().nullable() })),
  findings: z.array(findingSchema),
});

async function check(t: ExecutionContext, ...args: readonly string[]) {
  const { code, stdout, stderr } = await callQuorate(['check', 'nats', '--json', '--timeout', '20s', ...args], {
    timeoutMs: 60_000,
  });
  t.not(stdout, '', stderr);
  const said = outputSchema.parse(JSON.parse(stdout));
  t.is(code, said.findings.some(({ outcome }) => outcome === 'fail') ? 1 : 0);
  // Round trips depend on the load of the machine.
  const findings = said.findings.filter((each) => each.check !== 'nats-round-trip');
  const fails = findings.some(({ outcome }) => outcome === 'fail');
  const found = (name: string) => findings.filter((each) => each.check === name);
  return { fails, ...said, findings, found, outcomes: (name: string) => found(name).map(({ outcome }) => outcome) };
}

// ------------------------------------------------------------------------------------------------------------ judgement

const now = Date.parse('2026-11-21T12:00:00Z');
const days = (count: number): number => now + count * 86_400_000 + 1_000;

const limits = { payloadBytes: 1_048_576, subscriptions: 32, connections: 10 };

function server(
  change: Partial<ServerFacts> = {},
  info: Partial<Extract<ServerFacts['probe'], { ok: true }>['value']['info']> = {},
): ServerFacts {
  return {
    url: 'nats://10.0.0.1:4222',
    isLoopback: false,
    probe: {
      ok: true,
      value: {
        info: {
          server_id: 'A',
          server_name: 'a',
          version: '2.12.7',
          max_payload: 1_048_576,
          auth_required: true,
          tls_required: true,
          tls_available: true,
          cluster: 'c',
          connect_urls: ['10.0.0.1:4222', '10.0.0.2:4222'],
          ...info,
        },
        tls: { certificates: [{ subject: 'nats.example', expiresAt: days(200) }], problem: null },
      },
    },
    connection: { ok: true, roundTripMs: 1, denied: [], notTried: [], limits },
    ...change,
  };
}

const second = server({ url: 'nats://10.0.0.2:4222' }, { server_id: 'B', server_name: 'b' });
const facts = (change: Partial<NatsFacts> = {}): NatsFacts => ({
  now,
  role: 'controller',
  name: 'n1',
  servers: [server(), second],
  ownCertificates: [],
  routes: [
    { from: 'nats://10.0.0.1:4222', to: 'nats://10.0.0.2:4222', ms: 0.5 },
    { from: 'nats://10.0.0.2:4222', to: 'nats://10.0.0.1:4222', ms: 0.7 },
  ],
  ...change,
});

const judged = (change: Partial<NatsFacts>): readonly string[] =>
  judgeNats(facts(change))
    .filter(({ outcome }) => outcome !== 'ok')
    .map(
      ({ outcome, check, sentence, remedy }) =>
        `${outcome} ${check}: ${sentence}${remedy === '' ? ' WITHOUT REMEDY' : ''}`,
    );

test('correctly configured servers cause no warning or failure', (t) => {
  t.deepEqual(judged({}), []);
});

test('the summary counts servers, not addresses', (t) => {
  t.is(serverCount(facts({ servers: [server(), second, server({ url: 'nats://balancer' })] })), 2);
  t.is(serverCount(facts({ servers: [server()], serversReached: 3 })), 3);
});

test('a slow link is no problem for a router, and a timeout is not called a refusal', (t) => {
  const over = (connection: ServerFacts['connection']) =>
    judged({ role: 'router', servers: [server({ connection }), second] });
  t.deepEqual(over({ ok: true, roundTripMs: 1_200, denied: [], notTried: [], limits }), []);
  t.regex(
    over({ ok: false, code: 'nats-unreachable', reason: '', remedy: '', isTimeout: true }).join(),
    /did not finish in time/,
  );
});

test('each problem with a NATS server is reported with a remedy', (t) => {
  const one = (change: Partial<ServerFacts>, info = {}): readonly string[] =>
    judged({ servers: [server(change, info), second] });
  t.deepEqual(one({}, { version: '2.8.4' }), [
    'fail nats-version: nats://10.0.0.1:4222 runs nats-server 2.8.4',
    'warn nats-version: the servers run different versions: 2.8.4 and 2.12.7',
  ]);
  t.deepEqual(one({}, { max_payload: 65_536 }), [
    'fail nats-max-payload: nats://10.0.0.1:4222 accepts messages of up to 64.0 KiB; 512.0 KiB are needed',
  ]);
  t.deepEqual(one({ connection: { ok: true, roundTripMs: 40, denied: [], notTried: [], limits } }), [
    'warn nats-round-trip: a round trip to nats://10.0.0.1:4222 takes 40.0 ms: this slows down every commit',
  ]);
  t.regex(
    one({ connection: { ok: true, roundTripMs: 400, denied: [], notTried: [], limits } })[0] ?? '',
    /^fail nats-round-trip/,
  );
  t.deepEqual(
    one({
      connection: {
        ok: false,
        code: 'nats-refused',
        reason: 'Authorization Violation',
        remedy: 'Check the credentials.',
      },
    }),
    [
      'fail nats-connection: nats://10.0.0.1:4222, nats-server 2.12.7 (a), refuses the connection: Authorization Violation',
    ],
  );
  t.deepEqual(
    one({ connection: { ok: true, roundTripMs: 1, denied: ['publish a', 'publish b'], notTried: [], limits } }),
    ['fail nats-permissions: nats://10.0.0.1:4222 denied permissions that controller n1 needs: publish a, publish b'],
  );
  t.deepEqual(judged({ servers: [server()], routes: [] }), [
    'warn nats-servers: only one server is given, but its NATS cluster has 2 addresses',
  ]);
  t.deepEqual(judged({ routes: [{ from: 'nats://a', to: 'nats://b', ms: null }] }), [
    'fail nats-routes: messages sent to nats://a do not arrive at nats://b',
  ]);
  const alone = server({ url: 'nats://10.0.0.2:4222' }, { server_id: 'B', connect_urls: ['10.0.0.2:4222'] });
  t.deepEqual(judged({ servers: [server(), alone], routes: null }), [
    'warn nats-routes: nats://10.0.0.2:4222 knows fewer servers than were given',
  ]);
  t.deepEqual(judged({ servers: [server(), server()] }), [
    'warn nats-servers: only one server is given, but its NATS cluster has 2 addresses',
    'warn nats-routes: two of the addresses lead to the same server',
  ]);
});

test('a certificate that expires in less than 30 days is a warning, and in less than three days a failure', (t) => {
  const own = (expiresAt: number) => judged({ ownCertificates: [{ subject: 'client (--tls-cert)', expiresAt }] });
  t.deepEqual(own(days(30)), []);
  t.deepEqual(own(days(29)), ['warn nats-certificates: client (--tls-cert) expires in 29 days, on 2026-12-20']);
  t.deepEqual(own(days(3)), ['warn nats-certificates: client (--tls-cert) expires in 3 days, on 2026-11-24']);
  t.deepEqual(own(days(2)), ['fail nats-certificates: client (--tls-cert) expires in 2 days, on 2026-11-23']);
  t.deepEqual(own(days(1)), ['fail nats-certificates: client (--tls-cert) expires in 1 day, on 2026-11-22']);
  t.deepEqual(own(days(-5)), ['fail nats-certificates: client (--tls-cert) expired on 2026-11-16']);
});

// ------------------------------------------------------------------------------------------------------------ real servers

// One at a time, because the command measures round trips in this process.
test.serial(
  'check nats passes three servers of one NATS cluster, and fails a server that is outside it or down',
  async (t) => {
    t.timeout(120_000);
    const one = await startNatsServer({ cluster: { name: 'c', routes: [] } });
    const routes = [one.clusterUrl ?? ''];
    const two = await startNatsServer({ cluster: { name: 'c', routes } });
    const three = await startNatsServer({ cluster: { name: 'c', routes } });
    const stranger = await startNatsServer();
    const hasRoutes = async () => !(await check(t, '--nats', `${two.url},${three.url}`)).fails;
    await eventually(hasRoutes, { what: 'the route that the servers learn last', timeoutMs: 60_000 });
    const fine = await check(
      t,
      '--nats',
      [one, two, three].map(({ url }) => url).join(','),
      '--role',
      'controller',
      '--id',
      'n1',
    );
    t.deepEqual(
      fine.findings.filter(({ outcome }) => outcome !== 'ok'),
      [],
    );
    t.false(fine.fails);
    t.is(fine.servers.length, 3);
    t.regex(
      fine.found('nats-routes')[0]?.sentence ?? '',
      /messages pass between all servers, in [\d.]+ ms at most \(tested\)/,
    );

    const apart = await check(t, '--nats', `${one.url},${stranger.url}`);
    t.true(apart.fails);
    t.deepEqual(apart.outcomes('nats-routes'), ['fail', 'fail']);

    await stranger.stop();
    const gone = await check(t, '--nats', `${one.url},${stranger.url}`);
    t.true(gone.fails);
    t.deepEqual(gone.outcomes('nats-connection'), ['ok', 'fail']);
    t.regex(gone.found('nats-connection')[1]?.sentence ?? '', /nothing listens there/);
    await Promise.all([one, two, three].map((each) => each.stop()));
  },
);

test.serial(
  'check nats names the permissions that a role lacks, and reports a wrong password without printing it',
  async (t) => {
    t.timeout(120_000);
    const nats = await startNatsServer({
      config: `max_payload: 65536
      authorization { users = [
        { user: all, password: all-of-it }
        { user: edge, password: some-of-it, permissions {
          publish: ["quorate.demo.router.r1.>"], subscribe: ["quorate.demo.endpoints", "quorate.demo.inbox.router.r1.>"] } }
      ] }`,
    });
    const as =
      (user: string, password: string) =>
      async (...args: readonly string[]) => {
        const file = path.join(temporaryDirectory('password'), 'password');
        const { writeFileSync } = await import('node:fs');
        writeFileSync(file, password);
        return check(t, '--nats', nats.url, '--cluster', 'demo', '--user', user, '--password-file', file, ...args);
      };
    const all = await as('all', 'all-of-it')('--role', 'controller', '--id', 'n1');
    t.deepEqual(all.outcomes('nats-permissions'), ['ok']);
    t.deepEqual(all.outcomes('nats-max-payload'), ['fail']);
    t.true(all.fails);

    const edge = await as('edge', 'some-of-it')('--role', 'router', '--id', 'r1');
    const refusal = edge.found('nats-permissions')[0];
    t.is(refusal?.outcome, 'fail');
    t.true(refusal?.sentence.includes('subscription quorate.demo.to-router.r1'), refusal?.sentence);
    t.false(refusal?.sentence.includes('router.r1.hello'), 'what is allowed is not named');
    const other = await as('edge', 'some-of-it')('--role', 'router', '--id', 'r2');
    t.true(
      other.found('nats-permissions')[0]?.sentence.includes('publish quorate.demo.router.r2.hello'),
      'nor is another’s name allowed',
    );

    const wrong = await as('all', 'guessed')();
    t.deepEqual(wrong.outcomes('nats-connection'), ['fail']);
    t.regex(wrong.found('nats-connection')[0]?.sentence ?? '', /refuses the connection: .*Authorization Violation/);
    t.false(JSON.stringify(wrong).includes('guessed'));
    await nats.stop();
  },
);

test.serial(
  'keys from `quorate auth` pass the check for their own role, and fail it for a more privileged role',
  async (t) => {
    t.timeout(120_000);
    const identities = [
      { role: 'controller', name: 'n1' },
      { role: 'router', name: 'r1' },
      { role: 'operator', name: 'alice', access: 'admin' },
      { role: 'operator', name: 'bob', access: 'read-only' },
    ] as const;
    const nats = await startSecuredServer({ cluster: 'demo', identities });
    const as = (who: (typeof identities)[number], role: string, id = who.name) => {
      const { servers, nkeySeedFile, tls } = nats.credentials(who);
      const files = ['--nkey-seed-file', nkeySeedFile ?? '', '--tls-ca', tls?.caFile ?? ''];
      return check(t, '--nats', servers.join(','), '--cluster', 'demo', ...files, '--role', role, '--id', id);
    };
    const [controller, router, alice, bob] = identities;
    for (const [who, role] of [
      [controller, 'controller'],
      [router, 'router'],
      [alice, 'operator'],
      [bob, 'read-only'],
    ] as const) {
      const { findings } = await as(who, role);
      t.deepEqual(
        findings.filter(({ outcome }) => outcome === 'fail'),
        [],
        role,
      );
    }
    const pretender = await as(router, 'controller', 'n1');
    t.deepEqual(pretender.outcomes('nats-permissions'), ['fail']);
    const bold = await as(bob, 'operator');
    t.regex(bold.found('nats-permissions')[0]?.sentence ?? '', /denied permissions .*quorate\.demo\.api\./);
    await nats.process.stop();
  },
);

test.serial('the limits of an account, a user and a server are found after login', async (t) => {
  const problemsOf = async (config: string, creds: string | null, ...args: readonly string[]) => {
    const nats = await startNatsServer({ config });
    const file = path.join(temporaryDirectory('creds'), 'user.creds');
    if (creds !== null) writeFileSync(file, creds);
    const { findings } = await check(t, '--nats', nats.url, ...(creds === null ? [] : ['--creds-file', file]), ...args);
    await nats.stop();
    return findings
      .filter(({ check, outcome }) => outcome !== 'ok' && check !== 'nats-servers')
      .map(({ outcome, sentence }) => `${outcome}:${sentence.replace(nats.url, '')}`);
  };
  const ofAccount = (given: Parameters<typeof createAccount>[0], ...args: readonly string[]) => {
    const account = createAccount(given);
    return problemsOf(account.config, account.creds(), ...args);
  };
  const tenSubscriptions = ['fail: allows 10 subscriptions per connection; a controller needs 32'];
  const twoConnections = ['fail: has room for only 2 more connections; a controller needs 3'];
  t.deepEqual(await ofAccount({}), []);
  t.deepEqual(await ofAccount({ subs: 10 }), tenSubscriptions);
  t.deepEqual(await ofAccount({ subs: 10, conn: 1 }, '--role', 'router'), []);
  t.deepEqual(await ofAccount({ conn: 2 }, '--role', 'controller'), twoConnections);
  t.deepEqual(await ofAccount({ conn: 5 }), [
    'warn: has room for only 5 more connections; three controllers and an operator need 10',
  ]);
  t.regex(`${await ofAccount({ payload: 65_536 })}`, /^fail: accepts messages of up to 6\d.* are needed$/);
  const account = createAccount();
  t.deepEqual(await problemsOf(account.config, account.creds({ limits: { subs: 10 } })), tenSubscriptions);
  t.deepEqual(await problemsOf('max_subscriptions: 10', null), tenSubscriptions);
  t.deepEqual(await problemsOf('max_connections: 2', null), twoConnections);
});

test('a missing --tls-ca file is reported as a configuration error', async (t) => {
  const { code, stderr } = await runQuorate([
    'check',
    'nats',
    '--nats',
    'nats://127.0.0.1:1',
    '--tls-ca',
    '/no/such/file',
  ]);
  t.is(code, 2);
  t.regex(stderr, /\/no\/such\/file cannot be read: it does not exist \(invalid-config\)/);
});

const withOpenssl = existsSync('/usr/bin/openssl') ? test : test.skip;

withOpenssl('check nats reports whether the TLS certificate is trusted, and the days until it expires', async (t) => {
  t.timeout(120_000);
  const directory = temporaryDirectory('tls');
  const file = (name: string): string => path.join(directory, name);
  execFileSync('/usr/bin/openssl', [
    ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '20'],
    ...[
      '-subj',
      '/CN=nats.test',
      '-addext',
      'subjectAltName=IP:127.0.0.1,DNS:localhost',
      '-keyout',
      file('key'),
      '-out',
      file('cert'),
    ],
  ]);
  const nats = await startNatsServer({ config: `tls { cert_file: "${file('cert')}", key_file: "${file('key')}" }` });
  const trusted = await check(t, '--nats', nats.url, '--tls-ca', file('cert'));
  t.deepEqual(trusted.outcomes('nats-connection'), ['ok']);
  t.deepEqual(trusted.outcomes('nats-tls'), ['ok']);
  t.is(trusted.servers[0]?.tls, true);
  t.deepEqual(trusted.outcomes('nats-certificates'), ['warn', 'warn'], 'its own, and that of --tls-ca');
  t.regex(trusted.found('nats-certificates')[1]?.sentence ?? '', /^nats\.test \(of nats:.*expires in (19|20) days/);
  t.false(trusted.fails);

  const stranger = await check(t, '--nats', nats.url);
  t.true(stranger.fails);
  t.deepEqual(stranger.outcomes('nats-tls'), ['fail']);
  await nats.stop();
});
