/**
 * The id of the timeline that an operation begins. It is derived from the record, so that any leader can check whether
 * that timeline has begun.
 */

import { createHash } from 'node:crypto';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Work } from '../definition.js';
import { failed, isPassing, logProgress, waitUntil } from './waits.js';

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

/** Time limit for committing the entry that begins the timeline. Without a quorum, the outcome stays unknown. */
export const commitMaxMs = 120_000;

/** Repeats `propose` until it resolves to true, or the timeline of this operation has begun. */
export function beginTimeline(work: Work, propose: (timelineId: string) => Promise<true | string>): Promise<void> {
  return waitUntil(work, {
    forMs: commitMaxMs,
    progress: logProgress(work),
    until: async () => {
      try {
        return hasSwitched(work) || (await propose(timelineIdOf(work)));
      } catch (error) {
        if (!hasSwitched(work) && !isPassing(error)) throw error;
        return `committing the entry: ${toQuorateError(error).message}`;
      }
    },
    otherwise: (last) => failed(`the entry was not committed within ${commitMaxMs / 1_000} s: ${last}`),
  });
}
