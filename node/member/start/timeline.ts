/**
 * Creates timelines. Only bootstrap, restore, recovery and migration call this; all other code passes on existing
 * timelines. `beginTimeline` in `node/model` then switches a model to the new timeline.
 */
import { randomUUID } from 'node:crypto';
import type { Timeline } from '../../../messaging/wire/position.js';

/**
 * Creates a timeline with a higher epoch than all in `before`, which lists the timelines of the current model, of a
 * file that replaces it, and of other members. If `before` is empty, the result is a cluster's first timeline, with
 * epoch 1.
 *
 * Two operators may independently start two timelines from the same one. Both then have the same epoch and different
 * ids, and every controller that sees both raises an alarm.
 */
export function createTimeline(before: readonly Timeline[], newId: () => string = randomUUID): Timeline {
  return { id: newId(), epoch: highestEpoch(before) + 1 };
}

/**
 * Creates a timeline when no other member can be asked for later timelines: on the survivor of a lost quorum, or from a
 * file of a lost site. Restores that the survivor or the file does not know of may have raised the epoch, and routers
 * ignore an epoch that is lower than their own. The epoch is therefore raised by a much larger step than in any other
 * operation.
 */
export function createTimelineUnasked(before: readonly Timeline[], newId: () => string = randomUUID): Timeline {
  return { id: newId(), epoch: highestEpoch(before) + unheardMax + 1 };
}

/** Assumed maximum number of timelines that were started without this controller's knowledge. */
const unheardMax = 999;

function highestEpoch(timelines: readonly Timeline[]): number {
  return timelines.reduce((highest, { epoch }) => Math.max(highest, epoch), 0);
}
