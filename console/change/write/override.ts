/**
 * A command with `--i-understand` aborts a rollout if it gives the rollout's entities other values. If the rollout continued, a
 * later stage or its undo would overwrite the command's change.
 */

import { newRequestId } from '../../../messaging/wire/identifiers.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import { undoneText } from '../../presentation/stages.js';
import { clean } from '../../presentation/text.js';
import type { CommandContext } from '../../terminal/context.js';
import type { UnfinishedRollout } from '../rollout/drive/unfinished.js';
import { withRetryFlag } from '../rollout/plan/refusal-text.js';
import type { RolloutState } from '../rollout/plan/rollout-state.js';

const nameOf = ({ title, startedBy }: StagedRollout): string => `the rollout of ${clean(title)} by ${startedBy}`;

export const abortNotice = (aborts: readonly Pick<UnfinishedRollout, 'rollout'>[]): string =>
  aborts.map(({ rollout }) => `This first aborts ${nameOf(rollout)}, and undoes all its changes.`).join(' ');

export async function abortForOverride(
  context: CommandContext,
  { client, leader }: RolloutState,
  { id }: StagedRollout,
): Promise<void> {
  const { out } = context;
  const ending = client.request('rollout.end', { id, as: 'undone' }, { requestId: newRequestId() });
  const ended = await out.during('Aborting the rollout', ending);
  out.warn(
    ended.state === 'completed'
      ? `${nameOf(ended)} was completed in the meantime`
      : `${nameOf(ended)} was aborted and ${undoneText(ended)}; if you still need it, start it again${withRetryFlag(leader)}`,
  );
  for (const cause of ended.kept ?? []) out.warn(`not undone: ${clean(cause)}`);
}
