/** Operator mode from the command line: keys of operators, controllers, routers and leaf nodes on real servers. */
import { randomUUID } from 'node:crypto';
import { copyFileSync, existsSync, readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { makeAuthority } from '../../../console/auth/certificates/certificate.js';
import { decodeToken, encodeToken } from '../../../console/auth/enrolment/token.js';
import { serversOf, withoutIdentity } from '../../../console/auth/folder/deployment.js';
import { writePlan } from '../../../console/auth/folder/plan-file.js';
import { setHosts } from '../../../console/auth/operator/index.js';
import { signingKeyFile } from '../../../console/auth/operator/signing-keys.js';
import { firstPlan } from '../../../console/deploy/plan/plan.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { endpointFileName, writeEndpointFile } from '../../../messaging/clients/router/disk/endpoint-file.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { formatCreds, writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { hasServerFault } from '../../../messaging/rules/operations/server-versions.js';
import { keyTag } from '../../../messaging/rules/registers/revocation.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { hasLoopbackHosts, startFromFolder } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually, within } from '../../support/wait.js';
import {
  accepted,
  copyOf,
  disconnected,
  enrol,
  ids,
  refused,
  tokenFor,
  trials,
  viewOf,
  world,
} from './operator-world.js';

const test = hasLoopbackHosts ? ava.serial : ava.serial.skip;
const seedPattern = /\bS[UAO][A-Z2-7]{56}\b/;

test('an added key works at once, and a revoked one is cut off on every server', async (t) => {
  t.timeout(240_000);
  const { auth, store, urls, connect } = await world();
  t.regex((await auth('add', 'operator', 'bob')).stdout, /nothing changes on the NATS servers/);
  const bob = copyOf(store.credsFile({ role: 'operator', name: 'bob' }));
  const cutOff = (await Promise.all(urls.map((url) => connect(bob, [url])))).map(disconnected);
  const revoked = await auth('revoke', 'operator', 'bob', '--json');
  t.like(JSON.parse(revoked.stdout), { seen: true, servers: urls.map((server) => ({ server, state: 'applied' })) });
  t.deepEqual(await trials(bob), refused);
  await within(Promise.all(cutOff), 'the connections to end');
  const { publicKey, seed } = createKeyPair();
  const added = await auth('add', 'operator', 'eve', '--public-key', publicKey, '--json');
  writeSecretFile(bob, formatCreds({ jwt: readFileSync(JSON.parse(added.stdout).jwtFile, 'utf8').trim(), seed }));
  t.deepEqual(await trials(bob), accepted, 'a key that was made elsewhere');
  t.regex((await auth('revoke', 'operator', 'nobody')).stderr, /not-found/);
});

test('a read-only operator saves a snapshot', async (t) => {
  const { auth, store, urls } = await world();
  await auth('add', 'operator', 'backup', '--access', 'read-only');
  const creds = store.credsFile({ role: 'operator', name: 'backup' });
  const flags = ['--nats', urls.join(), '--cluster', 'demo', '--tls-ca', store.authorityFile, '--creds-file', creds];
  const { stdout, stderr } = await callQuorate([
    'snapshot',
    'save',
    path.join(temporaryDirectory('save'), 'a'),
    ...flags,
  ]);
  t.regex(stdout, /saved and verified/, stderr);
});

test('a revocation names a server that is down and reports no success, and that server applies it when it returns', async (t) => {
  t.timeout(120_000);
  const { auth, store, running, start, urls } = await world();
  await auth('add', 'operator', 'carol');
  const carol = copyOf(store.credsFile({ role: 'operator', name: 'carol' }));
  await running.get('127.0.0.3')?.stop();
  const first = await auth('revoke', 'operator', 'carol');
  t.is(first.code, 1);
  t.notRegex(first.stdout, /✔/);
  t.true(first.stdout.includes(`in effect on 2 of 3 servers; no answer from ${urls[2]}`), first.stdout);
  t.true(first.stdout.includes(`Then: quorate auth revoke operator carol --dir ${store.directory}\n`));
  const throughOne = (times: number) =>
    auth('revoke', 'operator', 'carol', '--nats', Array(times).fill(urls[0]).join());
  t.regex((await throughOne(3)).stdout, /^▲.*\n.*in effect on 2 of 3 servers/, 'three addresses of one server');
  await start('127.0.0.3');
  await eventually(async () => (await trials(carol))[2] === 'nats-refused', { what: 'the server to hear the others' });
  await eventually(
    async () => /^✔ operator carol is revoked\n.*tested on 3 servers/.test((await throughOne(1)).stdout),
    {
      what: 'the first server to have its route again',
      timeoutMs: 60_000,
    },
  );
});

test('a push from an older copy of the auth folder undoes no revocation', async (t) => {
  t.timeout(120_000);
  const { auth, store } = await world();
  await auth('add', 'operator', 'dave');
  const dave = copyOf(store.credsFile({ role: 'operator', name: 'dave' }));
  const older = store.read();
  await auth('revoke', 'operator', 'dave');
  store.save(older);
  t.is((await auth('push')).code, 0);
  t.deepEqual(await trials(dave), refused);
});

test('a new NATS host works without a change to the others, and applies the pushed revocations', async (t) => {
  t.timeout(120_000);
  const { auth, store, start, running, urls } = await world();
  const { hosts } = store.read();
  await setHosts(store, [...hosts, '127.0.0.4'], Date.now());
  await start('127.0.0.4');
  t.regex((await auth('push')).stdout, /tested on 4 servers/);
  const fourth = urls[0]?.replace('127.0.0.1', '127.0.0.4') ?? '';
  const { alice } = await world();
  t.is((await alice('members', '--nats', fourth)).code, 0);
  await running.get('127.0.0.4')?.stop();
  await setHosts(store, hosts, Date.now());
});

test('the controllers enrol a router: a token works once, and a newer one replaces it', async (t) => {
  t.timeout(120_000);
  const { auth, controllers } = await world();
  const superseded = await tokenFor('edge-1');
  const token = await tokenFor('edge-1');
  t.regex((await enrol(superseded)).stderr, /enrolment-refused/);
  const both = await Promise.all([enrol(token), enrol(token)]);
  t.deepEqual(both.map(({ code }) => code).toSorted(), [0, 1], both.map(({ stderr }) => stderr).join());
  const { directory, creds } = both.find(({ code }) => code === 0) ?? both[0];
  t.deepEqual(await trials(creds), accepted);
  t.is((await enrol(token, directory)).code, 0, 'again, after an interruption');
  t.regex((await enrol(await tokenFor('edge-other'), directory)).stderr, /contains the key of router edge-1/);
  const foreign = { ...decodeToken(token), authority: makeAuthority('other', Date.now()).certificate };
  t.regex((await enrol(encodeToken({ ...foreign, cluster: 'other' }), directory)).stderr, /edge-1 in cluster demo/);
  t.is((await enrol(encodeToken(foreign), directory)).code, 1);
  t.is(readFileSync(path.join(directory, 'ca.pem'), 'utf8'), decodeToken(token).authority, 'a failure changes nothing');
  t.regex((await auth('enrol', 'router', 'edge-1')).stderr, /already has a key/);
  t.regex(
    (await auth('list')).stdout,
    /router\tedge-1\town\tmay connect[\s\S]*router\tedge-other\town\ttoken given out/,
  );
  t.regex((await auth('serve')).stderr, /the controllers enrol routers/);
  for (const each of controllers) t.notRegex(each.logs(), seedPattern);
});

test('a router rotates its key while it runs, is revoked with all its keys, and enrols again', async (t) => {
  t.timeout(180_000);
  const { auth, client } = await world();
  const { config, creds, directory } = await enrol(await tokenFor('edge-2', '--scope=whole'));
  const router = await startQuorate(['router', '--config', config]);
  await eventually(async () => (await viewOf('edge-2'))?.online, { what: 'the router', show: router.logs });
  const first = copyOf(creds);
  const rotate = (...args: readonly string[]) => callQuorate(['router', 'rotate', '--config', config, ...args]);
  t.is((await rotate('--json')).code, 0);
  t.regex((await rotate('--creds-file', first)).stderr, /enrolment-refused/, 'an old key obtains no other');
  t.like(JSON.parse((await auth('push', '--json')).stdout), { seen: true, replacedKeys: 1 });
  t.deepEqual(await trials(first), refused);
  await client.request('model.create', { kind: 'service', name: 'after-rotation' });
  await router.waitForLog('after-rotation');

  const second = copyOf(creds);
  t.is((await rotate()).code, 0);
  t.like(JSON.parse((await auth('revoke', 'router', 'edge-2', '--json')).stdout), { seen: true, model: 'disabled' });
  t.deepEqual([await trials(second), await trials(creds)], [refused, refused]);

  t.is((await enrol(await tokenFor('edge-2'), directory)).code, 0);
  await eventually(async () => (await viewOf('edge-2'))?.online, {
    what: 'its return',
    show: router.logs,
    timeoutMs: 60_000,
  });
  await router.stop();
});

test("revoking a router revokes its own key, and not another's key in its tag", async (t) => {
  t.timeout(120_000);
  const { auth, client, connect, store } = await world();
  const { creds } = await enrol(await tokenFor('edge-3'));
  const cutOff = disconnected(await connect(creds));
  const alice = store.read().identities.find(({ name }) => name === 'alice');
  await client.request('model.update', {
    kind: 'router',
    id: 'edge-3',
    patch: { tags: { [keyTag]: alice?.publicKey ?? '' } },
  });
  t.is((await auth('revoke', 'router', 'edge-3')).code, 0);
  await within(cutOff, 'the connection to end');
  t.deepEqual(await trials(creds), refused);
  t.deepEqual(await trials(store.credsFile({ role: 'operator', name: 'alice' })), accepted);
});

test('the alarm about a router ends when it is retired', async (t) => {
  t.timeout(120_000);
  const { alice, client, store } = await world();
  const { config, directory } = await enrol(await tokenFor('edge-6'));
  await writeEndpointFile(path.join(directory, endpointFileName), {
    v: 1,
    cluster: 'demo',
    clusterId: randomUUID(),
    position: { timeline: { id: randomUUID(), epoch: 1 }, indexType: 'raft', index: 1 },
    controllers: [
      { id: 'old', name: 'old', addresses: [...(await world()).urls], role: 'voter', protocol: { min: 1, max: 1 } },
    ],
  });
  const router = await startQuorate(['router', '--config', config]);
  const isAlarmed = async () =>
    (await client.collectStatus(300)).some(({ alarms }) => alarms.some(({ message }) => message.includes('edge-6')));
  await eventually(isAlarmed, { what: 'the alarm', show: router.logs, timeoutMs: 60_000 });
  t.regex((await alice('routers', 'retire', 'edge-6', '--yes', '--keep-key')).stderr, /would stay valid/);
  t.is((await alice('routers', 'retire', 'edge-6', '--yes', '--dir', store.directory)).code, 0);
  await eventually(async () => !(await isAlarmed()), { what: 'the alarm to end' });
  t.is(await viewOf('edge-6'), undefined);
  await router.stop();
});

test("a leaf node forwards only its routers' traffic and applies revocations, and a retired router is forgotten", async (t) => {
  t.timeout(180_000);
  const { auth, alice, client, store, connect } = await world();
  const folder = path.join(store.directory, 'leaves', 'site1');
  const port = await reservePort();
  const routers = ['edge-4', ...Array.from({ length: 31 }, (_, index) => `${index}`.padStart(64, 'r'))];
  const where = ['--host', '127.0.0.9', '--port', `${port}`, '--nats-folder', folder, '--state-folder', folder];
  t.regex((await auth('leaf', 'site1', ...where, '--routers', [...routers, 'one-more'].join())).stderr, /too-large/);
  t.is((await auth('leaf', 'site1', ...where, '--routers', routers.join(), '--json')).code, 0);
  const leaf = await startFromFolder(folder, process.env['QUORATE_TEST_NATS_SERVER']);
  const url = `tls://127.0.0.9:${port}`;
  const { config, creds, stderr } = await enrol(await tokenFor('edge-4', '--scope=whole'));
  t.true(existsSync(config) && readFileSync(config, 'utf8').includes(url), stderr + leaf.logs());
  const router = await startQuorate(['router', '--config', config]);
  await eventually(async () => (await viewOf('edge-4'))?.online, { what: 'the router', show: router.logs });
  await client.request('model.create', { kind: 'service', name: 'behind-the-leaf' });
  await router.waitForLog('behind-the-leaf');

  // Even a valid admin key cannot reach the API through the leaf node.
  const aliceFile = store.credsFile({ role: 'operator', name: 'alice' });
  const behind = await connect(aliceFile, [url], subjectsOf('demo').inbox('operator', 'alice'));
  const asked = createApiClient({ connection: behind, cluster: 'demo', from: 'alice', timeoutMs: 1_000 });
  await t.throwsAsync(asked.request('model.create', { kind: 'service', name: 'from-the-leaf' }));
  await behind.close();
  await t.throwsAsync(client.request('model.get', { kind: 'service', name: 'from-the-leaf' }), { code: 'not-found' });

  const policy = { kind: 'policy', id: 'p', name: 'p', spec: { type: 'Dial', routerRoles: ['@edge-4'] } };
  await client.request('model.create', policy);
  const retire = () => alice('routers', 'retire', 'edge-4', '--yes', '--dir', store.directory, '--json');
  t.regex((await retire()).stderr, /Policies refer to it: p/);
  await client.request('model.delete', { kind: 'policy', id: 'p' });
  const retired = await retire();
  t.like(JSON.parse(retired.stdout), { retired: true }, retired.stdout + leaf.logs());
  t.true(retired.stdout.includes('leaf site1'));
  t.deepEqual(await trials(creds, [url]), ['nats-refused']);
  await t.throwsAsync(client.request('model.get', { kind: 'router', id: 'edge-4' }), { code: 'not-found' });
  t.is(await viewOf('edge-4'), undefined);
  await eventually(
    async () => new Set((await client.collectStatus(300)).map((each) => each.routers.known)).size === 1,
    {
      what: 'every controller to forget it',
    },
  );
  await router.stop();
  t.is((await auth('leaf', 'site1', '--drop-old', '--json')).code, 0);
  t.regex((await auth('leaf', 'site1', '--routers', 'edge-9')).stdout, /--drop-old/);
  t.is((await auth('revoke', 'leaf', 'site1', '--json')).code, 0);
  await leaf.waitForLog(/Authentication Revoked/);
  t.is((await auth('revoke', 'leaf', 'site1')).code, 0, 'it can be repeated');
  await leaf.stop();
});

test("a leaf node without authentication cannot forward API requests, and an operator's key cannot open a link", async (t) => {
  t.timeout(120_000);
  const { auth, store, client, running } = await world();
  const version = /Version: +(\S+)/.exec(running.get('127.0.0.1')?.logs() ?? '')?.[1] ?? '';
  const made = await auth('leaf', 'site2', '--host', '127.0.0.1', '--routers', 'edge-5');
  const checked = await callQuorate([
    ...['check', 'nats', '--cluster', 'demo', '--nats', serversOf(store.read()).join()],
    ...['--tls-ca', store.authorityFile, '--creds-file', store.credsFile({ role: 'operator', name: 'alice' })],
  ]);
  const warning = /with a port for leaf nodes, on which .*any operator/s;
  const isTrusting = hasServerFault(version, 'trusts-leaf-messages');
  t.deepEqual([warning.test(made.stderr), warning.test(checked.stdout)], [isTrusting, isTrusting], checked.stdout);
  t.deepEqual([made.code, checked.code], [0, 0]);
  t.teardown(async () => void (await auth('revoke', 'leaf', 'site2')));
  const { trust } = store.read();
  const remoteWith = (credentials: string): string =>
    `{ url: "tls://127.0.0.1:${trust?.leafPort}", credentials: ${JSON.stringify(credentials)}, tls { ca_file: ${JSON.stringify(store.authorityFile)} } }`;
  const create = (url: string) =>
    callQuorate([
      'model',
      'create',
      'service',
      '--name',
      'without-a-key',
      '--as',
      'alice',
      '--cluster',
      'demo',
      '--nats',
      url,
      '--timeout',
      '1s',
    ]);
  const startWith = (link: string) =>
    startNatsServer({ config: `max_control_line: 65536\nleafnodes { remotes: [${remoteWith(link)}] }` });
  const open = await startWith(path.join(store.directory, 'leaves', 'site2', 'link.creds'));
  const subjects = subjectsOf('demo');
  const anybody = await openConnection({
    servers: [open.url],
    name: 'anybody',
    inbox: subjects.inbox('router', 'edge-5'),
  });
  await eventually(() => anybody.request(subjects.enrolment('edge-5'), '{}').catch(() => undefined), {
    what: 'the link to carry the subjects of its router',
    show: open.logs,
  });
  await anybody.close();
  t.is((await create(open.url)).code, 1);
  await t.throwsAsync(client.request('model.get', { kind: 'service', name: 'without-a-key' }), { code: 'not-found' });
  await open.stop();

  if (hasServerFault(version, 'ignores-connection-types'))
    return t.log(`not tried: nats-server ${version} accepts the key of any role as a link`);
  const borrowed = await startWith(store.credsFile({ role: 'operator', name: 'alice' }));
  await eventually(() => borrowed.logs().includes('Authorization Violation'), {
    what: 'a refusal',
    show: borrowed.logs,
  });
  await borrowed.stop();
});

test('each controller rotates its key under writes, and no file is copied', async (t) => {
  t.timeout(240_000);
  const { auth, client, credsOf, store, controllers } = await world();
  let isWriting = true;
  const writes = (async () => {
    for (let count = 0; isWriting; count += 1) {
      await client.request('model.create', { kind: 'service', name: `write-${count}` });
      await client.collectStatus(100);
    }
  })();
  for (const id of ids) {
    const old = copyOf(credsOf(id));
    const rotated = await auth('rotate', 'controller', id, '--json');
    t.like(JSON.parse(rotated.stdout || '{}'), { seen: true, seedFile: '', oldKeyIsGood: false }, rotated.stderr);
    t.deepEqual([await trials(old), await trials(credsOf(id))], [refused, accepted]);
    t.false(existsSync(store.credsFile({ role: 'controller', name: id })));
  }
  isWriting = false;
  await writes;
  for (const each of controllers) t.notRegex(each.logs(), /Revoked/i, 'no connection was cut off');
});

test('a voter whose revocation has not reached its server yet does not count for the quorum', async (t) => {
  t.timeout(120_000);
  const { auth, store } = await world();
  const before = store.read();
  t.teardown(() => store.save(before));
  store.save(withoutIdentity(before, 'controller', 'ctrl3', Date.now()));
  t.regex(
    (await auth('revoke', 'controller', 'ctrl2', '--dry-run')).stdout,
    /Without ctrl2, the cluster would have no quorum.*\n +Bring back or remove ctrl3 to/,
  );
});

test('the removal of a host can be repeated after its revocation has failed', async (t) => {
  t.timeout(120_000);
  const { auth, alice, store } = await world();
  await auth('add', 'controller', 'ctrl4');
  const key = copyOf(store.credsFile({ role: 'controller', name: 'ctrl4' }));
  writePlan(store, firstPlan([...store.read().hosts, '127.0.0.4']));
  const remove = () => alice('deploy', 'remove', 'ctrl4', '--yes', '--dir', store.directory);
  const signingKey = signingKeyFile(store, 'operator');
  renameSync(signingKey, `${signingKey}.away`);
  t.regex((await remove()).stderr, /the signing key .* does not exist/);
  renameSync(`${signingKey}.away`, signingKey);
  t.regex((await remove()).stderr, /cannot be revoked/);
  t.deepEqual(await trials(key), refused);
});

test('a key that a controller still needs is not revoked, unless the operator overrides the check', async (t) => {
  t.timeout(240_000);
  const { auth, alice, changeMembers, credsOf, store, controllers } = await world();
  await eventually(async () => (await auth('revoke', 'controller', 'ctrl3', '--dry-run')).code === 0, {
    what: 'the other voters to be healthy after the preceding tests',
    timeoutMs: 60_000,
  });
  t.regex((await auth('revoke', 'controller', 'ctrl3')).stderr, /ctrl3 is a voter[\s\S]*not-confirmed/);
  for (const refusal of await changeMembers('remove', 'ctrl3', '--i-understand', 'ctrl3')) t.log(refusal);
  t.regex((await auth('revoke', 'controller', 'ctrl3')).stdout, /^✔ controller ctrl3 is revoked/);
  await controllers[2]?.stop();

  t.like(JSON.parse((await auth('revoke', 'controller', 'ctrl2', '--dry-run', '--json')).stdout), { mayRun: false });
  t.regex((await auth('revoke', 'controller', 'ctrl2', '--yes')).stderr, /would have no quorum[\s\S]*check-failed/);
  t.is((await auth('rotate', 'controller', 'ctrl2', '--keep-old')).code, 0);
  t.regex((await auth('rotate', 'controller', 'ctrl2', '--drop-old', '--yes')).stderr, /check-failed/);
  const old = copyOf(credsOf('ctrl2'));
  t.deepEqual(await trials(old), accepted);
  copyFileSync(store.credsFile({ role: 'controller', name: 'ctrl2' }), credsOf('ctrl2'));
  t.is((await auth('rotate', 'controller', 'ctrl2', '--drop-old')).code, 0);
  t.deepEqual(await trials(old), refused);
  t.is((await alice('model', 'create', 'service', '--name', 'still-two', '--timeout', '30s')).code, 0);

  t.is((await auth('revoke', 'controller', 'ctrl2', '--yes', '--i-understand', 'ctrl2')).code, 0);
  t.deepEqual(await trials(credsOf('ctrl2')), refused);
  t.regex((await auth('revoke', 'controller', 'ctrl1', '--dry-run')).stdout, /not run as an operation: too few voters/);
  t.is((await auth('push')).code, 1, 'without a quorum, the keys that routers have replaced are not known');
});
