/** Predicts the entities that result from writes, without validating them. Pure. */
import { entityKey } from '../model/entity-key.js';
import { patched } from '../model/patch.js';
import type { Entity } from '../schemas/model.js';
import type { PlannedWrite } from '../schemas/stages.js';

export type PendingWrite = Omit<PlannedWrite, 'stage' | 'shared'>;

export function afterWrites(before: readonly Entity[], writes: readonly PendingWrite[]): readonly Entity[] {
  const model = new Map(before.map((entity) => [entityKey(entity), entity]));
  for (const { type, kind, id, patch } of writes) {
    const key = entityKey({ kind, id });
    const entity = model.get(key) ?? { kind, id, name: id, tags: {}, spec: {}, version: 1, createdAt: 0, updatedAt: 0 };
    const isPossible = model.has(key) === (type === 'updated');
    if (type === 'deleted') model.delete(key);
    else if (isPossible) model.set(key, { ...entity, ...patched(entity, patch) });
  }
  return [...model.values()];
}
