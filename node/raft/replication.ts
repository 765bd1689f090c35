/**
 * Replication by the leader (dissertation, sections 3.5 and 3.6): appends entries, sends them, and decides which are
 * committed.
 */

import { owedBy, pastsOf } from './data-loss.js';
import { invariant } from './invariant.js';
import { entryBytes } from './log.js';
import type { Progress } from './progress.js';
import { jointReached, jointVote } from './quorum.js';
import type { LeaderState, MemberState } from './state.js';
import { targetAdvanced } from './transfer.js';
import type { AppendReply, ConfChange, HeartbeatReply, Index, NodeId } from './types.js';

/** A follower that has not acknowledged an entry for this many election timeouts gets an empty append to test the connection. */
const proofPeriods = 5;

/** An entry before the leader adds its term and index. */
export type Draft =
  | { readonly type: 'normal'; readonly data: Uint8Array }
  | { readonly type: 'configuration'; readonly change: ConfChange }
  | { readonly type: 'empty' };

/**
 * Begins the term of a new leader. Its empty entry commits the entries of earlier terms (section 3.6.2: only entries of the
 * leader's own term are committed by counting). Reads and changes of membership wait until it is committed.
 */
export function beginTerm(s: MemberState): void {
  s.becomeLeader();
  appendToOwnLog(s, [{ type: 'empty' }]);
}

/**
 * Appends entries, and returns the index of the first. All entries of one turn are sent together, when the Ready is
 * built.
 */
export function appendToOwnLog(s: MemberState, drafts: readonly Draft[]): Index {
  const lead = s.lead;
  invariant(lead !== undefined, 'only a leader appends');
  const first = s.log.lastIndex + 1;
  const entries = drafts.map((draft, offset) => ({ ...draft, term: s.term, index: first + offset }));
  s.log.append(entries);
  for (const entry of entries) lead.uncommittedBytes += entryBytes(entry);
  lead.replicationDue = true;
  if (drafts.some(({ type }) => type !== 'normal')) lead.eagerThrough = s.log.lastIndex;
  return first;
}

/** Counts the leader's own durable entries (up to `log.stable`) as its acknowledgement. */
export function ownLogPersisted(s: MemberState): void {
  const own = s.lead?.progress.get(s.id);
  if (!own?.acknowledge(s.log.stable)) return;
  s.stand({ term: s.term, index: s.log.stable });
  advanceCommit(s);
}

/** Sends each member as many entries as its progress allows. */
export function replicate(s: MemberState, lead: LeaderState): void {
  lead.replicationDue = false;
  for (const [id, progress] of lead.progress) {
    if (id !== s.id) replicateTo(s, lead, id, progress);
  }
}

function replicateTo(s: MemberState, lead: LeaderState, id: NodeId, progress: Progress): void {
  if (progress.state === 'probe' && !progress.paused) {
    sendAppend(s, id, progress);
    return;
  }
  while (!progress.paused && progress.next <= s.log.lastIndex) {
    if (!sendAppend(s, id, progress)) return;
  }
  if (!progress.paused && isNoticeDue(s, lead, progress)) sendAppend(s, id, progress);
}

/**
 * Whether to send the member a commit notice: an empty append with the new commit index, so that it can apply its
 * entries.
 */
function isNoticeDue(s: MemberState, lead: LeaderState, progress: Progress): boolean {
  const isDue = progress.noticeDue || s.limits.commitNoticeTicks === 0 || progress.commitSent < lead.eagerThrough;
  return isDue && lacksCommit(s, progress);
}

/** Whether the member has been sent entries that are now committed, but not the commit index that covers them. */
function lacksCommit(s: MemberState, progress: Progress): boolean {
  return progress.commitSent < Math.min(s.log.commit, progress.next - 1);
}

/**
 * Whether an append may repeat the commit index that was last sent to this follower. Appends advance that index only
 * once per `commitNoticeTicks`, so that followers apply entries in batches. Commits up to `eagerThrough` are never
 * delayed. These include forwarded proposals, and the commit that `proposeConfChange` relies on.
 */
function mayCommitWait({ lead, limits }: MemberState, progress: Progress): boolean {
  return limits.commitNoticeTicks > 0 && progress.appendsSent > 0 && progress.commitSent >= (lead?.eagerThrough ?? 0);
}

/** Sends one append, possibly without entries. Returns false if the member needs a snapshot instead. */
function sendAppend(s: MemberState, id: NodeId, progress: Progress): boolean {
  const prevIndex = progress.next - 1;
  const prevTerm = s.log.term(prevIndex);
  // If the window is full, send an empty append, whose reply shows whether the earlier appends have arrived.
  const high = progress.paused ? progress.next : s.log.lastIndex + 1;
  const entries = prevTerm === undefined ? undefined : s.log.entries(progress.next, high, s.limits.appendBytesMax);
  if (prevTerm === undefined || entries === undefined) {
    offerSnapshot(s, id, progress);
    return false;
  }
  const commit = entries.length > 0 && mayCommitWait(s, progress) ? progress.commitSent : s.log.commit;
  s.send({ type: 'append', to: id, prevIndex, prevTerm, entries, commit });
  const last = prevIndex + entries.length;
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  progress.sent(last, bytes);
  progress.noticeDue = false;
  progress.appendsSent++;
  progress.commitSent = Math.max(progress.commitSent, Math.min(commit, last));
  return true;
}

/** Offers a snapshot at the applied index, which is the position that the local state machine can provide. */
function offerSnapshot(s: MemberState, id: NodeId, progress: Progress): void {
  // An unresponsive member cannot fetch a snapshot, and a newer one may be available by the time it returns.
  if (!progress.recentlyActive) return;
  const index = s.log.applied;
  const snapshotTerm = s.log.term(index);
  if (index === 0 || snapshotTerm === undefined) return;
  progress.becomeSnapshot(index);
  s.send({ type: 'snapshot', to: id, index, snapshotTerm });
}

export function handleAppendReply(s: MemberState, lead: LeaderState, message: AppendReply): void {
  const progress = lead.progress.get(message.from);
  if (!progress || message.from === s.id) return;
  progress.heard();
  if (message.rejected) {
    lead.replicationDue = true;
    // Skip whole terms (section 5.3 of the paper). The hint is the follower's last entry whose term is at most our
    // prevTerm. Our last entry whose term is at most the hint's term is the highest position at which the logs can
    // match.
    const agreeAtMost = s.log.lastNotAfter(message.hintIndex, message.hintTerm);
    if (message.index === 0) handleLostEntries(s, progress, message, agreeAtMost);
    else progress.reject(message.index, agreeAtMost);
    return;
  }
  // A follower cannot have more of this term's log than the leader, so the message is invalid.
  if (message.index > s.log.lastIndex) return;
  const news = progress.acknowledge(message.index);
  if (news || progress.match === s.log.lastIndex) progress.stalledTicks = 0;
  if (progress.match >= s.log.commit) progress.isCatchingUp = false;
  switch (progress.state) {
    case 'probe':
      // A stale or duplicate reply does not answer the probe. If it opened the window, each such reply would trigger
      // many appends.
      if (news || progress.match === s.log.lastIndex) progress.becomeReplicate();
      break;
    case 'snapshot':
      // Resume replication once the member has enough to continue from the log, whether or not that came from the
      // snapshot.
      if (progress.match >= s.log.firstIndex - 1) progress.becomeReplicate();
      break;
    case 'replicate':
      break;
  }
  // Often the entries are already committed and nothing is left to send. Such a reply should not cause an extra turn.
  if (progress.next <= s.log.lastIndex || isNoticeDue(s, lead, progress)) lead.replicationDue = true;
  if (!news) return;
  advanceCommit(s);
  targetAdvanced(s, lead, message.from);
}

/** Handles a rejection with index 0, by which a member reports that it may lack entries that it has acknowledged. */
function handleLostEntries(s: MemberState, progress: Progress, message: AppendReply, agreeAtMost: Index): void {
  // If the last possible match lies before the start of our log, this choice of `next` makes the leader offer a
  // snapshot.
  const isShared = (s.log.term(agreeAtMost) ?? 0) <= message.hintTerm;
  const next = isShared ? agreeAtMost + 1 : agreeAtMost;
  // While acknowledgements are advancing, a report that contradicts them is stale. After a real loss, the
  // acknowledgements stop and the member repeats its report.
  const contradictsMatch = next <= progress.match;
  if (contradictsMatch && progress.stalledTicks < s.limits.heartbeatTicks) return;
  // A duplicate reply must not trigger another append, or each reply would trigger one more, forever. The next
  // heartbeat reply restarts the probing.
  const isOld = progress.state === 'probe' && next <= progress.next;
  if (contradictsMatch) progress.forget(next);
  else progress.becomeProbe(next);
  progress.probeSent = isOld;
}

export function handleHeartbeatReply(s: MemberState, lead: LeaderState, message: HeartbeatReply): void {
  const progress = lead.progress.get(message.from);
  if (!progress || message.from === s.id) return;
  progress.heard();
  assistRecovery(s, progress, message);
  progress.probeSent = false;
  progress.full = message.full === true;
  // Heartbeats and entries use different connections. To test the connection for entries, an idle follower gets an
  // empty append from time to time.
  const proofTicks = Math.min(proofPeriods * s.limits.electionTimeoutTicks, s.limits.proofTicksMax);
  const isProofDue = progress.stalledTicks >= proofTicks;
  if (progress.state === 'probe') lead.replicationDue = true;
  // The member is alive, but is behind or due for that test. An append or its reply may have been lost, so send another
  // append.
  else if (progress.state === 'replicate' && (isProofDue || progress.match < s.log.lastIndex))
    sendAppend(s, message.from, progress);
  const context = message.readContext;
  if (context && context.leader === s.id && context.term === s.term) {
    progress.readRound = Math.max(progress.readRound, context.round);
  }
}

/**
 * If the heartbeat reply is from a recovering member, appends an empty entry. Once that entry is committed without the
 * member, it becomes the member's required log end.
 */
function assistRecovery(
  s: MemberState,
  progress: Progress,
  { isDoubtful: isRecovering, incarnation = 0 }: HeartbeatReply,
): void {
  if (isRecovering !== true) {
    progress.recovery = undefined;
    return;
  }
  if (progress.recovery?.incarnation === incarnation || !s.hasRoom || s.lead?.transfer) return;
  if (progress.match > 0) progress.forget(progress.match + 1);
  progress.recovery = { incarnation, index: appendToOwnLog(s, [{ type: 'empty' }]) };
}

/**
 * Commits the entries that a quorum has stored, but only up to an entry of the current term (figure 2, last rule for
 * leaders; section 3.6.2 and figure 3.7 give the reason).
 */
export function advanceCommit(s: MemberState): void {
  const lead = s.lead;
  if (!lead) return;
  const { voters, votersOutgoing } = s.configuration;
  const reached = jointReached(voters, votersOutgoing, (id) => lead.progress.get(id)?.match);
  const before = s.log.commit;
  if (reached < lead.termStart || !s.log.commitTo(reached)) return;
  lead.uncommittedBytes -= s.log.bytesBetween(before, reached);
  lead.stalledTicks = 0;
  lead.replicationDue = true;
}

/**
 * Whether the voters that are responsive and have free disk space, counting the leader, form a quorum. Always true if
 * no voter has a full disk.
 */
export function quorumHasRoom(s: MemberState, lead: LeaderState): boolean {
  const { voters, votersOutgoing } = s.configuration;
  const awayTicks = proofPeriods * s.limits.electionTimeoutTicks;
  let isAnyFull = !s.hasRoom;
  const hasRoom = (id: NodeId): boolean => {
    if (id === s.id) return s.hasRoom;
    const progress = lead.progress.get(id);
    isAnyFull ||= progress?.full === true;
    return progress !== undefined && !progress.full && progress.silentTicks < awayTicks;
  };
  return jointVote(voters, votersOutgoing, hasRoom) === 'won' || !isAnyFull;
}

/** Advances the leader's replication timers by one tick, and sends what is due. */
export function tickReplication(s: MemberState, lead: LeaderState): void {
  for (const [id, progress] of lead.progress) {
    if (id === s.id) continue;
    progress.silentTicks++;
    progress.stalledTicks++;
    if (progress.state === 'snapshot') retryOffer(s, lead, id, progress);
  }
  lead.stalledTicks = s.log.commit < s.log.lastIndex ? lead.stalledTicks + 1 : 0;
  lead.noticeElapsed++;
  if (s.limits.commitNoticeTicks > 0 && lead.noticeElapsed >= s.limits.commitNoticeTicks) noteNotices(s, lead);
  lead.heartbeatElapsed++;
  // A read round that was sent only to the fastest followers may be waiting for one that has since failed.
  const isReadLate = lead.quickest !== undefined && lead.reads.current > 0 && lead.heartbeatElapsed > 1;
  if (isReadLate || lead.heartbeatElapsed >= s.limits.heartbeatTicks) broadcastHeartbeat(s, lead);
}

/** Ticks until {@link tickReplication} has something to do. */
export function leaderQuietTicks(s: MemberState, lead: LeaderState): number {
  if (s.log.commit < s.log.lastIndex || lead.quickest !== undefined) return 1;
  for (const [id, progress] of lead.progress) if (id !== s.id && lacksCommit(s, progress)) return 1;
  return s.limits.heartbeatTicks - lead.heartbeatElapsed;
}

/**
 * Starts a commit notice period. Only members that were sent fewer than two appends in the last period get a notice.
 * For busier members, the next append delivers the commit index before a notice would be applied.
 */
function noteNotices(s: MemberState, lead: LeaderState): void {
  lead.noticeElapsed = 0;
  for (const [id, progress] of lead.progress) {
    progress.noticeDue = id !== s.id && progress.appendsSent < 2 && lacksCommit(s, progress);
    progress.appendsSent = 0;
    if (progress.noticeDue) lead.replicationDue = true;
  }
}

/**
 * Repeats a snapshot offer after an election timeout, because the member may have restarted or missed it. A member that
 * already has the offer ignores the duplicate.
 */
function retryOffer(s: MemberState, lead: LeaderState, id: NodeId, progress: Progress): void {
  progress.offerTicks++;
  if (progress.offerTicks < s.limits.electionTimeoutTicks) return;
  progress.becomeProbe();
  // This offers the snapshot again if the needed entries are still compacted, and sends entries otherwise.
  replicateTo(s, lead, id, progress);
}

export function broadcastHeartbeat(s: MemberState, lead: LeaderState): void {
  lead.heartbeatElapsed = 0;
  lead.quickest = undefined;
  sendHeartbeats(s, lead, lead.progress.keys());
  if (lead.transfer) targetAdvanced(s, lead, lead.transfer.target);
}

export function sendHeartbeats(s: MemberState, lead: LeaderState, members: Iterable<NodeId>): void {
  const round = lead.reads.current;
  const readContext = round > 0 ? { leader: s.id, term: s.term, round } : undefined;
  const pasts = pastsOf(s);
  for (const to of members) {
    const progress = lead.progress.get(to);
    if (to === s.id || progress === undefined) continue;
    // Cap the commit index at `match`, because the rest of the member's log may come from another leader.
    const commit = Math.min(s.log.commit, progress.match);
    const more = { ...(readContext && { readContext }), ...pasts, ...owedBy(s, progress) };
    s.send({ type: 'heartbeat', to, commit, ...more });
  }
}
