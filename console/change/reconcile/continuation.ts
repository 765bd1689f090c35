/**
 * Decides whether an apply resumes a stopped change, or is a new change with the same files, such as a `git revert`. Both
 * may have the same number of writes, but only the rest of the stopped change may share its undo.
 */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import type { Step } from './step.js';

/** The entries of the history, newest first. */
export async function* historyOf(client: ApiClient, requestIdPrefix?: string): AsyncGenerator<PastChange> {
  for (let before: number | null | undefined; before !== null;) {
    const page: ApiResult<'model.history'> = await client.request('model.history', {
      requestIdPrefix,
      before,
      trimmed: true,
    });
    yield* page.changes;
    before = page.next;
  }
}

export interface StoppedChange {
  /** Its newest write that was not reverted automatically. */
  readonly completed: PastChange;
  /** Its newest write, which may be that of an automatic undo. */
  readonly last: PastChange;
}

/**
 * Whether these steps can resume the stopped change: its writes are still in effect, and no other change has written the
 * entities of the steps.
 */
export async function mayResume(client: ApiClient, steps: readonly Step[], stopped: StoppedChange): Promise<boolean> {
  return (await isUntouchedSince(client, steps, stopped.last)) && isStillInEffect(client, stopped.completed);
}

/**
 * Whether no later change would block the undo of this change. Comparing values is not enough, because they may match even
 * after an undo.
 */
function isStillInEffect(client: ApiClient, { requestId }: PastChange): Promise<boolean> {
  return client.request('model.plan-undo', { change: requestId }).then(
    ({ obstacles }) => obstacles.every(({ later }) => later === undefined),
    // If the history no longer has the values of the change, it cannot be undone, so no undo can revert too much.
    (error: unknown) => toQuorateError(error).code === 'not-found',
  );
}

/** Whether no other change has written the entities of these steps after `last`. */
async function isUntouchedSince(client: ApiClient, steps: readonly Step[], last: PastChange): Promise<boolean> {
  if (steps.some(({ before }) => before !== null && before.updatedAt > last.at)) return false;
  const created = new Set(steps.flatMap(({ before, kind }) => (before === null ? kind : [])));
  if (created.size === 0) return true;
  // A missing entity has no timestamp, so any later deletion of the same kind counts as a change of it.
  for await (const { requestId, counts } of historyOf(client)) {
    if (requestId === last.requestId) return true;
    if (counts.some(({ type, kind }) => type === 'deleted' && created.has(kind))) break;
  }
  return false;
}
