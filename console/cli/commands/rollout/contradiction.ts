/** The refusal of files that an unfinished rollout is about to depart from. */
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { plural } from '../../../presentation/format.js';
import type { UnfinishedRollout } from '../../../rollout/start.js';
import type { CommandContext } from '../command.js';
import { rolloutCommand } from './follow.js';

export function contradiction(
  context: CommandContext,
  unfinished: UnfinishedRollout | null,
  [first, ...others]: readonly Entity[],
): QuorateError | null {
  if (unfinished === null || first === undefined) return null;
  const { title, startedBy } = unfinished.rollout;
  const more = others.length === 0 ? '' : ` and ${plural(others.length, 'other entity')}`;
  return new QuorateError(
    'rollout-running',
    `the unfinished rollout of ${title} by ${startedBy} is still changing the ${first.kind} ${first.name}${more} of these files`,
    `Nothing was changed. To take that rollout back, run \`${rolloutCommand(context, 'abort')}\`, and repeat this command.`,
  );
}
