/**
 * The id of the timeline that an operation begins. It is derived from the record, so that any leader can check whether
 * that timeline has begun.
 */

import { hash } from 'node:crypto';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Work } from '../definition.js';
import { failed, isPassing, logProgress, waitUntil } from './waits.js';

export function timelineIdOf({ operation, parameters }: Work): string {
  const { id, startedAt } = operation;
  const hex = hash('sha256', JSON.stringify([id, startedAt, parameters]));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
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
