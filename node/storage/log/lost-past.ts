/**
 * Turns the losses that a directory itself shows into a required log end: damage above the known commit index, and a directory that is a
 * copy, which may be older than the member's last promises. Only other voters can supply the missing entries, so a single voter has none.
 */
import type { QuorateError } from '../../../messaging/errors.js';
import { unknownLogEnd } from '../../raft/index.js';
import type { Storage } from '../types.js';
import { mayDrop } from './log-rules.js';

type Stores = Pick<Storage, 'raft' | 'model'>;

/**
 * Drops a damaged entry with all after it, if the leader can send them again, and returns whether it did. A running member
 * passes the error that it `met`; at the start, the tail is searched.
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
