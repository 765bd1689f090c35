/** Cuts work on a whole model into slices, between which the controller sends its heartbeats and answers requests. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Entity } from '../../../messaging/schemas/model.js';
import { serviceLimits as limits } from './limits.js';

/** The number of usual entities that one of this kind counts for: a config or its type may have 64 KiB. */
export function weightOf(kind: string): number {
  return kind === 'config' || kind === 'configType' ? 50 : 1;
}

/** Entities that are found while the caller iterates. Null asks the caller to end the slice, after a long search without a result. */
export type Search = Iterable<Entity | null>;

export async function inSlices(entities: Search, work: (entity: Entity) => void): Promise<void> {
  let weight = 0;
  for (const entity of entities) {
    if (entity === null || weight >= limits.sliceEntities) {
      weight = 0;
      await nextTurn();
    }
    if (entity === null) continue;
    work(entity);
    weight += weightOf(entity.kind);
  }
}
