/** Finds the entities that an unfinished rollout has yet to change. A file that matches one now will not later. Pure. */
import { nextOfConfig } from '../../messaging/wire/kinds/config.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { UnfinishedRollout } from './start.js';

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
  // Only the rollout can write what it has locked, except for the keys of a router.
  const waiting = new Set(details.stages.slice(rollout.written).flat());
  const isPending = (entity: Entity): boolean =>
    rollout.state === 'undoing' ||
    entity.updatedAt < rollout.startedAt ||
    (entity.kind === 'router' ? waiting.has(entity.id) : nextOfConfig(entity) !== undefined);
  return held.filter((entity) => locked.has(entityKey(entity)) && isPending(entity));
}
