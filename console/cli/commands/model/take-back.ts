import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import { type CommandContext, followUp } from '../command.js';

/**
 * Returns the advice on how to undo a change of the model. The suggested command names the cluster, because other
 * clusters have a change at the same position too.
 */
export function takeBack(context: Pick<CommandContext, 'target'>, position: Position): string {
  return `Undo it with: ${followUp(context, 'model undo', formatPosition(position))}`;
}
