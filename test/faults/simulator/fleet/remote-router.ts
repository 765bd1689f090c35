/** A real router client that knows the NATS servers of several sites, and may be on a slow or metered link. */
import { join } from 'node:path';
import { connectRouterWith, type RouterClient } from '../../../../messaging/clients/router/client.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Bus, BusConnection } from './bus.js';
import { poolOf } from './nats-servers.js';
import { clusterName, type Site } from './site.js';
import { SimulatedProcess } from './virtual-time.js';

export const [homeServer, otherServer] = ['localhost:4222', 'other:4222'];

export interface RemoteOptions {
  readonly keepaliveMs?: number;
  readonly kbitPerSecond?: number;
  readonly scope?: 'own' | 'whole';
  /** The NATS server of a second site. */
  readonly other?: Bus;
}

export interface RemoteRouter {
  readonly client: RouterClient;
  /** Every connection that the router has opened. */
  readonly connections: readonly BusConnection[];
  /** The servers that take no new connections. The second site begins as one of them. */
  readonly blocked: Set<string>;
}

export async function startRemoteRouter(site: Site, id: string, options: RemoteOptions): Promise<RemoteRouter> {
  const { other, kbitPerSecond, keepaliveMs, scope = 'own' } = options;
  const owner = new SimulatedProcess((error) => site.violate('router ends', `${id}: ${String(error)}`));
  const connections: BusConnection[] = [];
  const blocked = new Set([otherServer]);
  const open: Parameters<typeof connectRouterWith>[0] = async (given) => {
    const { inbox = '' } = given;
    const server = poolOf(given).find((each) => !blocked.has(each));
    const bus = server === homeServer ? site.bus : other;
    if (server === undefined || bus === undefined) throw new QuorateError('nats-unreachable');
    const connection = bus.connect({ owner, inbox, server, kbitPerSecond });
    connection.isBehindLostLink = connections[0]?.isBehindLostLink ?? false;
    connection.info.server_id = server;
    connections.push(connection);
    return connection.asNats;
  };
  const client = await site.time.within(owner, () =>
    connectRouterWith(open, {
      cluster: clusterName,
      id,
      scope,
      keepaliveMs,
      servers: other === undefined ? [homeServer] : [homeServer, otherServer],
      dataDirectory: join(site.directory, id),
      log: (level, message) => site.trace?.(`${id} ${level} ${message}`),
    }),
  );
  return { client, connections, blocked };
}
