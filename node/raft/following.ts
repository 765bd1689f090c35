/**
 * A follower's handling of appends, heartbeats and snapshots (figure 2, AppendEntries; dissertation, chapter 5 for
 * snapshots).
 */

import { hearOwed, mayPromiseTo } from './data-loss.js';
import { invariant } from './invariant.js';
import { adoptConfiguration } from './membership.js';
import type { MemberState } from './state.js';
import type { Append, Entry, Heartbeat, Index, NodeId, SnapshotMeta, SnapshotOffer } from './types.js';

/** Accepts the leader of our term: a candidate steps down, and the election timer starts again. */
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
  // Drop the append; the leader repeats it until the disk has room.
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
  // Index 0 reports lost entries. The leader would ignore a plain rejection of entries that were acknowledged before.
  const index = s.requiredLogEnd === undefined ? prevIndex : 0;
  s.send({ type: 'appendReply', to, rejected: true, index, hintIndex, hintTerm });
}

/**
 * The entries of an append that this member can store. With a full log it takes no new entry. If only the model is full, it
 * takes entries up to the first one of a new leader's term, because that leader answers no reads until it is committed.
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
 * Whether the leader has another entry at an index that is committed here. That happens only after another member voted on a
 * disk that was rolled back. This member may then hold the only copy of acknowledged writes, so it neither stores nor
 * acknowledges such an append. It keeps running, so that the leader can report it and its model can be saved.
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
  // A member that has forgotten its votes cannot confirm that this leader still leads.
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
 * Tells the leader that acknowledged entries were lost, so that it sends them again. The heartbeat's commit index is not
 * taken, because the entries here may come from an earlier leader.
 */
function heartbeatWithLostEntries(s: MemberState, { from: to, commit }: Heartbeat): void {
  const { lastIndex: hintIndex, lastTerm: hintTerm } = s.log;
  if (commit > hintIndex) s.send({ type: 'appendReply', to, rejected: true, index: 0, hintIndex, hintTerm });
  s.checkRequiredLogEnd();
}

/** The leader has compacted the entries that we need. The caller fetches the snapshot, and then calls `installSnapshot`. */
export function handleSnapshotOffer(s: MemberState, message: SnapshotOffer): void {
  if (message.index <= s.log.commit) {
    accept(s, message.from, s.log.commit);
    return;
  }
  const { from: leader, generation = 0, index, snapshotTerm: term } = message;
  s.outbox.snapshotOffer = { leader, ...(generation > 0 && { generation }), index, term };
}

/**
 * Installs a staged snapshot. It holds only committed state, so it is valid under any leader. Returns false if it is older
 * than the commit index, or if the log already holds its last entry.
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
  // A running campaign advertised the log that is being replaced.
  if (s.role !== 'follower') s.becomeFollower(s.term, undefined);
  log.restore(meta);
  // Changes that were handed out before are part of the snapshot.
  s.handedChanges.length = 0;
  adoptConfiguration(s, meta.configuration, meta.index);
  if (s.leader !== undefined) accept(s, s.leader, meta.index);
  return true;
}

/**
 * Acknowledges entries up to `index`. A recovering member must promise nothing, so it sends a rejection with a hint instead: a
 * leader of any version then sends the next entries, and counts none as acknowledged.
 */
function accept(s: MemberState, to: NodeId, index: Index): void {
  s.checkRequiredLogEnd();
  if (!mayPromiseTo(s, to)) return;
  if (s.isRecovering) {
    const hintTerm = s.log.term(index) ?? 0;
    s.send({ type: 'appendReply', to, rejected: true, index: 0, hintIndex: index, hintTerm });
  } else s.send({ type: 'appendReply', to, rejected: false, index, hintIndex: 0, hintTerm: 0 });
}
