/**
 * Chooses the NATS server for connections with the option `inOrder`. Servers on this machine are preferred, and a later
 * reconnect returns to them if they are available again.
 */
import { networkInterfaces } from 'node:os';
import type { ReconnectToServerHandler, Server } from 'nats';
import { addressOf, hostOf } from './address.js';

/** After a connection to a server has ended or failed, other servers are preferred for this long. */
const restMs = 3_000;

/** Keeps the order of the list, but moves servers on this machine to the front. */
export function ownFirst(servers: readonly string[]): readonly string[] {
  if (servers.length < 2) return servers;
  const own = ownAddresses();
  const isOwn = (server: string): boolean => own.has(hostOf(server));
  return [...servers.filter(isOwn), ...servers.filter((server) => !isOwn(server))];
}

function ownAddresses(): ReadonlySet<string> {
  try {
    return new Set(Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map(({ address }) => address)));
  } catch {
    // A sandbox may forbid the netlink socket that lists the interfaces. That is harmless, because the order is only a
    // preference.
    return new Set(['127.0.0.1', '::1']);
  }
}

/**
 * Returns the handler that picks a server before each attempt to connect. Servers learned from other servers come after
 * the configured ones.
 */
export function inOrder(
  servers: readonly string[],
  pauseMs?: (servers: number) => number,
  now: () => number = () => performance.now(),
): ReconnectToServerHandler {
  const order = new Map(servers.map((server, place) => [addressOf(server), place]));
  const placeOf = ({ listen }: Server): number => order.get(listen) ?? order.size;
  const endedAt = new Map<string, number>();
  let last: Server | undefined;
  return (pool) => {
    // The library calls this again only after the connection to the previously chosen server has ended or failed.
    if (last !== undefined) endedAt.set(last.listen, now());
    const endOf = ({ listen }: Server): number => endedAt.get(listen) ?? Number.NEGATIVE_INFINITY;
    const byPlace = [...pool].sort((one, other) => placeOf(one) - placeOf(other));
    const rested = byPlace.find((server) => now() - endOf(server) > restMs);
    last = rested ?? byPlace.toSorted((one, other) => endOf(one) - endOf(other))[0];
    const delay = pauseMs?.(pool.length) ?? 0;
    return last !== undefined && delay > 0 ? { server: last, delay } : (last ?? null);
  };
}
