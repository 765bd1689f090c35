/**
 * Invariants of the stored Raft state, shared by all implementations of storage. They are also checked in production: a
 * member stops with `InvariantViolation` rather than contradict its earlier votes or acknowledgements.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import { invariant } from '../../raft/invariant.js';
import type { Entry, HardState, Index, RequiredLogEnd } from '../../raft/types.js';
import type { CompactionPoint, Identity } from '../types.js';

export const blankHardState: HardState = { term: 0, vote: '', commit: 0 };
export const blankCompactionPoint: CompactionPoint = { index: 0, term: 0, timeline: null };

/** Checks that the entries are contiguous, that their terms never decrease, and that no committed entry is replaced. */
export function checkEntries(
  entries: readonly Entry[],
  log: { readonly compacted: Index; readonly lastIndex: Index; readonly commit: Index },
): void {
  const first = entries[0];
  if (first === undefined) return;
  invariant(
    first.index > log.compacted,
    () => `entry ${first.index} is compacted away already (up to ${log.compacted})`,
  );
  invariant(first.index <= log.lastIndex + 1, () => `entry ${first.index} leaves a gap after ${log.lastIndex}`);
  invariant(first.index > log.commit, () => `entry ${first.index} would replace a committed one (up to ${log.commit})`);
  let before = first;
  for (const entry of entries) {
    if (entry !== first)
      invariant(entry.index === before.index + 1, () => `entry ${entry.index} follows ${before.index} in one batch`);
    invariant(
      entry.term >= before.term,
      () => `entry ${entry.index} of term ${entry.term} follows one of term ${before.term}`,
    );
    before = entry;
  }
}

/**
 * Checks that the term never decreases, that there is at most one vote per term, and that the commit index neither
 * decreases nor exceeds the log.
 */
export function checkHardState(next: HardState, held: HardState, lastIndex: Index): void {
  invariant(next.term >= held.term, () => `the term would fall from ${held.term} to ${next.term}`);
  invariant(
    next.term > held.term || held.vote === '' || next.vote === held.vote,
    () => `a second vote in term ${next.term}: ${next.vote} after ${held.vote}`,
  );
  invariant(next.commit >= held.commit, () => `the commit index would fall from ${held.commit} to ${next.commit}`);
  invariant(
    next.commit <= lastIndex,
    () => `the commit index ${next.commit} lies beyond the log, which ends at ${lastIndex}`,
  );
}

/**
 * Whether a damaged entry and all later ones may be dropped and fetched again. The entry must not be known to be
 * committed, and there must be other voters, because a single voter has committed everything that it has stored.
 */
export function mayDrop(
  index: Index,
  held: { readonly commit: Index; readonly applied: Index; readonly voters: readonly string[]; readonly self: string },
): boolean {
  return index > Math.max(held.commit, held.applied) && held.voters.some((id) => id !== held.self);
}

/** The required log end after dropping log entries up to `lastIndex`, combined with any earlier required log end. */
export function requiredLogEndAfter(
  before: RequiredLogEnd | null,
  hardState: HardState,
  lastIndex: Index,
): RequiredLogEnd {
  return { index: Math.max(lastIndex, before?.index ?? 0), term: Math.max(hardState.term, before?.term ?? 0) };
}

/** See `RaftStore.incarnation`. */
export function incarnationAfter(before: number, now: number): number {
  return Math.max(before + 1, Math.floor(now));
}

/**
 * Throws if `given` differs from the stored identity. A directory permanently belongs to one controller of one cluster.
 */
export function refuseOther(held: Identity | null, given: Identity): void {
  if (held === null) return;
  if (held.clusterName !== given.clusterName || held.clusterId !== given.clusterId) {
    throw new QuorateError(
      'wrong-cluster',
      `The data directory belongs to the cluster ${held.clusterName} (${held.clusterId}).`,
    );
  }
  if (held.nodeId !== given.nodeId) {
    throw new QuorateError('wrong-node', `The data directory belongs to the controller ${held.nodeId}.`);
  }
}
