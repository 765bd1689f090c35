/** Directed delivery between real router clients and the real router service, on a real NATS server. */
import test, { type ExecutionContext } from 'ava';
import { connectRouterWith, type RouterClient } from '../../../messaging/clients/router/client.js';
import { type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { signScopedUser } from '../../../messaging/rules/registers/user-jwt.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { serviceLimits } from '../../../node/server/fleet/routers/limits.js';
import { bySpecification, differenceOf } from '../../support/parts.js';
import { seededRandom } from '../../support/random.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { clusterName, type FakeCluster, type FakeClusterOptions } from '../router/support/fake-cluster.js';
import { randomChange, routerIds } from '../router/support/random-changes.js';
import { installRunningTime } from '../router/support/running-time.js';
import { clusterFor, router as startRouter } from '../router/support/watched.js';

installRunningTime();

const subjects = subjectsOf(clusterName);

/** A router whose subscriptions can lose messages, apart from the answers in its inbox. */
interface Site {
  readonly client: RouterClient;
  readonly wire: { readonly received: string[]; loses: (subject: string) => boolean };
  readonly changes: string[];
}

async function siteOf(t: ExecutionContext, cluster: FakeCluster, id: string, keepaliveMs?: number): Promise<Site> {
  const wire: Site['wire'] = { received: [], loses: () => false };
  const open: typeof openConnection = async (options) => {
    const connection = await openConnection(options);
    const subscribe: NatsConnection['subscribe'] = connection.subscribe.bind(connection);
    connection.subscribe = (subject, given) =>
      subscribe(subject, {
        callback: (error, message) => {
          if (subject.startsWith(`${options.inbox}.`)) return given?.callback?.(error, message);
          if (message.string().includes('"previousIndex"')) wire.received.push(subject);
          if (!wire.loses(subject)) given?.callback?.(error, message);
        },
      });
    return connection;
  };
  const where = { cluster: clusterName, servers: [cluster.url], dataDirectory: temporaryDirectory(id) };
  const client = await connectRouterWith(open, { ...where, id, scope: 'own', saveModel: false, keepaliveMs });
  t.teardown(() => client.close());
  await client.whenLive();
  const changes: string[] = [];
  client.on('change', ({ type, entity }) => changes.push(`${type} ${entity.id}`));
  return { client, wire, changes };
}

/** Each router has a config of its own, and all have the config `shared`. */
async function fleetOf(t: ExecutionContext, count: number, options?: FakeClusterOptions) {
  const cluster = await clusterFor(t, options);
  const ids = routerIds.slice(0, count);
  const write = (id: string, data = '') => cluster.put('config', id, id, { type: 'site', data });
  write('shared');
  for (const id of ids) {
    write(id);
    cluster.put('router', id, id, { configs: [id, 'shared'] });
  }
  const sites = await Promise.all(ids.map((id) => siteOf(t, cluster, id)));
  const differences = () =>
    sites.flatMap(
      ({ client }) => differenceOf(client.model, bySpecification(cluster.source.entities.values(), client.id)) ?? [],
    );
  const agree = () =>
    eventually(() => differences().length === 0, { what: 'each router to hold its part', show: differences });
  const views = () => cluster.controller(cluster.leader ?? '').service?.routers() ?? [];
  const areReported = () =>
    views().filter(({ id, position }) => ids.includes(id) && position?.index === cluster.source.position.index)
      .length === count;
  const settle = async (): Promise<void> => {
    await agree();
    await eventually(areReported, { what: 'the leader to know that' });
    for (const { wire, changes } of sites) wire.received.length = changes.length = 0;
  };
  // A leader that begins to send reminds every router once. Let that pass before a test counts messages.
  cluster.controller(cluster.leader ?? '').service?.refresh();
  await settle();
  const [first, second] = sites as [Site, Site];
  return { cluster, sites, first, second, write, agree, settle, views };
}

/**
 * Returns the result of the first round in which none of the routers sends a hello. The leader asks for one if heartbeats
 * are delayed, and then rightly sends the newest unconfirmed change again.
 */
async function withoutHellos<T>(sites: readonly Site[], round: () => Promise<T>): Promise<T> {
  const hellos = () => sites.map(({ client }) => client.counters.hellos).join();
  for (let attempt = 0; attempt < 10; attempt += 1) {
    const before = hellos();
    const result = await round();
    if (hellos() === before) return result;
  }
  throw new Error('the routers sent a hello in every round');
}

test('a change reaches only the router that it concerns, and the others stay in sync without any work', async (t) => {
  const { cluster, first, second, write, agree, views } = await fleetOf(t, 2);
  write('router0');
  cluster.put('service', 'web');
  cluster.put('policy', 'p', 'p', { routerRoles: ['@router0'], serviceRoles: ['#all'] });
  cluster.put('router', 'router0', 'router0', { configs: ['shared'] });
  await agree();
  t.deepEqual(first.changes, ['updated router0', 'created web', 'created p', 'updated router0', 'deleted router0']);
  t.like(first.client.counters, { resyncs: 1, gaps: 0 });
  t.like(views()[1], { directed: true, inSync: true, position: cluster.source.position });
  t.deepEqual([second.wire.received, second.changes], [[], []]);
});

test('a router notices a lost message, also the last one, and is shown as behind until then', async (t) => {
  const { first, write, agree, views } = await fleetOf(t, 2);
  first.wire.loses = () => true;
  write('router0');
  await eventually(() => views()[0]?.inSync === false, { what: 'the router to be behind' });
  first.wire.loses = () => false;
  await agree();
  t.deepEqual([first.changes, first.client.counters.resyncs], [['updated router0'], 1]);
});

test('a new leader sends what the previous one did not', async (t) => {
  const { cluster, first, write, agree } = await fleetOf(t, 1, { heartbeatMs: 60_000 });
  await cluster.kill('n1');
  write('router0');
  write('shared');
  await cluster.flush();
  cluster.elect('n2');
  await agree();
  t.deepEqual(first.changes, ['updated router0', 'updated shared']);
});

test('a change for all routers is published once, and hides no lost change of a single router', async (t) => {
  const { cluster, sites, first, second, write, agree, settle } = await fleetOf(t, 6);
  const stranger = await siteOf(t, cluster, 'stranger');
  const isPublishedOnce = async (): Promise<boolean> => {
    write('shared');
    await agree();
    return sites.map(({ wire }) => wire.received.splice(0).join()).every((each) => each === subjects.routerBroadcast());
  };
  await eventually(isPublishedOnce, { what: 'the leader to know who receives broadcasts' });
  const confirmOwnChanges = (): Promise<void> => {
    for (const id of routerIds) write(id);
    return settle();
  };
  t.true(await withoutHellos(sites, () => confirmOwnChanges().then(isPublishedOnce)));
  const received = await withoutHellos([second], async () => {
    await confirmOwnChanges();
    first.wire.loses = (subject) => subject !== subjects.routerBroadcast();
    write('router0');
    write('shared');
    await eventually(() => first.wire.received.includes(subjects.routerBroadcast()), { what: 'the broadcast' });
    first.wire.loses = () => false;
    await agree();
    t.deepEqual(first.changes, ['updated router0', 'updated shared']);
    return [...second.wire.received];
  });
  t.deepEqual(received, [subjects.routerBroadcast()]);
  t.deepEqual(stranger.changes, []);
});

test('routers hold their parts through random changes, lost messages, new leaders and restores', async (t) => {
  const { cluster, sites, agree } = await fleetOf(t, 6);
  const [random, losses] = [seededRandom(1), seededRandom(2)];
  for (const { wire } of sites) wire.loses = () => losses.chance(0.1);
  for (let epoch = 2; epoch < 6; epoch += 1) {
    const entities = [...cluster.source.entities.values()];
    for (let count = 0; count < 100; count += 1) {
      cluster.changed(randomChange(cluster.source, random));
      if (random.chance(0.05)) cluster.elect(random.pick(['n1', 'n2', 'n3']));
      await cluster.flush();
    }
    await t.notThrowsAsync(agree());
    if (epoch % 2 === 0) continue;
    cluster.source.begin({ timeline: { id: `t${epoch}`, epoch }, entities, keepsDifference: epoch === 3 });
    cluster.follow();
    cluster.setMembers(['n1', 'n2', 'n3']);
    await agree();
  }
});

test('a router fetches a change that is too large for one message', async (t) => {
  const { cluster, first, write, agree } = await fleetOf(t, 1);
  const configs = Array.from({ length: 20 }, (_, number) => write(`large${number}`, 'x'.repeat(60_000)).entity.id);
  cluster.put('router', 'router0', 'router0', { configs });
  await agree();
  t.is(first.client.counters.resyncs, 2);
});

test('the record of an outdated member does not keep routers from directed delivery', async (t) => {
  const cluster = await clusterFor(t);
  cluster.setMembers(['n1', 'n2', 'n3'], undefined, (id) => ({ min: 1, max: id === 'n3' ? 8 : 14 }));
  const connection = await openConnection({ servers: [cluster.url], name: 'r1' });
  t.teardown(() => connection.close());
  const [protocol, indexTypes] = [{ min: 1, max: 1 }, ['legacy', 'raft']];
  const hello = { router: 'r1', version: '1', protocol, indexTypes, position: null, incarnation: 1 };
  const body = JSON.stringify({ ...hello, directed: true, keepaliveMs: 60_000 });
  const answer = await connection.request(subjects.routerRequest('r1', 'hello'), body, { timeout: 30_000 });
  t.like(answer.json(), { ok: true, directed: true, keepaliveMs: 60_000 });
});

test('a router whose key has the scope own does not fall back, and says why', async (t) => {
  const cluster = await clusterFor(t, { protocol: { min: 1, max: 8 } });
  const [{ publicKey, seed }, signer] = [createKeyPair(), createKeyPair('account')];
  const jwt = await signScopedUser(
    { name: 'r1', publicKey, speaker: 'own-router' },
    { account: createKeyPair('account').publicKey, seed: signer.seed },
  );
  const { client, alarms } = await startRouter(t, cluster, { credentials: { creds: formatCreds({ jwt, seed }) } });
  await eventually(() => client.phase === 'refused', { what: 'the refusal' });
  t.regex(alarms.at(-1)?.message ?? '', /a controller is too old/);
});

test('no request for a part is answered with anything outside that part', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  const from = cluster.source.position;
  const configs = [1, 2, 3, 4, 5, 6].map(
    (n) => cluster.put('config', `secret${n}`, undefined, { data: 'x'.repeat(60_000) }).entity.id,
  );
  cluster.put('router', 'other', 'other', { configs });
  cluster.put('router', 'own');
  const connection = await openConnection({ servers: [cluster.url], name: 'own' });
  t.teardown(() => connection.close());
  const ask = async (want: object, subject = subjects.routerRequest('own', 'hello'), router = 'own'): Promise<string> =>
    (await connection.request(subject, JSON.stringify({ v: 1, router, want }), { timeout: 30_000 })).string();
  const firstPage = { what: 'model', cursor: null };
  t.regex(await ask(firstPage), /"entities":\[\{"kind":"router","id":"own"[^[]*\]/);
  for (const subject of [subjects.routerRequest('other', 'hello'), subjects.routerRequest('other', 'sync')]) {
    const next = { what: 'model', cursor: JSON.parse(await ask(firstPage, subject, 'other')).cursor };
    t.regex(await ask(next, subject, 'other'), /secret/);
    t.regex(await ask(next), /^\{"v":1,"what":"refused"/);
  }
  t.regex(await ask({ ...firstPage, scope: 'whole' }), /invalid-request/);
  t.regex(await ask(firstPage, subjects.routerRequest('own', 'hello'), 'other'), /invalid-request/);
  for (const node of [undefined, 'n1'])
    t.notRegex(
      await ask({ what: 'changes', after: from }, subjects.routerRequest('own', 'hello', node)),
      /secret|other|refused/,
    );
});

test('a router that greets without a large change gets it only once', async (t) => {
  const { cluster, first, write, agree } = await fleetOf(t, 1);
  first.wire.loses = () => true;
  write('router0', 'x'.repeat(10_000));
  await eventually(() => first.wire.received.length > 0, { what: 'the lost message' });
  first.wire.loses = () => false;
  await agree();
  await cluster.flush();
  t.deepEqual([first.wire.received.length, first.client.counters.changesFetched], [1, 1]);
});

test('a deleted router is not handed the changes that it missed before', async (t) => {
  const { cluster, first, write, agree } = await fleetOf(t, 1);
  first.wire.loses = () => true;
  write('router0', 'secret');
  cluster.delete('router', 'router0');
  await eventually(() => first.wire.received.length > 0, { what: 'the lost message' });
  first.wire.loses = () => false;
  await agree();
  t.false(first.changes.includes('updated router0'));
});

test('a router on a metered link fetches large changes itself, and gets each of them once', async (t) => {
  // As in production, announcements are more frequent than heartbeats, which would otherwise reveal a change first.
  const cluster = await clusterFor(t, { heartbeatMs: 2 * serviceLimits.announceEveryMs });
  const write = (data: string) => cluster.put('config', 'large', 'large', { type: 'site', data });
  write('');
  cluster.put('router', 'r1', 'r1', { configs: ['large'] });
  const { client, changes } = await siteOf(t, cluster, 'r1', 300_000);
  const view = () => cluster.controller(cluster.leader ?? '').service?.routers()[0];
  await eventually(() => view()?.keepaliveMs !== undefined, { what: 'the leader to know the interval' });
  for (const count of [1, 2]) {
    await eventually(() => view()?.position?.index === cluster.source.position.index, { what: 'the report' });
    write(`${count}`.repeat(20_000));
    await eventually(() => changes.length === count, { what: 'the change to arrive' });
  }
  t.like(client.counters, { events: 0, changesFetched: 2, gaps: 2, resyncs: 1 });
});

test('a large change is not broadcast while a listener is metered, so that it fetches the change', async (t) => {
  const { cluster, sites, write, agree } = await fleetOf(t, 6);
  cluster.put('router', 'metered', 'metered', { configs: ['shared'] });
  const metered = await siteOf(t, cluster, 'metered', 5_001);
  const subjectsOfChange = async (data: string): Promise<string> => {
    for (const { wire } of [...sites, metered]) wire.received.length = 0;
    write('shared', data);
    await agree();
    await eventually(() => metered.client.model.get('config', 'shared')?.spec['data'] === data, { what: 'the change' });
    return [...new Set([...sites, metered].flatMap(({ wire }) => wire.received))].join();
  };
  let count = 0;
  await eventually(async () => (await subjectsOfChange(`${count++}`)) === subjects.routerBroadcast(), {
    what: 'a broadcast',
  });
  t.false((await subjectsOfChange('x'.repeat(100_000))).includes(subjects.routerBroadcast()));
});
