/** Decides whether `quorate model undo` writes at once or in stages. */
import type { ApiClient } from '../../../../messaging/api-client.js';
import { QuorateError } from '../../../../messaging/errors.js';
import type { PendingWrite } from '../../../../messaging/rollout-policy/pending-writes.js';
import { stepsOfUndo } from '../../../rollout/edit-plan.js';
import { unfinishedRollout } from '../../../rollout/start.js';
import type { CommandContext } from '../command.js';
import { PolicyCheck } from './policy-check.js';
import { refuseConflict, StagedChange, stagingOf } from './stages.js';

export interface PreparedUndo {
  readonly staged?: StagedChange;
  readonly stopping?: readonly string[];
}

/**
 * The stages of the config file do not apply to an undo.
 * @param writes undefined if the leader has not listed them. It still enforces the policy before its first write.
 */
export async function prepareUndo(
  context: CommandContext,
  client: ApiClient,
  given: Parameters<typeof stagingOf>[0] & { readonly cluster: string },
  writes: readonly PendingWrite[] | undefined,
): Promise<PreparedUndo> {
  const check = await PolicyCheck.read(context, client, given, writes ?? []);
  const staging = stagingOf({ ...given, defaultStages: undefined }, check.policy);
  if (staging === null) return { stopping: await check.ofWrites(writes ?? []) };
  if (writes === undefined)
    throw new QuorateError('check-failed', 'this undo is too large for a rollout, or the leader is too old', {
      remedy: 'Nothing was changed. Roll out the earlier files with `quorate apply`, in parts if necessary.',
    });
  const leader = await client.request('status.get', {}, { node: 'leader' });
  const change = await stepsOfUndo(client, writes, context.signal);
  const staged = await StagedChange.plan(context, client, leader, change, staging);
  if (staged === null) return { stopping: await check.ofChange(change) };
  refuseConflict(context, await unfinishedRollout(client, leader), change.steps, true);
  return { staged };
}
