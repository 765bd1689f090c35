import { emptyConfiguration, type NodeId, type Raft } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';

/**
 * Transfers leadership away from a leader with a full disk, if the other voters can continue without it. That is the
 * case if they have committed the entries that the leader could not store. It is also the case if only the leader's
 * model is unwritable, because the leader can then still vote and store entries. Otherwise it remains leader, because
 * reads need a leader, and a newly elected one would have to store an entry first. A member with a full disk is never
 * the target.
 */
export function handOverWhenFull(
  core: Raft,
  { nodeId, storage }: { readonly nodeId: NodeId; readonly storage: Storage },
  isLogFull: boolean,
  attempt: number,
): void {
  const { role, progress, commit, stable } = core.status();
  if (role !== 'leader' || (isLogFull && commit <= stable)) return;
  const { voters } = storage.model.meta()?.configuration ?? emptyConfiguration;
  const others = progress
    .filter(({ id, recentlyActive, full }) => id !== nodeId && voters.includes(id) && recentlyActive && !full)
    .sort((a, b) => b.match - a.match);
  const target = others[attempt % Math.max(1, others.length)];
  if (target !== undefined) core.transferLeadership(target.id);
}
