/**
 * Finds a follower that has committed entries which its leader lacks. That happens only if another member voted on a disk
 * that was rolled back. Such a follower accepts no further entries, so its model can never be compared at a common index.
 */
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import type { LogStore, RaftStatus } from '../../raft/index.js';

type Leader = Pick<RaftStatus, 'id' | 'term' | 'lastIndex' | 'commit'>;

/** @param raft from the status of a member whose log is on the leader's timeline */
export function hasDiverged(raft: NodeStatus['raft'], leader: Leader, log: Pick<LogStore, 'term'>): boolean {
  // Otherwise this leader may be an outdated one.
  if (raft?.leader !== leader.id || raft.term !== leader.term) return false;
  if (raft.commit > leader.lastIndex) return true;
  // A status names the term of the last entry only.
  if (raft.commit !== raft.lastIndex || raft.commit > leader.commit) return false;
  return (log.term(raft.commit) ?? raft.lastTerm) !== raft.lastTerm;
}
