import type { ApiClient } from '../clients/api/client.js';
import { retryWhile } from '../util/poll.js';
import { toQuorateError } from '../wire/errors.js';
import type { EntityDraft } from '../wire/schemas/model.js';

/**
 * Longest wait for the feature gates, which a new leader raises only after it has learned the versions of all members.
 */
const gatesMaxMs = 30_000;
const askEveryMs = 100;

/** Creates an entity in a newly formed cluster, and retries while a feature gate is still closed. */
export async function createWhenReady(api: ApiClient, draft: EntityDraft, signal?: AbortSignal): Promise<void> {
  await retryWhile(
    () => api.request('model.create', draft, { signal }),
    (error) => toQuorateError(error).code === 'gate-closed',
    { timeoutMs: gatesMaxMs, everyMs: askEveryMs, signal },
  );
}
