/**
 * Creates timelines. Only bootstrap, restore, recovery and migration call this; all other code passes existing timelines on.
 * (`beginTimeline` in `node/model` then begins one in a model.)
 */
import { randomUUID } from 'node:crypto';
import type { Timeline } from '../../../messaging/position.js';

/**
 * A new timeline with a higher epoch than each in `before`: the timelines of the present model, of a file that replaces it,
 * and of other members. Without any, it is the first of a cluster, with epoch 1.
 *
 * Two operators who do not know of each other may begin two timelines from the same one. Both then have the same epoch and
 * different ids, and every controller that hears both raises an alarm.
 */
export function createTimeline(before: readonly Timeline[], newId: () => string = randomUUID): Timeline {
  return { id: newId(), epoch: highestEpoch(before) + 1 };
}

/**
 * Creates a timeline when nobody can be asked for later ones: on the survivor of a lost quorum, or from a file of a lost
 * site. Restores that this survivor or file does not know of may have raised the epoch. The new epoch is therefore higher by
 * a step that no other operation takes, because routers ignore a lower epoch than their own.
 */
export function createTimelineUnasked(before: readonly Timeline[], newId: () => string = randomUUID): Timeline {
  return { id: newId(), epoch: highestEpoch(before) + unheardMax + 1 };
}

/** Bound on timelines that were begun without this controller hearing of them. */
const unheardMax = 999;

function highestEpoch(timelines: readonly Timeline[]): number {
  return timelines.reduce((highest, { epoch }) => Math.max(highest, epoch), 0);
}
