/**
 * Finds a follower that has committed entries which its leader lacks. That happens only if another member voted on a disk
 * that was rolled back. Such a follower accepts no further entries, so its model can never be compared at a common index.
 */
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import type { LogStore, RaftStatus } from '../../raft/index.js';

type Leader = Pick<RaftStatus, 'id' | 'term' | 'lastIndex' | 'stable'>;

/** @param raft from the status of a member whose log is on the leader's timeline */
export function hasDiverged(raft: NodeStatus['raft'], leader: Leader, log: Pick<LogStore, 'term'>): boolean {
  // Otherwise this leader may be an outdated one.
  if (raft?.leader !== leader.id || raft.term !== leader.term) return false;
  if (raft.commit > leader.lastIndex) return true;
  // Not only up to the leader's commit index: without this follower, the leader may be unable to commit anything.
  const term = raft.commit > leader.stable ? undefined : log.term(raft.commit);
  if (term === undefined) return false;
  // A status names the term of the last entry only, and no entry before it has a later term.
  return raft.commit === raft.lastIndex ? term !== raft.lastTerm : term > raft.lastTerm;
}
