/**
 * The id of the timeline that an operation begins. It is derived from the record, so that any leader can check whether
 * that timeline has begun.
 */
import { createHash } from 'node:crypto';
import type { Work } from '../definition.js';

export function timelineIdOf({ operation, parameters }: Work): string {
  const { id, startedAt } = operation;
  const hash = createHash('sha256')
    .update(JSON.stringify([id, startedAt, parameters]))
    .digest('hex');
  return `${hash.slice(0, 8)}-${hash.slice(8, 12)}-8${hash.slice(13, 16)}-a${hash.slice(17, 20)}-${hash.slice(20, 32)}`;
}

export function hasSwitched(work: Work): boolean {
  return work.actions.position().timeline.id === timelineIdOf(work);
}
