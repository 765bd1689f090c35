/** Shortcuts for tests that drive the core themselves. */
import {
  type ConfChange,
  type Entry,
  type HardState,
  initialConfiguration,
  type NodeId,
  type Raft,
  type Ready,
} from '../../../../node/raft/index.js';

/**
 * Returns the log that the founding members store before their first start. Its entries add those members as voters, so
 * that members that join later learn of them by replaying the log. The state machine starts blank, at applied index 0.
 */
export function bootstrapLog(
  voters: readonly NodeId[],
  context?: Uint8Array,
): { readonly hardState: HardState; readonly entries: readonly Entry[] } {
  const entries = initialConfiguration(voters).voters.map((id, offset): Entry => {
    const changes = [{ type: 'addVoter', id }] as const;
    const change: ConfChange = { changes, transition: 'auto', ...(offset === 0 && context ? { context } : {}) };
    return { type: 'configuration', term: 1, index: offset + 1, change };
  });
  return { hardState: { term: 1, vote: '', commit: entries.length }, entries };
}

/** Calls `persisted`, and then `applied` for the Ready's committed entries. */
export function advance(raft: Raft, ready: Ready): void {
  raft.persisted(ready);
  const last = ready.committedEntries.at(-1);
  if (last) raft.applied(last.index);
}
