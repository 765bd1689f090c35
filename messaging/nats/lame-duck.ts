/**
 * Moves the connection away from a server that announces lame duck mode, which precedes its shutdown. It moves only
 * after another server has accepted a trial connection, because the old server keeps serving existing connections for a
 * while, but would not accept a new one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection, Server } from 'nats';

/** Clients wait a random part of this time before each trial, so that they do not all arrive at the other servers at once. */
const spreadMs = 1_000;

/** Runs until the connection is closed. `accepts` makes a trial connection to one server. */
export async function leaveLameDucks(
  connection: NatsConnection,
  accepts: (server: Server) => Promise<boolean>,
): Promise<void> {
  /** Aborted when the connection to the server that made the announcement has ended. */
  let leaving: AbortController | undefined;
  for await (const { type } of connection.status()) {
    if (type === 'ldm' && leaving === undefined) {
      leaving = new AbortController();
      leave(connection, accepts, leaving.signal).catch(() => undefined);
    } else if (type === 'disconnect') {
      leaving?.abort();
      leaving = undefined;
    }
  }
  leaving?.abort();
}

async function leave(
  connection: NatsConnection,
  accepts: (server: Server) => Promise<boolean>,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await sleep(Math.random() * spreadMs, undefined, { signal, ref: false });
    const configuredFirst = connection.getServers().toSorted((a, b) => Number(a.gossiped) - Number(b.gossiped));
    for (const server of configuredFirst) {
      if (server.listen === connection.getServer() || !(await accepts(server))) continue;
      // Flush first, because reconnecting drops any data that has not been sent yet.
      await connection.flush();
      if (!signal.aborted) await connection.reconnect();
      return;
    }
  }
}
