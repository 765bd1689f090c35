import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { type QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { hasBaseline } from '../../../messaging/wire/feature-gates.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';

/**
 * The refusal that every write gets until the baseline of gates is raised, for a dry run or before a confirmation. Only
 * the leader can name the member or operation in the way, so this sends a read that it refuses for the same reason.
 */
export async function baselineRefusal(client: ApiClient, { gates }: NodeStatus): Promise<QuorateError | undefined> {
  if (hasBaseline(gates)) return undefined;
  return client.request('key.list', { limit: 1 }).then(() => undefined, toQuorateError);
}
