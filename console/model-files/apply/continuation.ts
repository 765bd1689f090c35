/**
 * Tells the rest of a stopped change from a later change with the same files, such as a `git revert`. Both may have the same
 * number of writes, but only the rest may share the undo of the stopped change.
 */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import type { Step } from './apply-plan.js';

/** The entries of the history, newest first. */
export async function* historyOf(client: ApiClient, requestIdPrefix?: string): AsyncGenerator<PastChange> {
  for (let before: number | null | undefined; before !== null; ) {
    const page: ApiResult<'model.history'> = await client.request('model.history', {
      requestIdPrefix,
      before,
      trimmed: true,
    });
    yield* page.changes;
    before = page.next;
  }
}

/** Whether no other change has written the entities of these steps after `last`. */
export async function isUntouchedSince(client: ApiClient, steps: readonly Step[], last: PastChange): Promise<boolean> {
  if (steps.some(({ before }) => before !== null && before.updatedAt > last.at)) return false;
  const created = new Set(steps.flatMap(({ before, kind }) => (before === null ? kind : [])));
  if (created.size === 0) return true;
  // An entity that is missing has no time, so any later deletion of its kind counts.
  for await (const { requestId, counts } of historyOf(client)) {
    if (requestId === last.requestId) return true;
    if (counts.some(({ type, kind }) => type === 'deleted' && created.has(kind))) break;
  }
  return false;
}
