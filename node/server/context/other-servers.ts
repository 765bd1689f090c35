/** Shows a controller what it would hear through the other servers of its NATS cluster. It opens sockets, so the simulator has none. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { type NatsConnection, trialsBeside } from '../../../messaging/nats/connection.js';
import { knownServersOf } from '../../../messaging/nats/dial/move.js';
import type { ConnectionOptions } from '../../../messaging/nats/options.js';
import { hangUp, searchServers } from '../../../messaging/nats/search/trials.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { ControllerConfig } from '../config.js';

export interface ServerView {
  /** The server's name. */
  readonly server: string;
  readonly statuses: readonly NodeStatus[];
}

/** A host that is down delays the answer by this much at most. */
const dialMaxMs = 1_000;
const listenMs = 500;

/**
 * Null if the connection's server is in no NATS cluster. Never rejects.
 * @param dialled the options with which `from` was opened
 */
export async function viewOtherServers(
  from: NatsConnection,
  dialled: ConnectionOptions,
  { cluster, nodeId }: Pick<ControllerConfig, 'cluster' | 'nodeId'>,
): Promise<readonly ServerView[] | null> {
  if (from.info?.cluster === undefined) return null;
  const viewThrough = async (connection: NatsConnection): Promise<readonly ServerView[]> => {
    const server = connection.info?.server_name || connection.info?.server_id || '';
    return [{ server, statuses: await createApiClient({ connection, cluster, from: nodeId }).collectStatus(listenMs) }];
  };
  const views: Promise<readonly ServerView[]>[] = [];
  let isLate = false;
  const search = searchServers(
    { from, servers: knownServersOf(from), open: trialsBeside(from, dialled), atOnce: true },
    ({ connection, keep }, isKnown) => {
      if (isLate || isKnown || connection.info?.cluster !== from.info?.cluster) return isLate;
      keep();
      views.push(
        viewThrough(connection)
          .catch(() => [])
          .finally(() => hangUp(connection)),
      );
      return false;
    },
  );
  await Promise.race([search, sleep(dialMaxMs, undefined, { ref: false })]);
  isLate = true;
  return (await Promise.all(views)).flat();
}
