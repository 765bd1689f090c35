/**
 * Gives the lookup of a host name more time than the dial that follows it. If the first name server is silent, a lookup takes
 * just over 5 s, but a host that does not answer should still be given up early.
 *
 * The library has one setting for both. It reads the setting from the object on which it has called `reconnectToServer`, first
 * for the lookup and then for the dial. That is not a public interface, so a test checks it.
 */
import { isIP } from 'node:net';
import type { ConnectionOptions as NatsOptions } from 'nats';
import { hostOf, isWebSocket } from '../address.js';

/** The resolver's default timeout for one name server, and time for the answer of the next. */
const slowLookupMs = 6_500;
/** Each domain of the search list can meet a silent name server, and lookups wait for each other. */
const lookupMaxMs = 30_000;

const isName = (server: string): boolean => isIP(hostOf(server)) === 0;

export function withLookupTime(options: NatsOptions, now: () => number = () => performance.now()): NatsOptions {
  const { timeout: dialMs, reconnectToServer } = options;
  const servers = [options.servers ?? []].flat();
  if (dialMs === undefined || !servers.some(isName)) return options;
  // An IP address works without a name server, so it is tried without further delay.
  const firstMs = servers.every(isName) ? Math.max(dialMs, Math.min(slowLookupMs, 2 * dialMs)) : dialMs;
  // A WebSocket looks its host up while it dials.
  const dialLooksUp = servers.some(isWebSocket);
  let last: { readonly listen: string; readonly dueAtMs: number } | undefined;
  let lookupMs = firstMs;
  return {
    ...options,
    reconnectToServer(this: NatsOptions, pool, greeting) {
      const before = pool.find(({ listen }) => listen === last?.listen);
      if (before?.didConnect && before.reconnects === 0) lookupMs = firstMs;
      else if (last !== undefined && now() >= last.dueAtMs)
        lookupMs = Math.max(dialMs, Math.min(lookupMaxMs, 3 * lookupMs));
      const choice = reconnectToServer?.call(this, pool, greeting) ?? null;
      const { server, delay } = choice !== null && 'server' in choice ? choice : { server: choice, delay: 0 };
      // Timers may fire a little early.
      last = { listen: server?.listen ?? '', dueAtMs: now() + delay + 0.95 * lookupMs };
      const limits = [lookupMs];
      const get = (): number => limits.pop() ?? (dialLooksUp ? lookupMs : dialMs);
      Object.defineProperty(this, 'timeout', { get, configurable: true });
      return choice;
    },
  };
}
