/** Reasons why a router keeps its own model and does not follow this cluster. Pure. */

import type { HistoryMark } from '../../../../../messaging/wire/history-mark.js';
import type { Position, Timeline } from '../../../../../messaging/wire/position.js';
import type { EndpointList } from '../../../../../messaging/wire/schemas/router.js';

/** What a router last reported about its model. */
export interface Holding {
  readonly id: string;
  /** Null if the router has no list of controllers, or if its version does not report the cluster id. */
  readonly clusterId: string | null;
  /** The clusters that the router's cluster had replaced, if its hello has reported them. */
  readonly succeeds?: readonly string[];
  readonly position: Position | null;
  readonly history?: HistoryMark | undefined;
  /** Position of the router's list of controllers. The list survives a restart of the router. */
  readonly endpoints: Position | null;
  /** Number of entities in the router's model. Null if the router's version does not report it. */
  readonly entities: number | null;
}

export interface Objection extends Pick<Holding, 'id' | 'clusterId' | 'succeeds' | 'entities' | 'history'> {
  /**
   * - `other-cluster`: the router follows another cluster id.
   * - `other-timeline`: the router follows another timeline, which is not older than this cluster's.
   * - `ahead`: the router has changes of this timeline that the cluster does not have.
   */
  readonly reason: 'other-cluster' | 'other-timeline' | 'ahead';
  readonly position: Position;
}

export type Lineage = Pick<EndpointList, 'clusterId' | 'succeeds'>;

/**
 * Largest plausible difference between two epochs. A router that claims to be further ahead is ignored, because
 * following its claim would exhaust the epoch numbers.
 */
export const epochStepMax = 1_000_000;

/** The cluster of a router, and the clusters that it had replaced. */
export function clustersOf({ clusterId, succeeds = [] }: Pick<Holding, 'clusterId' | 'succeeds'>): readonly string[] {
  return clusterId === null ? [] : [clusterId, ...succeeds];
}

export function isOtherCluster(clusterId: string | null | undefined, own: Lineage | null): boolean {
  if (clusterId === null || clusterId === undefined || own === null) return false;
  return clusterId !== own.clusterId && own.succeeds?.includes(clusterId) !== true;
}

/**
 * Whether the cluster, which is at `held`, has never reached `claimed`. That is the case if `claimed` has a higher
 * index on the same timeline, or is on another timeline that is not older.
 */
export function isBeyond(claimed: Position, held: Position): boolean {
  const { timeline } = held;
  if (claimed.timeline.epoch < timeline.epoch || isAbsurd(claimed.timeline, timeline)) return false;
  if (claimed.timeline.epoch > timeline.epoch || claimed.timeline.id !== timeline.id) return true;
  return claimed.indexType === held.indexType && claimed.index > held.index;
}

function isAbsurd(claimed: Timeline, held: Timeline): boolean {
  return claimed.epoch - held.epoch > epochStepMax;
}

/**
 * Returns the reason why a router does not follow this cluster, or null if there is none.
 * @param held the position of the cluster's newest change
 */
export function objectionOf(holding: Holding, own: Lineage | null, held: Position): Objection | null {
  const { id, clusterId, succeeds, entities, history, endpoints } = holding;
  const isListNewer = (endpoints?.timeline.epoch ?? 0) > (holding.position?.timeline.epoch ?? 0);
  const position = isListNewer ? endpoints : holding.position;
  if (position === null || isAbsurd(position.timeline, held.timeline)) return null;
  const isOther = isOtherCluster(clusterId, own);
  const isSameTimeline = position.timeline.id === held.timeline.id;
  // The index of a list of controllers is the index of a membership change. It can be higher than the index of the
  // newest entity change, so it does not prove that the router is ahead.
  if (!isOther && (!isBeyond(position, held) || (isSameTimeline && isListNewer))) return null;
  const reason = isOther ? 'other-cluster' : isSameTimeline ? 'ahead' : 'other-timeline';
  return { id, clusterId, entities, history, ...(succeeds && { succeeds }), position, reason };
}
