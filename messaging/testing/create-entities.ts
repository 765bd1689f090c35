import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../api-client.js';
import { toQuorateError } from '../errors.js';
import type { EntityDraft } from '../schemas/model.js';

/**
 * Longest wait for the feature gates, which a new leader raises only after it has learned the versions of all members.
 */
const gatesMaxMs = 30_000;
const askEveryMs = 100;

/** Creates an entity in a newly formed cluster, and retries while a feature gate is still closed. */
export async function createWhenReady(api: ApiClient, draft: EntityDraft, signal?: AbortSignal): Promise<void> {
  const deadline = performance.now() + gatesMaxMs;
  for (;;) {
    try {
      await api.request('model.create', draft, { signal });
      return;
    } catch (error) {
      if (toQuorateError(error).code !== 'gate-closed' || performance.now() > deadline) throw error;
      await sleep(askEveryMs, undefined, { signal });
    }
  }
}
