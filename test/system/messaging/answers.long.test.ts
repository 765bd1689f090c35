/** A request gets the controller's answer. If it cannot, the error says that the change may have been carried out. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { connect } from 'nats';
import {
  type ApiClient,
  type ConnectionOptions,
  connectRouter,
  createApiClient,
  openConnection,
  type QuorateError,
} from '../../../messaging/index.js';
import { toNatsOptions } from '../../../messaging/nats/connection.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { type Permissions, permissionsOf } from '../../../messaging/nats/credentials/permissions.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually, patiently } from '../../support/wait.js';
import { hasPython, startPythonRouter } from '../router/support/python.js';
import { startRegisterWorld } from '../security/register-world.js';

const test = ava.serial;
test.beforeEach((t) => t.timeout(180_000));

const create = (api: ApiClient, id: string) => api.request('model.create', { kind: 'service', id, name: id });

/** A connection that a program has opened with the NATS library itself. */
const connectDirectly = (options: ConnectionOptions) => connect(toNatsOptions(options));

async function clientOf(
  t: ExecutionContext,
  options: Omit<ConnectionOptions, 'name'>,
  open: typeof openConnection | typeof connectDirectly = openConnection,
  cluster = 'test',
): Promise<ApiClient> {
  const connection = await open({ ...options, name: 'script' });
  t.teardown(() => connection.close());
  return createApiClient({ connection, cluster, from: 'admin', timeoutMs: 30_000 });
}

const withKeys = once(async () => {
  const folder = temporaryDirectory('keys');
  const allowed = {
    admin: permissionsOf('test', { role: 'operator', name: 'admin', access: 'admin' }),
    reader: permissionsOf('test', { role: 'operator', name: 'admin', access: 'read-only' }),
    foreign: { publish: ['>'], subscribe: ['_INBOX.>'] },
    deaf: { publish: ['>'], subscribe: ['nothing'] },
  } satisfies Record<string, Permissions>;
  const keys = Object.entries(allowed).map(([name, { publish, subscribe }]) => {
    const { publicKey, seed } = createKeyPair();
    writeFileSync(path.join(folder, name), seed, { mode: 0o600 });
    return { nkey: publicKey, permissions: { publish, subscribe } };
  });
  const users = JSON.stringify([{ user: 'any', password: 'any' }, ...keys], null, 1);
  const cluster = await startCluster({
    controllers: 1,
    natsConfig: `authorization { users: ${users} }\nno_auth_user: any`,
  });
  const key = (name: keyof typeof allowed) => ({ servers: [cluster.natsUrl], nkeySeedFile: path.join(folder, name) });
  return { cluster, key };
});

test("an admin's creds file works without the option `inbox`", async (t) => {
  const { store, urls } = await startRegisterWorld(1);
  const credsFile = store.credsFile({ role: 'operator', name: 'admin' });
  const api = await clientOf(
    t,
    { servers: urls, credsFile, tls: { caFile: store.authorityFile } },
    openConnection,
    'demo',
  );
  await t.notThrowsAsync(create(api, 'web'));
});

for (const name of ['admin', 'foreign'] as const)
  test(`the ${name} seed gets the inbox that it may use`, async (t) => {
    const api = await clientOf(t, (await withKeys()).key(name));
    await Promise.all([create(api, `${name}-1`), create(api, `${name}-2`)]);
    await eventually(async () => (await api.collectStatus(300)).length === 1, { what: 'a status' });
    await t.throwsAsync(api.request('status.get', {}, { node: 'absent', retry: false }), { code: 'no-responders' });
  });

for (const wait of [0, undefined, null, Number.NaN])
  test(`collectStatus(${wait}) waits for the answers, also while the inbox is unknown`, async (t) => {
    const { key } = await withKeys();
    const hears = async () => (await (await clientOf(t, key('admin'))).collectStatus(wait as number)).length === 1;
    await t.notThrowsAsync(
      eventually(async () => (await Promise.all(Array.from({ length: 10 }, hears))).every(Boolean), {
        what: 'a status',
      }),
    );
  });

test('a write that NATS does not deliver is refused for certain', async (t) => {
  const api = await clientOf(t, (await withKeys()).key('reader'));
  for (const refusal of ['a', 'b'].map((id) => t.throwsAsync<QuorateError>(create(api, id), { code: 'nats-refused' })))
    t.is((await refusal).details?.['mayBeDone'], undefined);
});

for (const [id, open, inbox] of [
  ['private', openConnection, undefined],
  ['given', openConnection, 'wrong'],
  ['foreign', connectDirectly, undefined],
] as const)
  test(`after a refused ${id} inbox, a write may be done`, async (t) => {
    const { cluster, key } = await withKeys();
    const api = await clientOf(t, { ...key('deaf'), inbox }, open);
    for (const error of await Promise.all(
      [id, `${id}-2`].map((each) => t.throwsAsync<QuorateError>(create(api, each))),
    )) {
      t.like(error, { code: 'nats-refused', details: { mayBeDone: true } });
      t.regex(error.remedy, /inbox prefix/);
    }
    await eventually(async () => (await cluster.modelOf('n1')).some((each) => each.id === id), { what: 'the write' });
    t.is(
      (await t.throwsAsync<QuorateError>(api.request('model.list', { kind: 'service' }))).details?.['mayBeDone'],
      undefined,
    );
  });

test('after a foreign answer, every write of a batch may be done', async (t) => {
  const servers = [(await startNatsServer()).url];
  const stranger = await openConnection({ servers, name: 'stranger' });
  t.teardown(() => stranger.close());
  const api = await clientOf(t, { servers });
  for (const answer of ['', 'thanks', '{"ok":true}']) {
    stranger.subscribe('quorate.>', { max: 1, callback: (_error, message) => void message.respond(answer) });
    await stranger.flush();
    for (const error of await Promise.all(['a', 'b'].map((id) => t.throwsAsync(create(api, id)))))
      t.like(error, { code: 'internal', details: { mayBeDone: true } });
  }
});

const withJetStream = once(() =>
  startCluster({ controllers: 1, natsConfig: `jetstream { store_dir: "${temporaryDirectory('streams')}" }` }),
);

async function recorded(t: ExecutionContext, subject: string, limits: object = {}) {
  const cluster = await withJetStream();
  const manage = (verb: string, body = '') =>
    cluster.connection.request(`$JS.API.STREAM.${verb}.audit`, body, patiently);
  const config = { name: 'audit', subjects: [subject], storage: 'memory', ...limits };
  t.like((await manage('CREATE', JSON.stringify(config))).json(), { config: { name: 'audit' } });
  t.teardown(async () => void (await manage('DELETE')));
  return cluster;
}

for (const [id, limits] of Object.entries({ working: {}, full: { max_msgs: 1, discard: 'new' } }))
  test(`clients, controllers and routers skip the acknowledgements of a ${id} stream`, async (t) => {
    const cluster = await recorded(t, 'quorate.>', limits);
    const servers = [cluster.natsUrl];
    for (const open of [openConnection, connectDirectly]) {
      const api = await clientOf(t, { servers }, open);
      await create(api, `${id}-${open.name}`);
      await api.collectStatus(300);
      t.is(api.undecodable(), 0);
    }
    await cluster.startBlank(id);
    await cluster.join(id, 'learner');
    await using router = await connectRouter({
      cluster: cluster.name,
      id,
      servers,
      dataDirectory: temporaryDirectory(id),
    });
    await router.whenLive();
    t.truthy(router.model.get('service', `${id}-openConnection`));
  });

(hasPython ? test : test.skip)('the Python router skips the acknowledgements of a stream', async (t) => {
  const router = await startPythonRouter(await recorded(t, 'quorate.>'));
  await t.notThrowsAsync(router.holdsTheModel());
  await router.process.stop();
});

for (const [subject, warns] of [
  ['quorate.>', true],
  ['quorate.*.events.>', false],
] as const)
  test(`check nats ${warns ? 'warns of' : 'accepts'} a stream of ${subject}`, async (t) => {
    const { natsUrl, name } = await recorded(t, subject);
    for (const role of ['controller', 'router', 'operator', 'read-only']) {
      const { code, stdout } = await callQuorate([
        'check',
        'nats',
        '--nats',
        natsUrl,
        '--cluster',
        name,
        '--role',
        role,
        '--id',
        'x',
      ]);
      t.deepEqual({ role, code, warns: stdout.includes('stream audit') }, { role, code: 0, warns });
    }
  });
