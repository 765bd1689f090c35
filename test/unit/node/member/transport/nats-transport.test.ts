/** A member accepts messages only from its own cluster, even if another cluster uses the same name and ids. */
import test from 'ava';
import { openConnection } from '../../../../../messaging/nats/connection.js';
import { NatsTransport } from '../../../../../node/member/transport/nats-transport.js';
import type { Message } from '../../../../../node/raft/index.js';
import { startNatsServer } from '../../../../support/nats.js';
import { eventually } from '../../../../support/wait.js';

test('a message from another cluster with the same names is dropped, and counted', async (t) => {
  const nats = await startNatsServer();
  const connection = await openConnection({ servers: [nats.url], name: 'both' });
  const transportOf = (nodeId: string, clusterId: string): NatsTransport =>
    new NatsTransport({
      control: connection,
      bulk: connection,
      cluster: 'test',
      nodeId,
      incarnation: () => 1,
      clusterId: () => clusterId,
      logTimeline: () => null,
      onOtherLog: () => undefined,
      onOtherVersion: () => undefined,
    });
  const heard: Message[] = [];
  const listener = transportOf('n1', 'ours');
  listener.receive((message) => heard.push(message));
  await connection.flush();
  transportOf('n2', 'theirs').send({ type: 'timeoutNow', from: 'n2', to: 'n1', term: 9 });
  transportOf('n2', 'ours').send({ type: 'timeoutNow', from: 'n2', to: 'n1', term: 3 });
  await eventually(() => heard.length > 0, { what: 'the message of its own cluster' });
  t.deepEqual(
    heard.map(({ term }) => term),
    [3],
  );
  t.deepEqual(listener.dropped, { 'other-cluster': 1 });
  listener.close();
  await connection.close();
  await nats.stop();
});
