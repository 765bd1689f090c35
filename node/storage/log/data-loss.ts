/**
 * Derives a required log end from the two kinds of loss that a directory itself reveals: damage above the known commit index,
 * and a directory that is a copy, which may be older than the member's last promises. A single voter gets no required log end,
 * because only other voters could supply the missing entries.
 */
import type { QuorateError } from '../../../messaging/errors.js';
import { unknownLogEnd } from '../../raft/index.js';
import type { Storage } from '../types.js';
import { mayDrop } from './log-rules.js';

type Stores = Pick<Storage, 'raft' | 'model'>;

/**
 * Drops a damaged entry and all later ones if the leader can send them again, and returns whether it did. A running member
 * passes the error that it encountered as `met`. At a start, the function searches the tail of the log instead.
 */
export function dropDamagedTail({ raft, model }: Stores, met?: QuorateError): boolean {
  const meta = model.meta();
  if (meta === undefined || raft.standalone()) return false;
  const { commit } = raft.hardState();
  const { position, configuration } = meta;
  const index = met === undefined ? raft.firstDamagedAfter(Math.max(commit, position.index)) : met.details?.['index'];
  const held = { commit, applied: position.index, voters: configuration.voters, self: raft.identity()?.nodeId ?? '' };
  if (typeof index !== 'number' || !mayDrop(index, held)) return false;
  raft.dropDamagedFrom(index);
  return true;
}

/** Marks the member on a copied directory as recovering, and returns whether it did. */
export function markCopyAsRecovering({ raft, model }: Stores): boolean {
  const voters = model.meta()?.configuration.voters ?? [];
  if (raft.standalone() || !voters.some((id) => id !== raft.identity()?.nodeId)) return false;
  raft.persist({ requiredLogEnd: unknownLogEnd });
  return true;
}
