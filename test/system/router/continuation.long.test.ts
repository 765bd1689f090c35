/** Routers continue across a migration and a restore without fetching the model again. Real processes. */
import test, { type ExecutionContext } from 'ava';
import { connectRouterWith } from '../../../messaging/clients/router/client.js';
import type { Position, RouterChange, RouterClient } from '../../../messaging/index.js';
import { type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { entitiesSha256 } from '../../../messaging/wire/model/entity-hash.js';
import { syncReplySchema } from '../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { differenceEntitiesMax } from '../../../node/model/transition.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fileAt, stage } from '../restore/support.js';

const patienceMs = 60_000;
test.beforeEach((t) => t.timeout(3 * patienceMs));

async function clusterFor(t: ExecutionContext, standalone: boolean): Promise<TestCluster> {
  const cluster = await startCluster(standalone ? { standalone } : { controllers: 1 });
  t.teardown(() => cluster.end());
  return cluster;
}

const create = (cluster: TestCluster, kind: string, id: string, spec = {}) =>
  cluster.api.request('model.create', { kind, id, name: id, spec }, { timeoutMs: patienceMs });
const tag = (cluster: TestCluster, id: string, colour: string) =>
  cluster.api.request('model.update', { kind: 'service', id, patch: { tags: { colour } } });

async function routerOn(
  t: ExecutionContext,
  cluster: TestCluster,
  id: string,
  scope: 'whole' | 'own' = 'whole',
  open = openConnection,
) {
  const dataDirectory = temporaryDirectory(id);
  const client = await connectRouterWith(open, {
    cluster: cluster.name,
    id,
    servers: [cluster.natsUrl],
    dataDirectory,
    scope,
  });
  t.teardown(() => client.close());
  await client.whenLive(patienceMs);
  const changes: RouterChange[] = [];
  client.on('change', (change) => changes.push(change));
  return { client, changes };
}

const reaches = (client: RouterClient, epoch: number) =>
  eventually(() => client.model.position?.timeline.epoch === epoch && client.phase === 'live', {
    what: `${client.id} to be on epoch ${epoch}`,
    timeoutMs: patienceMs,
  });
const heldBy = ({ model }: RouterClient) => entitiesSha256(model.kinds().flatMap((kind) => model.list(kind)));
const inWords = (changes: readonly RouterChange[]) => changes.map(({ type, entity }) => `${type} ${entity.id}`).sort();

async function backUp(cluster: TestCluster, name: string): Promise<() => Promise<unknown>> {
  const { path } = await cluster.api.request('snapshot.create', { name }, { node: 'n1' });
  return async () => cluster.run(await stage(cluster.api, fileAt(path)), patienceMs);
}

/** The kind of answer that a router at `from` gets to its request for the model. */
async function answerFor(cluster: TestCluster, from: Position | undefined): Promise<string> {
  const subjects = subjectsOf(cluster.name);
  const request = JSON.stringify({ v: 1, router: 'raw', want: { what: 'model', cursor: null, from } });
  const options = { timeout: patienceMs, noMux: true, reply: `${subjects.inbox('router', 'raw')}.answer` };
  const answer = await cluster.connection.request(subjects.routerRequest('raw', 'sync'), request, options);
  return syncReplySchema.parse(answer.json()).what;
}

test('a migration and a rollback emit no changes; a router that is behind, or sends no position, gets the whole model', async (t) => {
  const cluster = await clusterFor(t, true);
  const { position: behind } = await create(cluster, 'service', 'a');
  const { position: last } = await create(cluster, 'service', 'b');
  const { client, changes } = await routerOn(t, cluster, 'edge');
  await cluster.run({ workflow: 'migrate' }, patienceMs);
  await reaches(client, 2);
  await cluster.restart('n1');
  await cluster.leader(patienceMs);
  await eventually(async () => (await answerFor(cluster, last)) === 'difference', {
    what: 'the mapping to begin at the last change, and to outlast a restart',
  });
  t.is(await answerFor(cluster, behind), 'model');
  t.is(await answerFor(cluster, undefined), 'model');
  await cluster.run({ workflow: 'rollback' }, patienceMs);
  await reaches(client, 3);
  t.is(await answerFor(cluster, last), 'model', 'a mapping covers one step');
  t.deepEqual(changes, []);
  await create(cluster, 'service', 'c');
  await eventually(() => changes.length > 0, { what: 'the next change' });
  t.deepEqual(inWords(changes), ['created c']);
  t.like(client.counters, { resyncs: 1, continuations: 2 });
});

/**
 * Turns `right` into `wrong` in events, and loses the first request to reload. A forged event would put the router ahead,
 * which the leader may notice.
 */
const openGarbling: typeof openConnection = async (options) => {
  const connection = await openConnection(options);
  const subscribe: NatsConnection['subscribe'] = connection.subscribe.bind(connection);
  let reloads = 0;
  connection.subscribe = (subject, given) => {
    if (!subject.includes('entityChange') && subject !== subjectsOf('test').routerDirect('edge'))
      return subscribe(subject, given);
    return subscribe(subject, {
      callback: (error, message) => {
        if (error === null && message.string().includes('"reload"') && reloads++ === 0) return;
        if (error === null) message.data.set(Buffer.from(message.string().replaceAll('"right"', '"wrong"')));
        given?.callback?.(error, message);
      },
    });
  };
  return connection;
};

test('a router whose model was wrong before a migration is reloaded, and the migration succeeds', async (t) => {
  const cluster = await clusterFor(t, true);
  await create(cluster, 'service', 'a');
  const { client, changes } = await routerOn(t, cluster, 'edge', 'whole', openGarbling);
  await create(cluster, 'service', 'right');
  await eventually(() => inWords(changes).includes('created wrong'), { what: 'the wrong event' });
  await cluster.run({ workflow: 'migrate' }, patienceMs);
  t.is(heldBy(client), entitiesSha256(await cluster.modelOf('n1')));
  t.like(client.counters, { resyncs: 2, continuations: 1 });
});

test('after a restore, routers apply only the differing entities, atomically, or reload the model if too many differ', async (t) => {
  const cluster = await clusterFor(t, false);
  await create(cluster, 'router', 'own');
  await create(cluster, 'policy', 'p', { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#public'] });
  for (const id of ['same', 'changed', 'deleted']) await create(cluster, 'service', id, { roleAttributes: ['public'] });
  await create(cluster, 'service', 'private');
  const toStart = await backUp(cluster, 'start.snapshot');
  await tag(cluster, 'changed', 'red');
  const toRed = await backUp(cluster, 'red.snapshot');
  await toStart();
  // The entity gets the same version as in the backup, with other contents.
  await tag(cluster, 'changed', 'blue');
  await tag(cluster, 'private', 'blue');
  await cluster.api.request('model.delete', { kind: 'service', id: 'deleted' });
  await create(cluster, 'service', 'added', { roleAttributes: ['public'] });
  const [whole, own] = [await routerOn(t, cluster, 'whole'), await routerOn(t, cluster, 'own', 'own')];
  const seen = new Set<string>();
  whole.client.on('change', () => seen.add(heldBy(whole.client)));

  await toRed();
  for (const { client } of [whole, own]) await reaches(client, 3);
  t.deepEqual([...seen], [entitiesSha256(await cluster.modelOf('n1'))], 'every handler sees the restored model');
  t.deepEqual(inWords(whole.changes), ['created deleted', 'deleted added', 'updated changed', 'updated private']);
  t.deepEqual(inWords(own.changes), ['created deleted', 'deleted added', 'updated changed']);
  for (const { client } of [whole, own]) t.like(client.counters, { resyncs: 1, continuations: 1 });

  const many = Array.from({ length: differenceEntitiesMax + 1 }, (_, number) => `many-${number}`);
  await Promise.all(many.map((id) => create(cluster, 'service', id)));
  await toRed();
  await reaches(whole.client, 4);
  t.is(heldBy(whole.client), entitiesSha256(await cluster.modelOf('n1')));
  t.like(whole.client.counters, { resyncs: 2, continuations: 1 });
});
