import { formatPosition, type Position } from '../../../../messaging/position.js';
import { type CommandContext, followUp } from '../command.js';

/** The advice after a change of the model. Every cluster has a change at this position, so the command must name the cluster. */
export function takeBack(context: Pick<CommandContext, 'target'>, position: Position): string {
  return `Take it back with: ${followUp(context, 'model undo', formatPosition(position))}`;
}
