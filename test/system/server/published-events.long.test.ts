/** How members know which changes of the model were published. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { systemClock } from '../../../node/member/clock.js';
import type { ChangeRow } from '../../../node/model/store.js';
import { Log } from '../../../node/server/log/index.js';
import { EventPublisher } from '../../../node/server/publish/events.js';
import { startLaneProxy } from '../../faults/chaos/lane-proxy.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';

const position = { timeline: { id: 't', epoch: 1 }, indexType: 'raft', index: 0 } as const;

function change(index: number): ChangeRow {
  const id = `s${index}`;
  const entity = { kind: 'service', id, name: id, version: 1, createdAt: 0, updatedAt: 0, tags: {}, spec: {} };
  return { index, previousIndex: index - 1, requestId: id, type: 'created', entity, by: 'olga', at: 0 };
}

test('a follower reads one event in each interval, and so knows how far events were published', async (t) => {
  const nats = await startNatsServer();
  const intervals: (() => void)[] = [];
  const clock = {
    ...systemClock,
    after(_: number, call: () => void) {
      intervals.push(call);
      return () => undefined;
    },
  };
  const log = new Log({ clock, write: () => undefined });
  const [leads, follows] = await Promise.all(['n1', 'n2'].map((name) => openConnection({ servers: [nats.url], name })));
  if (leads === undefined || follows === undefined) return t.fail();
  const common = { subjects: subjectsOf('c'), clock, incarnation: 1, timeline: () => position.timeline, log };
  const leader = new EventPublisher({ ...common, connection: leads, nodeId: 'n1' });
  const follower = new EventPublisher({ ...common, connection: follows, nodeId: 'n2' });
  const publish = async (...indexes: readonly number[]): Promise<void> => {
    await follows.flush();
    leader.changes(indexes.map(change), position);
    await leads.flush();
    await follows.flush();
  };
  const stop = follower.listen(() => true);
  await publish(1, 2, 3);
  t.is(follower.publishedIndex, 1);
  for (const call of intervals.splice(0)) call();
  await publish(4, 5);
  t.is(follower.publishedIndex, 4);
  leader.cluster('leadership.lost', { publishedIndex: leader.publishedIndex });
  await publish();
  t.is(follower.publishedIndex, 5, 'a leader that steps down names its last event');
  stop();
});

test('an event that is lost with the connection of the leader is published again', async (t) => {
  const nats = await startNatsServer();
  const proxy = await startLaneProxy(nats.port);
  const cluster = await startCluster({
    controllers: 1,
    natsUrl: nats.url,
    natsUrlOf: () => `nats://127.0.0.1:${proxy.port}`,
  });
  t.teardown(() => cluster.end());
  const heard: (string | undefined)[] = [];
  cluster.api.watchEvents((event) => {
    if (event.namespace === 'entityChange') heard.push(event.finalState?.name);
  });
  proxy.mute((name) => name.endsWith('service'));
  await cluster.api.request('model.create', { kind: 'service', name: 'last' }, { timeoutMs: 30_000 });
  t.is(await eventually(() => heard[0], { what: 'the event' }), 'last');
});
