/** The API client of a command. If its addresses may lead to several servers, it goes where the leader is. */
import { type ApiClientOptions, createApiClient } from '../../../messaging/clients/api/client.js';
import { urlOf } from '../../../messaging/nats/address.js';
import { type ConnectionOptions, type NatsConnection, trialsBeside } from '../../../messaging/nats/connection.js';
import { moveConnection, serversOf } from '../../../messaging/nats/dial/move.js';
import { OtherServers } from './other-servers.js';
import { LeaderTracker, type SessionClient } from './search.js';

/** @param dialled the options with which `connection` was opened */
export function sessionClientOf(
  connection: NatsConnection,
  dialled: ConnectionOptions,
  options: Omit<ApiClientOptions, 'connection'> & { readonly timeoutMs: number },
): SessionClient {
  const client = createApiClient({ ...options, connection });
  if (dialled.servers.length < 2 && connection.info?.cluster === undefined) return client;
  const { timeoutMs } = options;
  const others = new OtherServers({
    from: connection,
    // The console gives its connection new addresses when the hosts are planned again.
    addresses: () => serversOf(connection),
    open: trialsBeside(connection, dialled),
    clientOf: (other) => createApiClient({ ...options, connection: other }),
    redial: ({ server, pin }) => moveConnection(connection, urlOf(server, dialled.servers), timeoutMs / 2, pin),
  });
  const search = new LeaderTracker({ client, timeoutMs, others });
  void connection.closed().then(() => search.close());
  return search.client;
}
