/**
 * Keys with the scope `own`, on real servers. The deployment begins with the permissions of release 0.3.0, and has a leaf
 * node with a link of that release. It runs on the oldest supported nats-server, if that is installed.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { encodeUser } from '@nats-io/jwt';
import ava, { type ExecutionContext } from 'ava';
import { accessTo } from '../../../console/auth/access.js';
import { trustOf } from '../../../console/auth/folder/deployment.js';
import type { AuthStore } from '../../../console/auth/folder/store.js';
import { accountName, readAccount, signAccount } from '../../../console/auth/operator/account.js';
import { withResolvers } from '../../../console/auth/operator/resolvers.js';
import { signingSeed } from '../../../console/auth/operator/signing-keys.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { connectRouter } from '../../../messaging/index.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { formatCreds, userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { linkPermissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { findTool } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { startFromFolder } from '../../support/operator-mode.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { enrol } from './operator-world.js';
import { auth, startRegisterWorld } from './register-world.js';

const test = ava.serial;
test.beforeEach((t) => t.timeout(240_000));
const subjects = subjectsOf('demo');
const binary = process.env['QUORATE_TEST_NATS_SERVER'] ?? findTool('nats-server-2.9');
const withoutBroadcasts = <T>(value: T): T =>
  JSON.parse(JSON.stringify(value).replaceAll(`"${subjects.routerBroadcast()}",`, ''));

async function pushReleasedAccount(store: AuthStore): Promise<void> {
  const held = readAccount(trustOf(store.read()).accountJwt);
  const signingKeys = withoutBroadcasts(
    held.signingKeys.filter((key) => typeof key === 'string' || key.role !== 'own-router'),
  );
  const state = { ...held, signingKeys, issuedAt: held.issuedAt + 1 };
  const accountJwt = signAccount(
    { name: accountName('demo'), publicKey: held.account },
    state,
    signingSeed(store, 'operator'),
  );
  await withResolvers(accessTo(store, undefined), (resolvers) => resolvers.send(accountJwt));
  await store.change(Date.now(), (latest) => ({ ...latest, trust: { ...trustOf(latest), accountJwt } }));
}

async function startReleasedLeaf(store: AuthStore, routers: readonly string[]): Promise<string> {
  const [folder, port] = [path.join(store.directory, 'leaves', 'site'), await reservePort()];
  await auth(
    store,
    `leaf site --host 127.0.0.1 --port ${port} --nats-folder ${folder} --state-folder ${folder} --routers ${routers}`,
  );
  const { publish, subscribe } = withoutBroadcasts(linkPermissionsOf('demo', routers));
  const { publicKey, seed } = createKeyPair();
  const user = { pub: { allow: [...publish] }, sub: { allow: [...subscribe] } };
  const jwt = await encodeUser('leaf-site', publicKey, trustOf(store.read()).account, user, {
    signer: signingSeed(store, 'leaf'),
  });
  writeFileSync(path.join(folder, 'link.creds'), formatCreds({ jwt, seed }));
  await startFromFolder(folder, binary);
  return `tls://127.0.0.1:${port}`;
}

async function startWorld() {
  const begun = await startRegisterWorld(1, binary);
  const { store, urls } = begun;
  await pushReleasedAccount(store);
  const leaf = await startReleasedLeaf(store, ['old', 'far']);
  const tls = { caFile: store.authorityFile };
  const credsFile = store.credsFile({ role: 'operator', name: 'admin' });
  const connection = await openConnection({
    servers: urls,
    name: 'test',
    credsFile,
    tls,
    inbox: subjects.inbox('operator', 'admin'),
  });
  const api = createApiClient({ connection, cluster: 'demo', from: 'admin', timeoutMs: 60_000 });
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  // Together, these configs need several pages.
  const configs = ['c1', 'c2', 'c3', 'c4', 'c5', 'c6'];
  for (const id of [...configs, 'secret']) {
    await create('configType', id, { schema: { type: 'object' } });
    await create('config', id, { type: id, data: { text: 'x'.repeat(60_000) } });
  }
  for (const id of ['old', 'near', 'far']) await create('router', id, { configs });
  return { ...begun, api, tls, serversOf: (id: string) => (id === 'old' || id === 'far' ? [leaf] : urls) };
}
let started: ReturnType<typeof startWorld> | undefined;
const world = () => (started ??= startWorld());
const keys = new Map<string, { readonly creds: string }>();

async function enrolled(id: string, flags = '') {
  const token = await auth((await world()).store, `enrol router ${id}${flags}`);
  const result = await enrol(token.stdout.trim());
  if (result.code !== 0) throw new Error(token.stderr + result.stderr);
  keys.set(id, result);
  return result;
}

async function optionsOf(id: string) {
  const { serversOf, tls } = await world();
  const credentials = { credsFile: keys.get(id)?.creds, tls };
  return { cluster: 'demo', id, servers: serversOf(id), credentials, dataDirectory: temporaryDirectory(id) };
}

/** Checks that the router gets its part and a later change by directed delivery. */
async function follows(t: ExecutionContext, id: string, scope?: 'own'): Promise<void> {
  const { api } = await world();
  const client = await connectRouter({ ...(await optionsOf(id)), scope });
  t.teardown(() => client.close());
  await client.whenLive(60_000);
  const { entity } = await api.request('model.update', {
    kind: 'config',
    id: 'c1',
    patch: { tags: { by: t.title + id } },
  });
  await eventually(() => client.model.get('config', 'c1')?.version === entity.version, { what: 'the change' });
  t.is(client.model.size, 13);
  t.true((await api.request('routers.list', {})).routers.find((each) => each.id === id)?.directed);
  await client.close();
}

/** The ways in which the router's key can read a config outside its part. */
async function accessOf(id: string): Promise<readonly string[]> {
  const { servers, credentials } = await optionsOf(id);
  const connection = await openConnection({ servers, ...credentials, name: id, inbox: subjects.inbox('router', id) });
  const events = connection.subscribe(subjects.event('entityChange.>'), { callback: () => {} });
  await connection.flush();
  const { position } = await (await world()).api.request('model.update', {
    kind: 'config',
    id: 'secret',
    patch: { tags: { at: `${Date.now()}` } },
  });
  const body = JSON.stringify({
    v: 1,
    router: id,
    want: { what: 'changes', after: { ...position, index: position.index - 1 } },
  });
  const ways = events.isClosed() ? [] : ['events'];
  for (const [way, subject] of Object.entries({
    sync: subjects.routerRequest(id, 'sync'),
    part: subjects.routerRequest(id, 'hello'),
  })) {
    const answer = await connection
      .request(subject, body, { timeout: 30_000 })
      .then((message) => message.string(), String);
    if (answer.includes('secret')) ways.push(way);
    else if (!/Permissions Violation|"changes":\[\]/i.test(answer)) throw new Error(answer);
  }
  await connection.close();
  return ways;
}

test('directed delivery works with the permissions and the leaf node of release 0.3.0', async (t) => {
  await enrolled('old', ' --scope whole');
  await follows(t, 'old', 'own');
});

test('a push adds the role, and earlier keys keep their access', async (t) => {
  const { store } = await world();
  t.regex((await auth(store, 'enrol router near')).stderr, /no role.*quorate auth push/s);
  const { code, stdout, stderr } = await auth(store, 'push');
  t.is(code, 0, stdout + stderr);
  await follows(t, 'old', 'own');
  t.deepEqual(await accessOf('old'), ['events', 'sync']);
});

test('a first key reads its own part and nothing else, also behind a leaf node', async (t) => {
  for (const id of ['near', 'far']) {
    await enrolled(id);
    await follows(t, id);
    t.deepEqual(await accessOf(id), []);
  }
  await t.throwsAsync(connectRouter({ ...(await optionsOf('near')), scope: 'whole' }), { code: 'invalid-config' });
  const { store, as } = await world();
  t.regex((await auth(store, 'list')).stdout, /near\s+own\s/);
  const checked = await as(keys.get('near')?.creds ?? '', 'check nats');
  t.is(checked.code, 0, checked.stdout);
});

test('a router that is enrolled again keeps its scope, unless another is given', async (t) => {
  const { store } = await world();
  for (const [flags, access] of [
    ['', []],
    [' --scope whole', ['events', 'sync']],
    ['', ['events', 'sync']],
  ] as const) {
    await auth(store, 'revoke router near');
    await enrolled('near', flags);
    t.deepEqual(await accessOf('near'), access);
  }
});

test('a key that is added to the folder has the same scopes, and keeps its scope in a rotation', async (t) => {
  const { store } = await world();
  for (const [name, flags, access] of [
    ['added', '', []],
    ['added-whole', ' --scope whole', ['events', 'sync']],
  ] as const) {
    keys.set(name, { creds: store.credsFile({ role: 'router', name }) });
    for (const line of [`add router ${name}${flags}`, `rotate router ${name}`]) {
      t.like(await auth(store, line), { code: 0 });
      t.deepEqual(await accessOf(name), access, line);
    }
  }
});

test('a running router that holds the whole model asks for a restart when it gets such a key', async (t) => {
  const { store } = await world();
  const { directory } = await enrolled('narrowed', ' --scope whole');
  const client = await connectRouter(await optionsOf('narrowed'));
  t.teardown(() => client.close());
  const alarms: string[] = [];
  client.on('alarm', ({ code }) => alarms.push(code));
  await client.whenLive(60_000);
  t.false(alarms.includes('router.scope.changed'));
  await auth(store, 'revoke router narrowed');
  await enrol((await auth(store, 'enrol router narrowed --scope own')).stdout.trim(), directory);
  await eventually(() => alarms.includes('router.scope.changed'), { what: 'the alarm' });
});

for (const [at, [saved, late]] of (
  [
    ['own', 'own'],
    [null, 'own'],
    ['whole', 'own'],
    ['own', 'whole'],
    ['whole', 'whole'],
  ] as const
).entries())
  test(`a late key with the scope ${late} is followed, after a saved model with the scope ${saved}`, async (t) => {
    const { store, api } = await world();
    const id = `mount-${at}`;
    const { directory, creds } = await enrolled(id, ` --scope ${saved ?? late}`);
    await api.request('model.create', { kind: 'service', name: `other-${at}` });
    const options = await optionsOf(id);
    if (saved !== null) {
      await using first = await connectRouter(options);
      await first.whenLive(60_000);
    }
    if ((saved ?? late) !== late) {
      await auth(store, `revoke router ${id}`);
      await enrol((await auth(store, `enrol router ${id} --scope ${late}`)).stdout.trim(), directory);
    }
    renameSync(creds, `${creds}.away`);
    const client = await connectRouter(options);
    t.teardown(() => client.close());
    t.is(client.model.get('router', id) !== undefined, saved !== null);
    renameSync(`${creds}.away`, creds);
    await client.whenLive(60_000);
    await api.request('model.update', { kind: 'router', id, patch: { tags: { floor: 'two' } } });
    await eventually(() => client.model.get('router', id)?.tags['floor'] === 'two', { what: 'the change' });
    t.is(client.model.list('service').length > 0, late === 'whole');
    await client.close();
    t.is(JSON.parse(readFileSync(path.join(options.dataDirectory, 'model.json'), 'utf8')).scope, late);
  });

test('the scope survives a rotation, also in a cluster from a backup that predates the key', async (t) => {
  const { api, killController, startController } = await world();
  const backup = await api.request('snapshot.create', { name: 'early.snapshot' }, { node: 'ctrl1' });
  const { config, creds } = await enrolled('late', ' --scope own');
  const keyOf = () => userClaimsOf(readFileSync(creds, 'utf8'))?.sub;
  const rotates = async (): Promise<void> => {
    const before = keyOf();
    const { stderr } = await callQuorate(['router', 'rotate', '--config', config]);
    t.not(keyOf(), before, stderr);
    t.deepEqual(await accessOf('late'), []);
  };
  await rotates();
  const { changes } = await api.request('model.history', { kind: 'router', ref: 'late' });
  t.deepEqual(
    changes.flatMap(({ entity }) => Object.keys(entity.tags)),
    [],
    'an older controller finds no key to sign',
  );
  await killController();
  await startController(backup.path);
  await rotates();
});
