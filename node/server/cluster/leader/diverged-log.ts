/**
 * Detects a follower that has committed entries which its leader lacks. This happens only if another member voted after
 * its disk was rolled back. Such a follower accepts no further entries, so a comparison of models at a common index
 * would never detect it.
 */
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { LogStore, RaftStatus } from '../../../raft/index.js';

type Leader = Pick<RaftStatus, 'id' | 'term' | 'lastIndex' | 'stable'>;

/**
 * Whether the follower has committed entries that the leader lacks.
 * @param raft from the status of a member whose log is on the leader's timeline
 */
export function hasDiverged(raft: NodeStatus['raft'], leader: Leader, log: Pick<LogStore, 'term'>): boolean {
  // Check only followers of this leader in this term. Otherwise, this leader may be the one that is out of date.
  if (raft?.leader !== leader.id || raft.term !== leader.term) return false;
  if (raft.commit > leader.lastIndex) return true;
  // Compare with all of the leader's stored entries, not only the committed ones. Without this follower, the leader may
  // be unable to commit anything.
  const term = raft.commit > leader.stable ? undefined : log.term(raft.commit);
  if (term === undefined) return false;
  // A status contains only the term of the last entry, which is an upper bound for the terms of earlier entries.
  return raft.commit === raft.lastIndex ? term !== raft.lastTerm : term > raft.lastTerm;
}
