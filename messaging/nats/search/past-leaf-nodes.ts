import { leafServerName } from '../../wire/schemas/hosts.js';
import { addressOf } from '../address.js';
import { type ConnectionOptions, type NatsConnection, openConnection, trialsBeside } from '../connection.js';
import { leaveServers } from './leave.js';

/** Limits the rate of logins while only a leaf node answers. */
const leaveAfterMs = 500;

/** A host may have a name like a leaf node's, but its server belongs to a NATS cluster with another name. */
export function isToLeafNode({ info }: Pick<NatsConnection, 'info'>): boolean {
  const name = info?.server_name ?? '';
  return name.startsWith(leafServerName('')) && (info?.cluster ?? name) === name;
}

/** Like `openConnection`, but settles for a leaf node only if no other address is given. */
export async function openPastLeafNodes(options: ConnectionOptions): Promise<NatsConnection> {
  const connection = await openConnection(options);
  if (options.credsFile === undefined) return connection;
  if (!isToLeafNode(connection)) {
    void leaveServers(connection, trialsBeside(connection, options), {
      isDue: (event) => event === 'reconnect' && isToLeafNode(connection),
      pauseMs: () => leaveAfterMs,
      accepts: (trial) => !isToLeafNode(trial),
    }).catch(() => undefined);
    return connection;
  }
  const servers = options.servers.filter((server) => addressOf(server) !== addressOf(connection.getServer()));
  if (servers.length === 0 || servers.length === options.servers.length) return connection;
  await connection.close();
  return openPastLeafNodes({ ...options, servers });
}
