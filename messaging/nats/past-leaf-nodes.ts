/**
 * A leaf node of `quorate auth leaf` accepts every key of the cluster, but carries only the subjects of its routers. An
 * old list of servers leads to one if it runs at the address of a removed host.
 */
import { leafServerName } from '../host-register.js';
import { type ConnectionOptions, type NatsConnection, openConnection } from './connection.js';
import { addressOf } from './server-order.js';

/** A host may have a name like a leaf node's, but its server belongs to a NATS cluster with another name. */
export function isToLeafNode({ info }: Pick<NatsConnection, 'info'>): boolean {
  const name = info?.server_name ?? '';
  return name.startsWith(leafServerName('')) && (info?.cluster ?? name) === name;
}

/** Like `openConnection`, but settles for a leaf node only if no other address is given. */
export async function openPastLeafNodes(options: ConnectionOptions): Promise<NatsConnection> {
  const connection = await openConnection(options);
  if (options.credsFile === undefined || !isToLeafNode(connection)) return connection;
  const servers = options.servers.filter((server) => addressOf(server) !== addressOf(connection.getServer()));
  if (servers.length === 0 || servers.length === options.servers.length) return connection;
  await connection.close();
  return openPastLeafNodes({ ...options, servers });
}
