/** Moves a connection of `connect` to one of its servers. It keeps its subscriptions, and its other servers for later. */
import type { NatsConnection, ConnectionOptions as NatsOptions } from 'nats';
import { pollUntil } from '../util/poll.js';

/** The `HOST:PORT` of the next attempt of each connection that is moving. */
const targets = new WeakMap<NatsConnection, string>();
const arrivalPollMs = 10;

/** Returns options in which a move decides the next attempt. `connected` returns the connection once there is one. */
export function withMoves(options: NatsOptions, connected: () => NatsConnection | undefined): NatsOptions {
  return {
    ...options,
    reconnectToServer: (pool, greeting) => {
      const connection = connected();
      const target = connection && targets.get(connection);
      if (connection !== undefined) targets.delete(connection);
      return pool.find(({ listen }) => listen === target) ?? options.reconnectToServer?.(pool, greeting) ?? null;
    },
  };
}

/** Resolves when the connection works again, which may be on another server if `server` has failed, or after `timeoutMs`. */
export async function moveConnection(connection: NatsConnection, server: string, timeoutMs: number): Promise<void> {
  if (connection.getServer() === server) return;
  targets.set(connection, server);
  await connection.reconnect();
  const works = () =>
    connection.rtt().then(
      () => true,
      () => false,
    );
  await pollUntil(() => connection.isClosed() || (!targets.has(connection) && works()), {
    timeoutMs,
    everyMs: arrivalPollMs,
  });
}

/** The `HOST:PORT` of each configured server, except the current one. Taking the first each time visits them all. */
export function otherServersOf(connection: NatsConnection): readonly string[] {
  const all = connection
    .getServers()
    .flatMap(({ listen, gossiped }) => (gossiped ? [] : listen))
    .sort();
  const current = connection.getServer();
  return [...all.filter((each) => each > current), ...all.filter((each) => each < current)];
}
