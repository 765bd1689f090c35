/**
 * Returns a controller's connections to its own NATS server. While that server was away, they moved to another one, and
 * would stay there. After a rolling restart, all controllers of a cluster would then depend on the same server.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { addressOf } from '../../../messaging/nats/server-order.js';

export interface HomeServerOptions {
  readonly connections: Readonly<Record<string, NatsConnection>>;
  /** The controller's own server, which connections try first. */
  readonly server: string;
  /** Tests a connection to that server. Rejects if it fails. */
  readonly probe: () => Promise<void>;
  /** Transfers leadership first, because renewing a connection loses the messages under way on it. */
  readonly handOver: () => Promise<void>;
  readonly onReturn: (name: string) => void;
  readonly lookEveryMs?: number;
}

/** Interval between two looks. It varies, so that controllers do not all move at once. */
const lookEveryMsDefault = 4_000;
/** Successful tests in a row before the return, because a server that has just started may stop again. */
const probesNeeded = 2;

/** Ends when a connection is closed. */
export async function returnHome(options: HomeServerOptions): Promise<void> {
  const { connections, server, lookEveryMs = lookEveryMsDefault } = options;
  const home = addressOf(server);
  let probes = 0;
  while (Object.values(connections).every((connection) => !connection.isClosed() && !connection.isDraining())) {
    await sleep(lookEveryMs * (1 + Math.random() / 2), undefined, { ref: false });
    const away = Object.entries(connections).find(([, connection]) => connection.getServer() !== home);
    probes = away !== undefined && (await isThere(options)) ? probes + 1 : 0;
    if (away === undefined || probes < probesNeeded) continue;
    const [name, connection] = away;
    await options.handOver();
    // Flush first, so that sent answers still arrive. A connection that is closed or lost meanwhile need not return.
    await connection.flush().then(
      () => connection.reconnect().then(() => options.onReturn(name)),
      () => undefined,
    );
  }
}

async function isThere({ probe }: HomeServerOptions): Promise<boolean> {
  return await probe().then(
    () => true,
    () => false,
  );
}
