/**
 * Chooses the NATS server for each attempt to connect. Addresses that servers announce are only a fallback, because they
 * may belong to a network that the client cannot reach, such as that of the pods behind a Kubernetes Service.
 */
import { networkInterfaces } from 'node:os';
import type { ReconnectToServerHandler, Server } from 'nats';
import { addressOf, hostOf } from '../address.js';

/** After a connection to a server has ended or failed, other servers are preferred for this long. */
const restMs = 3_000;
/** An attempt that fails after this long has probably run into its time limit. */
const slowAttemptMs = 1_000;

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
 * Returns the handler that picks a server before each attempt to connect. It works in rounds, so that servers that hang
 * cannot keep the others from being tried. A round has the configured servers first, and then the announced ones.
 * Servers that are not in `preferred` keep the order of the library, which is random by default.
 */
export function inOrder(
  preferred: readonly string[],
  pauseMs?: (servers: number) => number,
  now: () => number = () => performance.now(),
): ReconnectToServerHandler {
  const order = new Map(preferred.map((server, place) => [addressOf(server), place]));
  const placeOf = ({ listen }: Server): number => order.get(listen) ?? order.size;
  const endedAt = new Map<string, number>();
  const endOf = ({ listen }: Server): number => endedAt.get(listen) ?? Number.NEGATIVE_INFINITY;
  const round = new Round();
  let last: { readonly listen: string; readonly beganAtMs: number } | undefined;
  return (pool) => {
    // The library calls this again only after the connection to the previously chosen server has ended or failed.
    if (last !== undefined) {
      endedAt.set(last.listen, now());
      round.record(pool, last.listen, now() - last.beganAtMs);
    }
    const byPlace = round.candidates(pool).toSorted((one, other) => placeOf(one) - placeOf(other));
    const rested = byPlace.find((each) => now() - endOf(each) > restMs);
    const server = rested ?? byPlace.toSorted((one, other) => endOf(one) - endOf(other))[0];
    if (server === undefined) return null;
    const delay = pauseMs?.(pool.length) ?? 0;
    last = { listen: server.listen, beganAtMs: now() + delay };
    return delay > 0 ? { server, delay } : server;
  };
}

/** The failed attempts since the last connection, or since all servers had failed. */
class Round {
  readonly #failures = new Map<string, 'quick' | 'slow'>();

  record(pool: readonly Server[], address: string, lastedMs: number): void {
    const server = pool.find(({ listen }) => listen === address);
    if (server === undefined) return;
    // The library counts a server's failures in `reconnects`, and resets the count when it connects.
    if (server.didConnect && server.reconnects === 0) {
      this.#failures.clear();
      return;
    }
    const isSlow = lastedMs >= slowAttemptMs;
    this.#failures.set(address, isSlow ? 'slow' : 'quick');
    if (!server.gossiped || !isSlow) return;
    // A configured server that refused the connection may be back by now, and asking it again costs little.
    for (const { listen, gossiped } of pool)
      if (!gossiped && this.#failures.get(listen) === 'quick') this.#failures.delete(listen);
  }

  candidates(pool: readonly Server[]): readonly Server[] {
    if (pool.every(({ listen }) => this.#failures.has(listen))) this.#failures.clear();
    const untried = pool.filter(({ listen }) => !this.#failures.has(listen));
    const configured = untried.filter(({ gossiped }) => !gossiped);
    return configured.length > 0 ? configured : untried;
  }
}
