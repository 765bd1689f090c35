/** Predicts the entities that result from writes, without validating them. Pure. */

import { patchFor } from '../../wire/model/changed-configs.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { PlannedWrite } from '../../wire/schemas/stages.js';
import { ModelOverlay } from '../model/overlay.js';
import { patched } from '../model/patch.js';

export type PendingWrite = Omit<PlannedWrite, 'stage' | 'shared'>;

export function afterWrites(before: readonly Entity[], writes: readonly PendingWrite[]): readonly Entity[] {
  const model = new ModelOverlay(before);
  for (const write of writes) {
    const { type, kind, id } = write;
    const held = model.get(kind, id);
    const entity = held ?? { kind, id, name: id, tags: {}, spec: {}, version: 1, createdAt: 0, updatedAt: 0 };
    if (type === 'deleted') model.delete(kind, id);
    else if (type === (held ? 'updated' : 'created'))
      model.put({ ...entity, ...patched(entity, patchFor(held, write)) });
  }
  return model.all();
}
