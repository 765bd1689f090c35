/** Reasons why a router keeps its own model and does not follow this cluster. Pure. */
import type { Position, Timeline } from '../../../messaging/position.js';
import type { EndpointList } from '../../../messaging/schemas/router.js';

/** What a router last said of its model. */
export interface Holding {
  readonly id: string;
  /** Null: the router has no list of controllers, or is too old to say. */
  readonly clusterId: string | null;
  readonly position: Position | null;
  /** Position of its list of controllers, which outlasts a restart of the router. */
  readonly endpoints: Position | null;
  /** Null: the router is too old to say. */
  readonly entities: number | null;
}

export interface Objection extends Pick<Holding, 'id' | 'clusterId' | 'entities'> {
  /**
   * `other-cluster`: it follows another cluster id. `other-timeline`: it follows a timeline that is not older than this
   * cluster's. `ahead`: it holds changes of this timeline that the cluster does not have.
   */
  readonly reason: 'other-cluster' | 'other-timeline' | 'ahead';
  readonly position: Position;
}

export type Lineage = Pick<EndpointList, 'clusterId' | 'succeeds'>;

/** No real history is this many timelines ahead, and following such a claim would use up the numbers. */
export const epochStepMax = 1_000_000;

export function isOtherCluster(clusterId: string | null | undefined, own: Lineage | null): boolean {
  if (clusterId === null || clusterId === undefined || own === null) return false;
  return clusterId !== own.clusterId && own.succeeds?.includes(clusterId) !== true;
}

/** Whether this history never reached the position: it is beyond the end, or in another history that is not older. */
export function isBeyond(claimed: Position, held: Position): boolean {
  const { timeline } = held;
  if (claimed.timeline.epoch < timeline.epoch || isAbsurd(claimed.timeline, timeline)) return false;
  if (claimed.timeline.epoch > timeline.epoch || claimed.timeline.id !== timeline.id) return true;
  return claimed.indexType === held.indexType && claimed.index > held.index;
}

function isAbsurd(claimed: Timeline, held: Timeline): boolean {
  return claimed.epoch - held.epoch > epochStepMax;
}

/** @param held the position of the cluster's newest change */
export function objectionOf(holding: Holding, own: Lineage | null, held: Position): Objection | null {
  const { id, clusterId, entities, endpoints } = holding;
  const isListNewer = (endpoints?.timeline.epoch ?? 0) > (holding.position?.timeline.epoch ?? 0);
  const position = isListNewer ? endpoints : holding.position;
  if (position === null || isAbsurd(position.timeline, held.timeline)) return null;
  if (isOtherCluster(clusterId, own)) return { id, clusterId, entities, position, reason: 'other-cluster' };
  const isSameTimeline = position.timeline.id === held.timeline.id;
  // The index of a list is that of a change of members, which may well follow the newest change of an entity.
  if (!isBeyond(position, held) || (isSameTimeline && isListNewer)) return null;
  return { id, clusterId, entities, position, reason: isSameTimeline ? 'ahead' : 'other-timeline' };
}
