import type { StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { type CommandContext, followUp } from '../../../terminal/context.js';

/** Returns a command of the group `rollout` that reaches the same cluster. */
export function rolloutCommand(
  context: Pick<CommandContext, 'out' | 'target'>,
  verb: string,
  { name }: Pick<StagedRollout, 'name'> = {},
): string {
  return followUp(context, `rollout ${verb}`, name);
}
