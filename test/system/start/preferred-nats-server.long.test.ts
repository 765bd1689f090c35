/** A controller's connections return to its own NATS server, one at a time, when that server is back. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { returnHome, serversOfPod } from '../../../node/server/cluster/start/preferred-nats-server.js';
import { startNatsServer } from '../../support/nats.js';
import { eventually } from '../../support/wait.js';

test('each pod prefers another server, and keeps the others as fallbacks', (t) => {
  const orders = [0, 1, 2, 10].map((ordinal) => serversOfPod(`quorate-${ordinal}`, ['a', 'b', 'c']).join(''));
  t.deepEqual(orders, ['abc', 'bca', 'cab', 'bca']);
});

test('a leader waits a limited time for a successor, hands over once, and moves all its connections', async (t) => {
  const [own, other] = [await startNatsServer(), await startNatsServer()];
  const servers = [own.url, other.url];
  const connect = () =>
    openConnection({ servers, name: 'test', inOrder: true, waitForServer: true, provenEveryMs: 50 });
  const connections = { control: await connect(), bulk: await connect(), service: await connect() };
  const places = (): readonly string[] => Object.values(connections).map((each) => `nats://${each.getServer()}`);
  const away = (): number => places().filter((place) => place === other.url).length;
  t.deepEqual(places(), [own.url, own.url, own.url]);

  const handedOverWith: number[] = [];
  const returned: string[] = [];
  let waits = 0;
  void returnHome({
    connections,
    server: own.url,
    open: () => openConnection({ servers: [own.url], name: 'probe' }),
    awaitsSuccessor: () => ++waits > 0,
    handOver: async () => void handedOverWith.push(away()),
    onReturn: (name) => returned.push(name),
    lookEveryMs: 200,
  });
  await own.kill();
  await eventually(() => away() === 3, { what: 'all to be on the other server' });
  t.deepEqual(returned, [], 'nobody is there to return to');
  await own.restart();
  await eventually(() => away() === 0 && returned.length === 3, { what: 'all to be back' });
  t.deepEqual(handedOverWith, [3]);
  t.is(waits, 6);
  t.deepEqual(returned, ['control', 'bulk', 'service']);
  for (const connection of Object.values(connections))
    await eventually(async () => (await connection.rtt()) >= 0, { what: 'an answer on the new connection' });
  t.deepEqual(places(), [own.url, own.url, own.url]);

  await Promise.all(Object.values(connections).map((connection) => connection.close()));
});

test('connections stay away from an address that leads to several servers', async (t) => {
  const [one, other] = [await startNatsServer(), await startNatsServer()];
  const control = await openConnection({ servers: [other.url], name: 'test' });
  t.teardown(() => control.close());
  let opened = 0;
  await returnHome({
    connections: { control },
    server: one.url,
    open: () => openConnection({ servers: [++opened % 2 === 0 ? one.url : other.url], name: 'probe' }),
    awaitsSuccessor: () => false,
    handOver: async () => t.fail('the leader has handed over'),
    onReturn: () => t.fail('a connection has moved'),
    lookEveryMs: 10,
  });
  t.is(opened, 2);
});
