/** Tests routes with a key that may not publish to itself: each controller must answer through every server. */
import { createApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { RouteFacts } from './facts.js';

/**
 * Lists the routes over which a controller does not answer although it answers through its own server. Routes to a server
 * without a controller are not tested.
 */
export async function brokenRoutesByStatus(
  entered: readonly { readonly url: string; readonly connection: NatsConnection }[],
  { cluster, name }: { readonly cluster: string; readonly name: string },
  waitMs: number,
): Promise<readonly RouteFacts[]> {
  const look = async (): Promise<readonly RouteFacts[]> => {
    const answers = await Promise.all(
      entered.map(async ({ url, connection }) => {
        const statuses = await createApiClient({ connection, cluster, from: name })
          .collectStatus(waitMs)
          .catch(() => null);
        return { url, id: connection.info?.server_id, heard: statuses?.map(({ nats }) => nats?.server) };
      }),
    );
    const withController = answers.filter(({ id, heard }) => id !== undefined && heard?.includes(id));
    return answers.flatMap(({ url: from, heard }) =>
      withController.flatMap(({ url: to, id }) => (heard?.includes(id) === false ? { from, to, ms: null } : [])),
    );
  };
  // One late answer is no evidence.
  const first = await look();
  const second = first.length === 0 ? [] : await look();
  return second.filter(({ from, to }) => first.some((each) => each.from === from && each.to === to));
}
