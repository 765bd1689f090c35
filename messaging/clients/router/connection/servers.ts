/** Chooses the NATS servers that a router tries, from its configuration and its list of controllers. Pure. */

import { addressOf, asksForTls, isWebSocket, sortOutAddresses } from '../../../nats/address.js';
import type { ConnectionOptions } from '../../../nats/options.js';
import type { EndpointList } from '../../../wire/schemas/router.js';

export interface ServerSources {
  readonly configured: readonly string[];
  /** Whether the router's settings demand TLS of every server. */
  readonly hasTlsSettings: boolean;
  readonly list: EndpointList | null;
  /** The last server through which the router reached its cluster. */
  readonly last?: string | undefined;
}

/** An attempt tries only so many learned addresses, because each that is silent delays the next attempt at the others. */
const learnedMax = 16;

/**
 * Returns one list of servers for each connection to attempt, the preferred list first. Configured servers come first,
 * then the last server with contact, then those from the list of controllers. Each group is shuffled to spread the routers.
 *
 * A connection requires TLS for all of its servers or for none. So if the configured servers need no TLS, such as a
 * leaf node on the router's machine, learned `tls://` addresses get a separate list. A router that is configured with
 * WebSockets alone uses only WebSockets, because its network may allow nothing else. One connection cannot mix them
 * with other addresses, so each kind gets its own lists.
 */
export function serverListsOf(sources: ServerSources, random: () => number): readonly (readonly string[])[] {
  const kinds = [false, true].filter((kind) => sources.configured.some((each) => isWebSocket(each) === kind));
  const lists = kinds.flatMap((usesWebSockets) => listsOfKind(sources, usesWebSockets, random));
  // If nothing fits, the attempt reports why.
  return lists.length > 0 ? lists : [sources.configured];
}

function listsOfKind(sources: ServerSources, usesWebSockets: boolean, random: () => number): readonly string[][] {
  const { hasTlsSettings, list, last } = sources;
  const isAllTls = hasTlsSettings || sources.configured.some(asksForTls);
  // An address that asks for TLS passes that on to the others, even if it is unusable itself.
  const secured = (address: string) => (isAllTls && !hasTlsSettings ? address.replace(/^nats:/, 'tls:') : address);
  // A WebSocket without TLS would make a connection with TLS fail as a whole.
  const fits = (address: string): boolean =>
    isWebSocket(address) === usesWebSockets && !(usesWebSockets && isAllTls && !asksForTls(address));
  const configured = sortOutAddresses(sources.configured).usable.filter(fits);
  // The same server may be named with and without TLS, of which only one works.
  const keyOf = (address: string): string => `${isAllTls || asksForTls(address)} ${addressOf(address)}`;
  const known = new Set(configured.map(addressOf).flatMap((each) => [`true ${each}`, `false ${each}`]));
  const isNew = (address: string): boolean => !known.has(keyOf(address)) && Boolean(known.add(keyOf(address)));
  const usableOf = (addresses: readonly string[]) => sortOutAddresses(addresses).usable.filter(fits).filter(isNew);
  const shuffled = (servers: readonly string[]): readonly string[] =>
    servers
      .map((server) => ({ server, place: random() }))
      .sort((one, other) => one.place - other.place)
      .map(({ server }) => server);
  const learned = [
    ...usableOf(last === undefined ? [] : [last]),
    ...shuffled(usableOf((list?.controllers ?? []).flatMap(({ addresses }) => addresses))).slice(0, learnedMax),
  ];
  const isApart = (address: string): boolean => !isAllTls && asksForTls(address);
  return [
    [...shuffled(configured), ...learned.filter((address) => !isApart(address))].map(secured),
    learned.filter(isApart),
  ].filter(({ length }) => length > 0);
}

export type Route = Pick<ConnectionOptions, 'servers' | 'tls'>;

/** One route for each server, which keeps the need for TLS of its list. */
export function routesOf(lists: readonly (readonly string[])[], tls: Route['tls']): ReadonlyMap<string, Route> {
  return new Map(
    lists.flatMap((list) =>
      list.map((server) => [server, { servers: [server], tls: tls ?? (list.some(asksForTls) ? {} : undefined) }]),
    ),
  );
}
