/** Events of real controllers have one publisher, include every change, and use the names of OpenZiti's events. */
import test from 'ava';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import { startCluster } from '../../support/cluster.js';
import { startLoad } from '../../support/load.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster();
test.after.always(() => cluster.end());

test.serial('every controller answers as a NATS service', async (t) => {
  for (const verb of ['PING', 'INFO', 'STATS']) {
    const nodes: string[] = [];
    for await (const message of await cluster.connection.requestMany(`$SRV.${verb}.quorate-controller`, '', {
      strategy: 'count',
      maxMessages: 3,
      maxWait: 30_000,
    })) {
      const { name, metadata } = message.json<{ name: string; metadata: { cluster: string; node: string } }>();
      t.is(name, 'quorate-controller');
      t.is(metadata.cluster, cluster.name);
      nodes.push(metadata.node);
    }
    t.deepEqual(
      nodes.sort((a, b) => (a < b ? -1 : 1)),
      ['n1', 'n2', 'n3'],
      verb,
    );
  }
});

test.serial('every change is published, also those that the leader had not published when it was killed', async (t) => {
  const heard: QuorateEvent[] = [];
  cluster.api.watchEvents((event) => heard.push(event));
  await cluster.connection.flush();

  const { entity: shop } = await cluster.api.request('model.create', { kind: 'service', name: 'shop' });
  const patch = { name: 'store', tags: { site: 'oslo' } };
  await cluster.api.request('model.update', { kind: 'service', id: shop.id, patch });
  const load = startLoad(cluster.api, 16, { pauseMs: 30 });
  await load.progress(80);
  const killed = await cluster.leader();
  await cluster.kill(killed);
  await load.progress(80);
  await load.stop();
  await cluster.settles();
  const [alive = ''] = (['n1', 'n2', 'n3'] as const).filter((id) => id !== killed);
  const changes = await cluster.changesOf(alive);
  const published = await eventually(
    () => {
      const byIndex = new Map(
        heard.flatMap((event) => (event.namespace === 'entityChange' ? [[event.position.index, event] as const] : [])),
      );
      return byIndex.size === changes.length && byIndex;
    },
    { what: 'an event for each change in the journal' },
  );
  for (const { position, previousIndex, entity, type } of changes) {
    const event = published.get(position.index);
    t.is(event?.previousIndex, previousIndex);
    t.is(event?.eventType, type);
    t.is(event?.entityType, 'services');
    t.is(event?.finalState?.id, entity.id);
  }
  const publishers = new Set(
    heard.filter(({ namespace }) => namespace === 'entityChange').map(({ event_src_id }) => event_src_id),
  );
  t.true(publishers.has(killed));
  t.is(publishers.size, 2, 'the leader alone publishes: one before the kill, one after it');

  // The next leader has the history of the changes and their authors, even if it is the restarted member.
  await cluster.restart(killed);
  await cluster.settles();
  await cluster.transfer(killed);
  const { changes: past } = await cluster.api.request('model.history', { kind: 'service', ref: 'store' });
  t.deepEqual(
    past.map(({ type }) => type),
    ['updated', 'created'],
  );
  t.deepEqual(past[0]?.before, { name: 'shop', tags: {}, spec: shop.spec });
  await cluster.api.request('model.undo', { change: formatPosition(past[0]?.position ?? null) });
  t.like((await cluster.api.request('model.get', { kind: 'service', name: 'shop' })).entity, { version: 3, tags: {} });
  await cluster.agrees();
});

test.serial('a leader that steps down names the last change that it published', async (t) => {
  const lost: (number | undefined)[] = [];
  const heard: number[] = [];
  const stop = cluster.api.watchEvents((event) => {
    if (event.namespace === 'entityChange') heard.push(event.position.index);
    if (event.namespace === 'cluster' && event.eventType === 'leadership.lost') lost.push(event.publishedIndex);
  });
  await cluster.connection.flush();
  const create = (name: string) =>
    cluster.api.request('model.create', { kind: 'service', name }, { timeoutMs: 30_000 });
  const written = await Promise.all(['a', 'b', 'c'].map(create));
  await cluster.transfer();
  const { position } = await create('last');
  await eventually(() => heard.includes(position.index) && lost.length > 0, { what: 'the last event' });
  t.is(lost[0], Math.max(...written.map((each) => each.position.index)));
  stop();
});

test.serial(
  'changes of leadership, peers and quorum, and new snapshots, are published as cluster events',
  async (t) => {
    const types: string[] = [];
    cluster.api.watchEvents((event) => types.push('eventType' in event ? event.eventType : ''), 'cluster.>');
    await cluster.connection.flush();
    const told = (type: string) =>
      eventually(() => types.includes(type), { what: `the event ${type}`, show: () => types });
    const [follower = '', other = ''] = await cluster.followers();
    await cluster.transfer(follower);
    await told('leadership.gained');
    await told('state.has_leader');
    await told('leadership.lost');
    await told('operation.finished');
    const former = [...cluster.statuses().keys()].find((id) => id !== follower && id !== other) ?? '';
    await cluster.kill(former);
    await told('peer.disconnected');
    await cluster.kill(other);
    await told('quorum.lost');
    await told('state.is_leaderless');
    types.length = 0;
    await cluster.restart(other);
    await told('quorum.regained');
    await told('peer.disconnected');
    types.length = 0;
    await cluster.restart(former);
    await told('peer.connected');
    const made = await Promise.all([1, 2, 3].map(() => cluster.api.request('snapshot.create', {}, { node: other })));
    t.is(new Set(made.map(({ path }) => path)).size, 3, 'snapshots of one moment have their own files');
    await told('snapshot.taken');
  },
);
