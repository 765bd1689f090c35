import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { type QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { hasBaseline } from '../../../messaging/wire/feature-gates.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

/**
 * Returns the error that every write gets until the baseline of feature gates is raised, so that a dry run or a confirmation
 * can show it early. Only the leader knows which member or operation blocks the gates, so this sends a read that the leader
 * refuses with the same error.
 */
export async function baselineRefusal(client: ApiClient, { gates }: NodeStatus): Promise<QuorateError | undefined> {
  if (hasBaseline(gates)) return undefined;
  return client.request('key.list', { limit: 1 }).then(() => undefined, toQuorateError);
}
