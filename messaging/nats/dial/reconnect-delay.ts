/**
 * Spaces out the attempts to connect by the monotonic clock. The client library compares `Date.now()` with the time of
 * its last attempt, so after the wall clock was set back by an hour, it would not reconnect for an hour.
 */
import type { ConnectionOptions as NatsOptions } from 'nats';

/** Returns options in which the delay between two attempts at one server is applied when that server is chosen. */
export function withMonotonicDelay(options: NatsOptions, now: () => number = () => performance.now()): NatsOptions {
  const { reconnectDelayHandler, reconnectToServer, reconnectTimeWait = 0, reconnectJitter = 0 } = options;
  const attemptedAtMs = new Map<string, number>();
  let spacingMs = 0;
  return {
    ...options,
    // The library calls this before each choice of a server. The result makes the attempt due at any time of day.
    reconnectDelayHandler: () => {
      spacingMs = reconnectDelayHandler?.() ?? reconnectTimeWait + Math.random() * reconnectJitter;
      return Number.NEGATIVE_INFINITY;
    },
    reconnectToServer(this: NatsOptions, pool, greeting) {
      // The library's own choice comes first in the pool.
      const choice = reconnectToServer?.call(this, pool, greeting) ?? pool[0];
      if (choice === undefined) return null;
      const { server, delay: pauseMs } = 'server' in choice ? choice : { server: choice, delay: 0 };
      const dueAtMs = (attemptedAtMs.get(server.listen) ?? Number.NEGATIVE_INFINITY) + spacingMs;
      const delay = Math.max(pauseMs, dueAtMs - now());
      attemptedAtMs.set(server.listen, now() + delay);
      return { server, delay };
    },
  };
}
