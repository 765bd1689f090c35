/**
 * Moves a controller's connections back to its own NATS server. While that server is down, the connections fail over to
 * another one, and would otherwise stay there. After a rolling restart of NATS, all controllers of a cluster would then
 * depend on the same server. An address that leads to several servers, such as a balancer's, is no home: a move would
 * only break connections that work.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf } from '../../../../messaging/nats/address.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import { pollUntil } from '../../../../messaging/util/poll.js';

export interface HomeServerOptions {
  readonly connections: Readonly<Record<string, NatsConnection>>;
  /** The controller's own server, which connections try first. */
  readonly server: string;
  /** Opens a further connection to that server. */
  readonly open: () => Promise<NatsConnection>;
  /** Whether this controller leads, and every member that could take over has yet to move too. */
  readonly awaitsSuccessor: () => boolean;
  /** Transfers leadership. It is called once before the connections move, which loses the messages in flight. */
  readonly handOver: () => Promise<void>;
  readonly onReturn: (name: string) => void;
  readonly lookEveryMs?: number;
}

/** Interval between checks. Jitter is added, so that controllers do not all reconnect at once. */
const lookEveryMsDefault = 4_000;
/** Consecutive successful probes required before moving back, because a server that has just started may stop again. */
const probesNeeded = 2;
/** After this many probes, a leader no longer waits for the others to move first, because their servers may stay down. */
const probesMax = 8;
const connectionsPerProbe = 2;
const moveMaxMs = 5_000;
const movePollMs = 10;

/** The pods of a StatefulSet share one list of servers. Each begins it at its own ordinal, and so prefers another server. */
export function serversOfPod(pod: string, servers: readonly string[]): readonly string[] {
  const first = Number(/-(\d+)$/.exec(pod)?.[1] ?? 0) % servers.length;
  return [...servers.slice(first), ...servers.slice(0, first)];
}

/** Keeps moving the connections back to `server`, until any of them is closed or `server` proves to be several. */
export async function returnHome(options: HomeServerOptions): Promise<void> {
  const { connections, server, lookEveryMs = lookEveryMsDefault } = options;
  const home = addressOf(server);
  let probes = 0;
  while (Object.values(connections).every((connection) => !connection.isClosed() && !connection.isDraining())) {
    await sleep(lookEveryMs * (1 + Math.random() / 2), undefined, { ref: false });
    const away = Object.entries(connections).filter(([, connection]) => connection.getServer() !== home);
    const found = away.length > 0 ? await serversAtHome(options) : 0;
    if (found > 1) return;
    probes = found === 1 ? probes + 1 : 0;
    if (probes < probesNeeded || (probes < probesMax && options.awaitsSuccessor())) continue;
    probes = 0;
    await options.handOver();
    // One at a time, so that the controller is never without a connection.
    for (const [name, connection] of away) {
      if (!(await move(connection, home))) break;
      options.onReturn(name);
    }
  }
}

/** Reconnects, and returns whether the connection has arrived at `home`. */
async function move(connection: NatsConnection, home: string): Promise<boolean> {
  try {
    // Flush first, so that answers already sent are delivered.
    await connection.flush();
    await connection.reconnect();
  } catch {
    // The connection was closed or lost meanwhile.
    return false;
  }
  const hasArrived = async (): Promise<boolean> =>
    connection.getServer() === home &&
    (await connection.rtt().then(
      () => true,
      () => false,
    ));
  await pollUntil(async () => connection.isClosed() || (await hasArrived()), {
    timeoutMs: moveMaxMs,
    everyMs: movePollMs,
  });
  return await hasArrived();
}

/** The number of servers that connections to the home address reach at the same time; 0 if one of them fails. */
async function serversAtHome({ open }: HomeServerOptions): Promise<number> {
  const opened: NatsConnection[] = [];
  try {
    while (opened.length < connectionsPerProbe) opened.push(await open());
    // A server that has restarted meanwhile has another id, and has closed the earlier connections.
    await Promise.all(opened.map((each) => each.rtt()));
    return new Set(opened.map(({ info }) => info?.server_id)).size;
  } catch {
    return 0;
  } finally {
    await Promise.allSettled(opened.map((each) => each.close()));
  }
}
