/** Finds the entities that an unfinished rollout has yet to change. A file that matches such an entity now will differ afterwards. Pure. */

import { plural } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { nextOfConfig } from '../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { UnfinishedRollout } from '../drive/start.js';

export function pendingEntities(
  unfinished: UnfinishedRollout | null,
  held: readonly Entity[],
  subjects: Iterable<Pick<Entity, 'kind' | 'id'>>,
): readonly Entity[] {
  if (unfinished === null) return [];
  const { rollout, details } = unfinished;
  if (rollout.state === 'running' && rollout.written === rollout.stages.length) return [];
  const named = new Set(Array.from(subjects, entityKey));
  const locked = new Set(details.entities.filter((key) => named.has(key)));
  // Only the rollout can write a locked entity, except for the keys of a router.
  const waiting = new Set(details.stages.slice(rollout.written).flat());
  const isPending = (entity: Entity): boolean =>
    rollout.state === 'undoing' ||
    entity.updatedAt < rollout.startedAt ||
    (entity.kind === 'router' ? waiting.has(entity.id) : nextOfConfig(entity) !== undefined);
  return held.filter((entity) => locked.has(entityKey(entity)) && isPending(entity));
}

/** Refuses files that match the model now, but will differ from it when the unfinished rollout completes. */
export function pendingRolloutRefusal(
  unfinished: UnfinishedRollout | null,
  [first, ...others]: readonly Entity[],
): QuorateError | null {
  if (unfinished === null || first === undefined) return null;
  const { title, startedBy } = unfinished.rollout;
  const more = others.length === 0 ? '' : ` and ${plural(others.length, 'other entity')}`;
  return new QuorateError(
    'rollout-running',
    `the unfinished rollout of ${title} by ${startedBy} is still changing the ${first.kind} ${first.name}${more} of these files`,
    `Nothing was changed. To take that rollout back, run \`quorate rollout abort\`, and repeat this command.`,
  );
}
