/** Says what stays and what is left of a change in parts, for whatever reports one of its rollouts. Pure. */

import { plural, someNames } from '../../util/words.js';
import { parsePartId } from '../../wire/identifiers.js';
import type { CompletedParts, StagedRollout } from '../../wire/schemas/stages.js';

type Part = Pick<StagedRollout, 'id' | 'state'>;

/** The writes of the whole change that this rollout leaves to later ones. Zero if it is no part. */
export function writesLeftBy({ id, state }: Part): number {
  const part = parsePartId(id);
  return (state === 'undone' || state === 'undoing' ? part?.before : part?.after) ?? 0;
}

/** Whether the rollout belongs to a change in parts that is not complete. */
export const belongsToUnfinishedSeries = (rollout: Part): boolean =>
  parsePartId(rollout.id) !== undefined && (rollout.state !== 'completed' || writesLeftBy(rollout) > 0);

/** @param completed undefined if it is not known */
export function stayingSentences(completed: CompletedParts | undefined, namedMax = Infinity): readonly string[] {
  if (completed === undefined) return ['Any completed parts stay.'];
  const { parts, routers, routerCount, position } = completed;
  if (position === null) return [];
  const where = routerCount === 0 ? '' : `, on ${someNames(routers, namedMax, { total: routerCount })}`;
  return [`${parts === 1 ? 'Part 1 stays' : `Parts 1 to ${parts} stay`}${where}.`];
}

export function partSentences(rollout: Part, completed?: CompletedParts, namedMax?: number): readonly string[] {
  if (!belongsToUnfinishedSeries(rollout)) return [];
  const left = writesLeftBy(rollout);
  const isUndone = rollout.state === 'undone' || rollout.state === 'undoing';
  const rest = `${plural(left, 'change')} ${left === 1 ? 'is' : 'are'} left${isUndone ? ', including this part' : ' for later parts'}`;
  const flag = isUndone ? ', with `--retry-failed` if the policy asks for that' : '';
  const how = rollout.state === 'running' ? '' : `. If their command has ended, run it again${flag}`;
  return [...stayingSentences(completed, namedMax), left === 0 ? 'This is the last part.' : `${rest}${how}.`];
}
