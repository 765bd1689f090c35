/**
 * A follower's handling of appends, heartbeats and snapshots (figure 2, AppendEntries; dissertation, chapter 5 for
 * snapshots).
 */

import { hearOwed, mayPromiseTo } from './data-loss.js';
import { invariant } from './invariant.js';
import { adoptConfiguration } from './membership.js';
import type { MemberState } from './state.js';
import type { Append, Entry, Heartbeat, Index, NodeId, SnapshotMeta, SnapshotOffer } from './types.js';

/** Accepts the leader of the current term: a candidate steps down, and the election timer is reset. */
export function followLeader(s: MemberState, leader: NodeId): void {
  if (s.role !== 'follower') s.becomeFollower(s.term, leader);
  s.setLeader(leader);
  s.electionElapsed = 0;
  s.heldPreVote = undefined;
}

export function handleAppend(s: MemberState, message: Append): void {
  const { log } = s;
  const { from: to, prevIndex, prevTerm } = message;
  const entries = storable(s, message);
  // If the disk is full, drop the append: the leader retries until there is room. Also drop it if it contradicts a
  // committed entry.
  if (entries === undefined || contradictsCommitted(s, message)) return;
  if (prevIndex < log.commit) {
    acceptPastCommit(s, { ...message, entries });
    return;
  }
  const lastNew = log.maybeAppend(prevIndex, prevTerm, entries);
  if (lastNew !== undefined) {
    log.commitTo(Math.min(message.commit, lastNew));
    if (!s.isRecovering || message.entries.length > 0) accept(s, to, lastNew);
    return;
  }
  const hintIndex = log.lastNotAfter(Math.min(prevIndex, log.lastIndex), prevTerm);
  const hintTerm = log.term(hintIndex) ?? 0;
  // Index 0 signals lost entries. The leader would ignore a normal rejection of entries that this member had
  // acknowledged.
  const index = s.requiredLogEnd === undefined ? prevIndex : 0;
  s.send({ type: 'appendReply', to, rejected: true, index, hintIndex, hintTerm });
}

/**
 * Returns the entries of an append that this member can store, or undefined to drop the append. If the log cannot be
 * written, no new entry is accepted. If only the model cannot be written, entries are accepted up to and including the
 * first entry of a new leader's term, because that leader cannot serve reads until that entry is committed.
 */
function storable(s: MemberState, message: Append): readonly Entry[] | undefined {
  const { entries, term } = message;
  if (s.hasRoom || holdsAll(s, message)) return entries;
  if (!s.writable.log || s.log.lastTerm === term) return undefined;
  const begins = entries.findIndex((entry) => entry.term === term);
  return begins < 0 ? entries : entries.slice(0, begins + 1);
}

function holdsAll({ log }: MemberState, { prevIndex, prevTerm, entries }: Append): boolean {
  return log.matches(prevIndex, prevTerm) && entries.every(({ index, term }) => log.matches(index, term));
}

/**
 * Whether the leader has a different entry at an index that is committed on this member. That happens only after
 * another member voted with a disk that was rolled back. This member may then have the only copy of acknowledged
 * writes, so it neither stores nor acknowledges such an append. It keeps running, so that the leader can report the
 * conflict and this member's model can be saved.
 */
function contradictsCommitted({ log }: MemberState, { prevIndex, prevTerm, entries }: Append): boolean {
  if (prevIndex >= log.commit) return false;
  const index = Math.min(log.commit, prevIndex + entries.length);
  const leaderTerm = entries[index - prevIndex - 1]?.term ?? prevTerm;
  return (log.term(index) ?? leaderTerm) !== leaderTerm;
}

/** Handles an append that begins below the commit index. Committed entries match every leader's log, so they are skipped. */
function acceptPastCommit(s: MemberState, message: Append): void {
  const { log } = s;
  const known = log.commit;
  const knownTerm = log.term(known);
  invariant(knownTerm !== undefined, 'the log lacks the entry at its commit index');
  const lastNew = log.maybeAppend(known, knownTerm, message.entries.slice(known - message.prevIndex));
  invariant(lastNew !== undefined, 'the log does not match itself');
  log.commitTo(Math.min(message.commit, lastNew));
  accept(s, message.from, lastNew);
}

export function handleHeartbeat(s: MemberState, message: Heartbeat): void {
  const { from: to, readContext } = message;
  hearOwed(s, message);
  if (s.requiredLogEnd === undefined) s.log.commitTo(message.commit);
  else heartbeatWithLostEntries(s, message);
  const full = s.hasRoom ? undefined : true;
  const isRecovering = s.isRecovering ? true : undefined;
  // A recovering member has forgotten its votes, so it cannot confirm that the sender is still the leader.
  const confirmed = isRecovering ? undefined : readContext;
  s.send({
    type: 'heartbeatReply',
    to,
    ...(confirmed && { readContext: confirmed }),
    ...(full && { full }),
    ...(isRecovering && { isDoubtful: true }),
  });
}

/**
 * Handles a heartbeat on a member that has lost entries. It reports the loss, so that the leader sends the entries
 * again. The heartbeat's commit index is not adopted, because the local entries may come from an earlier leader.
 */
function heartbeatWithLostEntries(s: MemberState, { from: to, commit }: Heartbeat): void {
  const { lastIndex: hintIndex, lastTerm: hintTerm } = s.log;
  if (commit > hintIndex) s.send({ type: 'appendReply', to, rejected: true, index: 0, hintIndex, hintTerm });
  s.checkRequiredLogEnd();
}

/**
 * Handles the leader's notice that the entries this member needs are compacted. The driver fetches the snapshot, and
 * then calls `installSnapshot`.
 */
export function handleSnapshotOffer(s: MemberState, message: SnapshotOffer): void {
  if (message.index <= s.log.commit) {
    accept(s, message.from, s.log.commit);
    return;
  }
  const { from: leader, generation = 0, index, snapshotTerm: term } = message;
  s.outbox.snapshotOffer = { leader, ...(generation > 0 && { generation }), index, term };
}

/**
 * Installs a staged snapshot. A snapshot contains only committed state, so it is valid under any leader. Returns false
 * if the snapshot is not ahead of the commit index, if the log already contains its last entry, or if this member is
 * the leader or has a full disk.
 */
export function installSnapshot(s: MemberState, meta: SnapshotMeta): boolean {
  const { log } = s;
  if (meta.index <= log.commit || s.role === 'leader' || !s.hasRoom) return false;
  if (log.matches(meta.index, meta.term)) {
    log.commitTo(meta.index);
    if (s.leader !== undefined) accept(s, s.leader, meta.index);
    return false;
  }
  // The snapshot may be of a later term, and the log must not be ahead of the member's term.
  if (meta.term > s.term) s.becomeFollower(meta.term, undefined);
  // End a running campaign, because its vote requests describe the log that is being replaced.
  if (s.role !== 'follower') s.becomeFollower(s.term, undefined);
  log.restore(meta);
  // The snapshot already includes the membership changes that were handed to the driver.
  s.handedChanges.length = 0;
  adoptConfiguration(s, meta.configuration, meta.index);
  if (s.leader !== undefined) accept(s, s.leader, meta.index);
  return true;
}

/**
 * Acknowledges the entries up to `index`. A recovering member must not promise anything, so it sends a rejection with a
 * hint instead. A leader of any version then sends the next entries, without counting any as acknowledged.
 */
function accept(s: MemberState, to: NodeId, index: Index): void {
  s.checkRequiredLogEnd();
  if (!mayPromiseTo(s, to)) return;
  if (s.isRecovering) {
    const hintTerm = s.log.term(index) ?? 0;
    s.send({ type: 'appendReply', to, rejected: true, index: 0, hintIndex: index, hintTerm });
  } else s.send({ type: 'appendReply', to, rejected: false, index, hintIndex: 0, hintTerm: 0 });
}
