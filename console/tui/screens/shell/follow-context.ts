/** Moves the console's connection to the servers of its context after the hosts were planned again. */
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import type { OwnCluster } from '../../state/clusters.js';
import type { MessageOf } from '../../state/messages.js';

const readEveryMs = 500;

/** The new servers need not run yet, because the connection keeps trying. Returns a function that stops following. */
export function followContext(
  own: OwnCluster,
  connection: NatsConnection,
  tell: (message: MessageOf<'replanned'>) => void,
): () => void {
  let known = own.servers();
  const timer = setInterval(() => {
    const servers = own.servers();
    if (servers.join() === known.join() || connection.isClosed()) return;
    tell({ type: 'replanned', servers, areAllNew: !servers.some((server) => known.includes(server)) });
    known = servers;
    connection.setServers([...servers]);
  }, readEveryMs);
  return () => clearInterval(timer);
}
