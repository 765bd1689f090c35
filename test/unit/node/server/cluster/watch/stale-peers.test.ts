import test from 'ava';
import { NatsServerList } from '../../../../../../node/server/cluster/watch/nats-servers.js';

test('servers are not isolated just because the connection has missed the announcement of their routes', async (t) => {
  const peers = ['a:1', 'b:1'];
  const statusOf = (address: string) => ({ address, name: address, cluster: 'c', state: 'up' }) as const;
  const list = new NatsServerList(async (address) => ({ status: statusOf(address), peers }));
  const connected = { status: statusOf('a:1'), peers: [] };
  t.deepEqual(await list.look({ expected: peers, announced: null, connected }, 0), peers.map(statusOf));
});
