/** Chooses the NATS servers that a router tries, from its configuration and its list of controllers. Pure. */
import type { ConnectionOptions } from '../../nats/options.js';
import { asksForTls } from '../../nats/security.js';
import { addressOf } from '../../nats/server-order.js';
import { isWebSocket } from '../../nats/websocket.js';
import type { EndpointList } from '../../schemas/router.js';

export interface ServerSources {
  readonly configured: readonly string[];
  /** Whether the router's settings demand TLS of every server. */
  readonly hasTlsSettings: boolean;
  readonly list: EndpointList | null;
}

/**
 * Returns one list of servers for each connection to attempt, the preferred list first. Configured servers come before
 * those learned from the list of controllers, and each group is shuffled to spread the routers.
 *
 * A connection requires TLS for all of its servers or for none. So if the configured servers need no TLS, such as a
 * leaf node on the router's machine, learned `tls://` addresses get a separate list. A router that is configured with
 * WebSockets uses only WebSockets, because its network may allow nothing else.
 */
export function serverListsOf(sources: ServerSources, random: () => number): readonly (readonly string[])[] {
  const { configured, hasTlsSettings, list } = sources;
  const known = new Set(configured.map(addressOf));
  const advertised = new Set((list?.controllers ?? []).flatMap(({ addresses }) => addresses));
  const isUsable = (address: string): boolean =>
    address.trim() !== '' && isWebSocket(address) === configured.some(isWebSocket);
  const learned = [...advertised].filter((address) => isUsable(address) && !known.has(addressOf(address)));
  const isAllTls = hasTlsSettings || configured.some(asksForTls);
  const isApart = (address: string): boolean => !isAllTls && asksForTls(address);
  const shuffled = (servers: readonly string[]): readonly string[] =>
    servers
      .map((server) => ({ server, place: random() }))
      .sort((one, other) => one.place - other.place)
      .map(({ server }) => server);
  return [
    [...shuffled(configured), ...shuffled(learned.filter((address) => !isApart(address)))],
    shuffled(learned.filter(isApart)),
  ].filter(({ length }) => length > 0);
}

export type Route = Pick<ConnectionOptions, 'servers' | 'tls'>;

/**
 * One route for each server, which keeps the need for TLS of its list. The current address comes last: behind a load
 * balancer or a name, it may lead elsewhere by now.
 */
export function routesOf(lists: readonly (readonly string[])[], current: string, tls: Route['tls']): readonly Route[] {
  const rank = ({ servers: [server = ''] }: Route): number => Number(addressOf(server) === addressOf(current));
  return lists
    .flatMap((list) =>
      list.map((server) => ({ servers: [server], tls: tls ?? (list.some(asksForTls) ? {} : undefined) })),
    )
    .sort((one, other) => rank(one) - rank(other));
}
