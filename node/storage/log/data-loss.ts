/**
 * Sets a required log end (see `RequiredLogEnd`) for the two kinds of data loss that can be detected from the directory
 * alone. One is damage above the known commit index. The other is a copied directory, which may be older than the
 * member's last votes and acknowledgements. A single voter gets no required log end, because only other voters could
 * supply the missing entries.
 */

import type { QuorateError } from '../../../messaging/wire/errors.js';
import { unknownLogEnd } from '../../raft/index.js';
import { lostWritesOf, newerSnapshot } from '../directory/better-copies.js';
import type { Storage } from '../types.js';
import { mayDrop } from './log-rules.js';
import type { SqliteRaftStore } from './raft-store.js';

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

function isAlone({ raft, model }: Stores): boolean {
  const voters = model.meta()?.configuration.voters ?? [];
  return raft.standalone() || voters.every((id) => id === raft.identity()?.nodeId);
}

/** Keeps the evidence of a loss that no other voter can repair. Call it before the start stores a new write mark. */
export function noteLostWrites(
  directory: string,
  raft: SqliteRaftStore,
  model: Stores['model'],
  hadLog: boolean,
): void {
  const meta = model.meta();
  if (meta === undefined || !isAlone({ raft, model })) return;
  const facts = {
    identity: raft.identity(),
    lastIndex: raft.lastIndex(),
    writeCount: raft.file.writeCount(),
    notes: raft.notes(),
  };
  const held = { directory, raft: facts, model: { meta } };
  const newer = raft.file.isCopy() ? newerSnapshot(held) : undefined;
  const lostWrites =
    newer === undefined ? lostWritesOf(held, hadLog) : `The snapshot ${newer.path} has writes that the databases lack.`;
  if (lostWrites !== facts.notes.lostWrites) raft.note({ lostWrites, synced: undefined });
}

/** Marks the member on a copied directory as recovering, and returns whether it did. */
export function markCopyAsRecovering({ raft, model }: Stores): boolean {
  if (isAlone({ raft, model })) return false;
  raft.persist({ requiredLogEnd: unknownLogEnd });
  return true;
}
