/**
 * Which clusters this one has replaced, and which one has replaced it. A cluster succeeds another when an operator
 * restores a backup of the other cluster into it, or adopts its routers.
 */
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import type { Storage } from './types.js';

export type ClusterLineage = Pick<NodeStatus, 'clusterId' | 'position' | 'succeeds' | 'supersededBy'>;
export type Successor = NonNullable<NodeStatus['supersededBy']>;

export function readLineage({ raft, model }: Pick<Storage, 'raft' | 'model'>): ClusterLineage {
  const succeeds = model.records('predecessor').map(({ key }) => key);
  const own = {
    clusterId: raft.identity()?.clusterId ?? null,
    position: model.meta()?.position ?? null,
    ...(succeeds.length > 0 && { succeeds }),
  };
  const { supersededBy } = raft.notes();
  return supersededBy === undefined || hasTakenBack(own, supersededBy) ? own : { ...own, supersededBy };
}

/**
 * The successor of the cluster `own` that the status of another controller proves, if any. That controller either
 * belongs to the successor, or is a member of `own` that has heard of it.
 */
export function successorIn(other: ClusterLineage, own: ClusterLineage): Successor | undefined {
  if (own.clusterId === null || other.clusterId === null) return undefined;
  const itself = { clusterId: other.clusterId, epoch: epochOf(other) };
  const reported = other.clusterId === own.clusterId ? other.supersededBy : undefined;
  const successor = other.succeeds?.includes(own.clusterId) === true ? itself : reported;
  return successor === undefined || hasTakenBack(own, successor) ? undefined : successor;
}

export function supersedes(one: ClusterLineage, other: ClusterLineage): boolean {
  return one.clusterId !== other.clusterId && successorIn(one, other) !== undefined;
}

/** Two clusters succeed each other if an operator has gone back to the first. Then the epoch decides, as on routers. */
function hasTakenBack(own: ClusterLineage, { clusterId, epoch }: Successor): boolean {
  return own.succeeds?.includes(clusterId) === true && epochOf(own) >= epoch;
}

function epochOf({ position }: ClusterLineage): number {
  return position?.timeline.epoch ?? 0;
}

/** Stores the successor that `other` proves, and returns whether it proves one. */
export function noteSuccessor(raft: Storage['raft'], other: ClusterLineage, own: ClusterLineage): boolean {
  const supersededBy = successorIn(other, own);
  if (supersededBy !== undefined && own.supersededBy === undefined) raft.note({ supersededBy });
  return supersededBy !== undefined;
}
