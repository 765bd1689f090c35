/** Collects the statuses of the controllers that answer through one connection. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

/** How long to collect statuses. Controllers answer within a round trip, so one that takes longer counts as absent. */
export const roundTripMaxMs = 500;
/**
 * How long to wait for the first status. A standalone controller on a slow disk answers only between two syncs, each of
 * which may take two seconds.
 */
const firstAnswerMaxMs = 3_000;

/**
 * Collects statuses for `roundTripMaxMs`, and keeps waiting after that only until the first one arrives. If there are no
 * subscribers at all, NATS reports that immediately.
 */
export async function collectStatuses(client: ApiClient): Promise<readonly NodeStatus[]> {
  const found = new Map<string, NodeStatus>();
  const first = Promise.withResolvers<void>();
  const collecting = client.collectStatus(firstAnswerMaxMs, (status) => {
    found.set(status.node, status);
    first.resolve();
  });
  await Promise.race([collecting, Promise.all([first.promise, sleep(roundTripMaxMs)])]);
  return [...found.values()].sort((one, other) => (one.node < other.node ? -1 : 1));
}
