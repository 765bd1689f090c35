/** The systemd units allow no netlink socket, without which Node cannot list the network interfaces. */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import test from 'ava';

test('servers are ordered even where the network interfaces cannot be listed', async (t) => {
  os.networkInterfaces = () => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  };
  syncBuiltinESMExports();
  const { ownFirst } = await import('../../../../messaging/nats/dial/server-order.js');
  t.deepEqual(ownFirst(['nats://192.0.2.1', 'nats://127.0.0.1']), ['nats://127.0.0.1', 'nats://192.0.2.1']);
});
