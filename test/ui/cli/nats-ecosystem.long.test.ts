/**
 * Quorate works with a site's existing NATS tools and servers: their variables and contexts, TLS first, WebSockets, and
 * NATS 2.9.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as z from 'zod';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { connectionSettings } from '../../../console/cli/config/common.js';
import { withNatsTools } from '../../../console/cli/config/nats-tools.js';
import { resolveSettings, type Sources } from '../../../console/cli/config/resolve.js';
import { withContext } from '../../../console/cli/config/target.js';
import { serverListsOf } from '../../../messaging/clients/router/connection/servers.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { findingSchema } from '../../../messaging/wire/schemas/operations.js';
import { findTool, toolPath } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { type NatsServer, startNatsServer } from '../../support/nats.js';
import { quorateMain, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

const folder = temporaryDirectory('ecosystem');

function written(name: string, text: string): string {
  const file = path.join(folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

written('nats/context.txt', 'edge\n');
written('nats/context/edge.json', '{"url":"tls://a:1,tls://b:1","creds":"/edge.creds","user":"","tls_first":true}');
written('nats/context/other.json', '{"url":"tls://other:1","user":"bob","password":"secret"}');
written('nats/context/home.json', '{"url":"tls://home:1","creds":"$KEYS/admin.creds"}');
written('nats/context/broken.json', '{"password":"secret"');

function resolved(env: NodeJS.ProcessEnv, flags: Sources['flags'] = {}, file: Sources['file'] = null, isClient = true) {
  const sources = withNatsTools({ flags, env: { XDG_CONFIG_HOME: folder, ...env }, file }, isClient);
  const { nats, credsFile, user, password, tlsFirst } = resolveSettings(connectionSettings, sources);
  return [nats.join(), credsFile, user, password, tlsFirst && 'first'].filter(Boolean).join(' ');
}

test('settings of the NATS tools have the lowest precedence, and their credentials go only to their own servers', (t) => {
  const variables = { NATS_URL: 'tls://url:1', NATS_CREDS: '/env.creds' };
  const ownContext = withContext(null, 'prod', { nats: 'tls://prod:1' }, 'contexts.yaml');
  t.is(resolved({}), 'tls://a:1,tls://b:1 /edge.creds first');
  t.is(resolved({ NATS_CONTEXT: 'other' }), 'tls://other:1 bob secret');
  t.is(resolved({ NATS_CONTEXT: 'other', NATS_CREDS: '/env.creds' }), 'tls://other:1 /env.creds');
  t.is(resolved(variables), 'tls://url:1 /env.creds');
  t.is(resolved({ NATS_URL: 'tls://url:1' }), 'tls://url:1');
  t.is(resolved({ NATS_URL: 'tls://bob:a%40:b@c:1,tls://bob:x@d:1' }), 'tls://c:1,tls://d:1 bob a@:b');
  t.is(resolved({ NATS_URL: 'tls://a:1,tls://bob:p/a,s@s@c:1' }), 'tls://a:1,tls://c:1 bob p/a,s@s');
  t.is(resolved({ ...variables, NATS_URL: 'tls://bob:x@c:1' }), 'tls://c:1 /env.creds');
  t.is(resolved({ NATS_CONTEXT: 'home', KEYS: '/keys' }), 'tls://home:1 /keys/admin.creds');
  t.is(resolved(variables, { user: 'alice' }), 'tls://url:1 alice');
  t.is(resolved(variables, { nats: 'tls://flag:1' }), 'tls://flag:1');
  t.is(resolved({ NATS_CREDS: '/env.creds' }, { nats: 'tls://flag:1' }), 'tls://flag:1 /env.creds');
  t.is(resolved({}, { nats: 'tls://flag:1' }), 'tls://flag:1');
  t.is(resolved(variables, {}, ownContext), 'tls://prod:1');
  t.is(resolved({}, {}, null, false), 'nats://127.0.0.1:4222', 'a service ignores the selected context');
  t.is(resolved(variables, {}, null, false), 'tls://url:1 /env.creds');
});

test('the error for an invalid setting of the NATS tools names its source and omits secrets', (t) => {
  t.throws(() => resolved({ NATS_URL: 'http://a' }), { message: /^NATS_URL: .* is not an address/ });
  t.throws(() => resolved({ NATS_URL: 'http://bob:secret@a' }), { message: /^NATS_URL: "http:\/\/a" is not/ });
  t.throws(() => resolved({ NATS_CONTEXT: 'gone' }), { message: /gone\.json .*does not exist/ });
  t.throws(() => resolved({ NATS_CONTEXT: 'broken' }), { message: /broken\.json is not a JSON object$/ });
});

test('a router keeps to WebSockets if it is configured with them, and to TCP otherwise', (t) => {
  const controllers = [{ addresses: ['tls://a:4222', 'wss://b'] }];
  const listsFor = (server: string) =>
    serverListsOf({ configured: [server], hasTlsSettings: true, list: { controllers } as never }, () => 0);
  t.deepEqual(listsFor('wss://own'), [['wss://own', 'wss://b']]);
  t.deepEqual(listsFor('tls://own'), [['tls://own:4222', 'tls://a:4222']]);
});

const checkedSchema = z.object({ role: z.string(), name: z.string(), findings: z.array(findingSchema) });

/** `problems` leaves out the findings that a single server on a busy machine always gets. */
async function check(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const { stdout, stderr } = await callQuorate(['check', 'nats', '--json', ...args], { env, timeoutMs: 60_000 });
  if (stdout === '') throw new Error(stderr);
  const { role, name, findings } = checkedSchema.parse(JSON.parse(stdout));
  const problems = findings
    .filter(({ check, outcome }) => outcome !== 'ok' && check !== 'nats-servers' && check !== 'nats-round-trip')
    .map(({ outcome, sentence, remedy }) => `${outcome}: ${sentence}. ${remedy}`);
  return { who: `${role} ${name}`, problems };
}

test.serial('check nats takes its role and id from the config file, unless flags override them', async (t) => {
  const { url } = await startNatsServer();
  const controller = ['--config', written('controller.yaml', `nats: ${url}\nnode:\n  id: ctrl7\n`)];
  const router = ['--config', written('router.yaml', `nats: ${url}\nrouter:\n  id: edge-7\n`)];
  t.is((await check(controller)).who, 'controller ctrl7');
  t.is((await check(router)).who, 'router edge-7');
  t.is((await check([...controller, '--as', 'alice'])).who, 'operator alice');
  t.is((await check([...controller, '--role', 'router'])).who, 'router check');
  t.is((await check([...controller, '--id', 'ctrl8'])).who, 'controller ctrl8');
  const fromVariable = await check(['--as', 'alice'], { NATS_URL: url });
  t.false(fromVariable.problems.join().includes('fail'), 'NATS_URL names the server');
});

const oldest = findTool('nats-server-2.9');

(oldest === undefined ? test.serial.skip : test.serial)(
  'nats-server 2.9 works, and check nats warns of it',
  async (t) => {
    const { url } = await startNatsServer({ program: oldest });
    const { problems } = await check(['--nats', url]);
    t.is(problems.length, 1);
    t.regex(problems[0] ?? '', /^warn: .* runs nats-server 2\.9\..*Upgrade to nats-server 2\.10\.19/);
    await startController(['--nats', url], '--bootstrap');
    t.is((await callQuorate(['model', 'create', 'service', '--name', 'web', '--nats', url])).code, 0);
  },
);

const authority = makeAuthority('test', Date.now());
const certificate = makeServerCertificate({ ...authority, name: 'test' }, ['127.0.0.1'], Date.now());
const trusting = ['--tls-ca', written('ca.pem', authority.certificate)];
const tls = `cert_file: "${written('server.pem', certificate.certificate)}", key_file: "${written('server.key', certificate.privateKey)}"`;

async function startController(connection: readonly string[], mode = '--standalone'): Promise<void> {
  await startQuorate(['node', '--id', 'ctrl1', '--data-dir', temporaryDirectory('data'), mode, ...connection]);
  await eventually(async () => (await callQuorate(['model', 'list', 'service', ...connection])).code === 0, {
    what: 'the controller to answer',
    timeoutMs: 60_000,
  });
}

test.serial('with --nats, the NATS variables apply, and an error of the connection names them', async (t) => {
  const stranger = written('stranger.pem', makeAuthority('other', Date.now()).certificate);
  const { url } = await startNatsServer({ config: `tls { ${tls} }\nauthorization { user: bob, password: secret }` });
  const own = { NATS_CA: trusting[1], NATS_USER: 'bob', NATS_PASSWORD: 'secret' };
  const run = (env: NodeJS.ProcessEnv, ...args: string[]) =>
    callQuorate([...args, '--nats', url, '--timeout', '2s'], { env: { ...own, ...env } });
  const failures = [
    [{ NATS_CA: stranger }, 'NATS_USER, NATS_PASSWORD and NATS_CA'],
    [{ NATS_CA: '/missing.pem' }, 'NATS_USER, NATS_PASSWORD and NATS_CA'],
    [{ NATS_PASSWORD: 'hunter2' }, 'NATS_USER, NATS_PASSWORD and NATS_CA'],
    [{ NATS_TOKEN: 'hunter2' }, 'NATS_USER, NATS_PASSWORD, NATS_TOKEN and NATS_CA'],
    [{ NATS_USER: '', NATS_PASSWORD: '', NATS_CREDS: '/missing.creds' }, 'NATS_CREDS and NATS_CA'],
  ] as const;
  for (const [env, names] of failures) {
    const { code, stderr } = await run(env, 'model', 'list');
    t.not(code, 0);
    t.true(stderr.includes(`uses ${names} from the environment`), stderr);
    t.false(stderr.includes('hunter2'));
  }

  t.regex((await run({ NATS_CA: stranger }, 'check', 'nats')).stderr, /and NATS_CA from the environment/);
  const words = ['router', '--id', 'r1', '--data-dir', temporaryDirectory('router'), '--nats', url];
  const router = await startQuorate(words, { env: { ...own, NATS_CA: stranger } });
  await eventually(() => /^\{.*NATS_CA from the environment/m.test(router.stderr()), { what: 'the log to name it' });
  await router.stop();

  await startController(['--nats', url, ...trusting, '--user', 'bob', '--password-file', written('bob', 'secret')]);
  t.like(await run({}, 'model', 'list'), { code: 0, stderr: '' });
  t.like(await run({ NATS_CA: stranger }, 'model', 'list', ...trusting), { code: 0, stderr: '' });
  t.notRegex((await run({}, 'apply', '-f', written('broken.yaml', 'a: ['))).stderr, /NATS_/);
});

test.serial('a snapshot of a standalone controller needs no --node', async (t) => {
  const { url } = await startNatsServer();
  await startController(['--nats', url]);
  t.regex((await callQuorate(['snapshot', 'create', '--nats', url])).stdout, /on ctrl1/);
});

const isOldest = execFileSync(toolPath('nats-server'), ['--version'], { encoding: 'utf8' }).includes('v2.9.');

(isOldest ? test.serial.skip : test.serial)(
  '--tls-first connects to a TLS-first server (2.10 and later), and a mismatch is explained',
  async (t) => {
    const { url } = await startNatsServer({ config: `tls { ${tls}, handshake_first: true }` });
    const server = ['--nats', url, ...trusting];
    await startController([...server, '--tls-first']);
    t.deepEqual((await check([...server, '--tls-first'])).problems, []);
    // The server gives up after 2 s, before the check does.
    t.regex(
      (await check([...server, '--timeout', '20s'])).problems.join(),
      /the server expects the TLS handshake first\. Give --tls-first/,
    );

    const env = { XDG_CONFIG_HOME: temporaryDirectory('config') };
    await callQuorate(['context', 'add', 'first', ...server, '--tls-first'], { env });
    t.is((await callQuorate(['model', 'list', 'service'], { env })).code, 0);

    const ordinary = ['--nats', (await startNatsServer({ config: `tls { ${tls} }` })).url, ...trusting, '--tls-first'];
    t.regex((await check(ordinary)).problems.join(), /Leave out --tls-first/);
    t.regex((await callQuorate(['status', ...ordinary, '--timeout', '2s'])).stderr, /Leave out --tls-first/);
  },
);

async function startWebSocketServer(): Promise<NatsServer & { readonly wss: string }> {
  const nats = await startNatsServer({ config: `websocket { listen: "127.0.0.1:-1", tls { ${tls} } }` });
  const wss = await eventually(() => /wss:\/\/\S+/.exec(nats.logs())?.[0], { what: 'the WebSocket port' });
  return Object.assign(nats, { wss });
}

test.serial('a router, the command line and the console work through wss://', async (t) => {
  t.timeout(120_000);
  const nats = await startWebSocketServer();
  const through = ['--nats', nats.wss, ...trusting];
  await startController(['--nats', nats.url]);
  await startQuorate(['router', '--id', 'edge-1', '--data-dir', temporaryDirectory('router'), ...through]);
  t.is((await callQuorate(['model', 'create', 'service', '--name', 'web', ...through])).code, 0);
  await eventually(async () => /edge-1\s+online\s+in sync/.test((await callQuorate(['routers', ...through])).stdout), {
    what: 'the router to be in sync',
    timeoutMs: 60_000,
  });
  t.deepEqual((await check(through)).problems, []);
  if (findTool('tmux') === undefined) t.log('the console is not tried: tmux is missing');
  else {
    const terminal = await startTerminal([process.execPath, quorateMain, 'console', ...through], {
      env: { XDG_CONFIG_HOME: temporaryDirectory('config') },
    });
    await terminal.waitForText('1 of 1 online', 60_000);
    await terminal.kill();
  }

  const refusal = async (...args: readonly string[]) => (await callQuorate([...args, '--timeout', '2s'])).stderr;
  t.regex(await refusal('status', '--nats', nats.wss), /not signed by a trusted authority/);
  t.regex(await refusal('status', '--nats', `${nats.wss},${nats.url}`), /is a WebSocket address and .* is not/);
  t.regex(await refusal('status', '--nats', nats.wss.replace('wss', 'ws'), ...trusting), /ws:\/\/.* has no TLS/);
  const controller = await callQuorate(['node', '--id', 'c', '--data-dir', temporaryDirectory('data'), ...through]);
  t.regex(controller.stderr, /a controller cannot use the WebSocket/);
});

test.serial('a connection moves to the next WebSocket server when its server hangs', async (t) => {
  const [first, second] = [await startWebSocketServer(), await startWebSocketServer()];
  const servers = [first.wss, second.wss];
  const connection = await openConnection({ servers, name: 'test', inOrder: true, tls: { caFile: trusting[1] } });
  t.is(`wss://${connection.getServer()}`, first.wss);
  first.pause();
  await eventually(() => `wss://${connection.getServer()}` === second.wss, { what: 'the move', timeoutMs: 20_000 });
  await connection.close();
  first.resume();
});
