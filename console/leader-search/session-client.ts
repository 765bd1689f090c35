/** The API client of a command. With several addresses, it goes where the leader is. */
import { type ApiClientOptions, createApiClient } from '../../messaging/clients/api/client.js';
import { urlOf } from '../../messaging/nats/address.js';
import {
  type ConnectionOptions,
  connect,
  type NatsConnection,
  toNatsOptions,
} from '../../messaging/nats/connection.js';
import { moveConnection, otherServersOf } from '../../messaging/nats/move.js';
import { OtherServers } from './other-servers.js';
import { LeaderSearch, type SessionClient } from './search.js';

/** @param dialled the options with which `connection` was opened */
export function sessionClientOf(
  connection: NatsConnection,
  dialled: ConnectionOptions,
  options: Omit<ApiClientOptions, 'connection'> & { readonly timeoutMs: number },
): SessionClient {
  const client = createApiClient({ ...options, connection });
  if (dialled.servers.length < 2) return client;
  const { timeoutMs } = options;
  const search = new LeaderSearch({
    client,
    timeoutMs,
    // The console gives its connection new addresses when the hosts are planned again.
    addresses: () => otherServersOf(connection),
    others: new OtherServers(async (server) => {
      const servers = [urlOf(server, dialled.servers)];
      const other = await connect({ ...toNatsOptions(dialled), servers, reconnect: false });
      return { connection: other, client: createApiClient({ ...options, connection: other }) };
    }),
    move: (server) => moveConnection(connection, server, timeoutMs / 2),
  });
  void connection.closed().then(() => search.close());
  return search.client;
}
