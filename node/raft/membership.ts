/**
 * Membership changes: how the leader proposes them, how every member applies them (dissertation, chapter 4), and how
 * removed members learn of their removal.
 */
import { applyConfChange, type ChangeRefusal, isJoint, isRemoved } from './configuration.js';
import { knownGeneration, noteConfiguredGenerations } from './generations.js';
import { invariant } from './invariant.js';
import { trackMembers } from './progress.js';
import { fullDisks } from './proposals.js';
import { confirmReads } from './reads.js';
import { advanceCommit, appendToOwnLog, replicate } from './replication.js';
import type { LeaderState, MemberState } from './state.js';
import { mostUpToDate } from './transfer.js';
import type { ConfChange, ConfChangeResult, Entry, Index, Message, NodeId } from './types.js';

const refusalTexts: Readonly<Record<ChangeRefusal, string>> = {
  'no-voters-left': 'the change would leave no voters',
  'several-voters-changed': 'a change of several voters needs a joint configuration',
  'already-joint': 'the cluster is already in a joint configuration',
  'not-joint': 'the cluster is not in a joint configuration',
  'no-voters': 'a cluster without voters cannot enter a joint configuration',
  'id-was-removed': 'the id belongs to a removed member',
  'id-was-not-removed': 'the id cannot be readmitted, because it was not removed',
  'malformed-id': 'the id is not valid',
};

/**
 * Proposes a membership change. Only one change may be pending, and none is accepted before this leader has committed
 * an entry of its own term. Otherwise two leaders could each commit a change with majorities that do not overlap
 * (Ongaro's correction of 2015).
 *
 * Each change is applied before the next is proposed. A follower that receives the next change therefore learns from
 * the same message that the previous one is committed, and stores both facts in one write. As a result, no member has
 * two changes in its log without knowing that the first is committed, and no member campaigns with a configuration that
 * is two changes behind.
 */
export function proposeConfChange(s: MemberState, change: ConfChange): ConfChangeResult {
  if (s.removed) return { ok: false, code: 'removed', message: 'this member has been removed from the cluster' };
  const lead = s.lead;
  if (!lead)
    return { ok: false, code: 'not-leader', message: 'only the leader can change the membership', leader: s.leader };
  const full = fullDisks(s, lead);
  if (full !== undefined) return full;
  if (lead.transfer) return { ok: false, code: 'transferring', message: 'leadership is being transferred' };
  if (!s.committedInTerm) {
    return { ok: false, code: 'no-commit-in-term', message: 'this leader has not committed an entry of its term yet' };
  }
  if (lead.pendingChangeIndex > s.log.applied) {
    return {
      ok: false,
      code: 'change-pending',
      message: `the change at index ${lead.pendingChangeIndex} is not applied yet`,
    };
  }
  if (isJoint(s.configuration) && change.transition !== 'leave-joint') {
    return { ok: false, code: 'change-pending', message: 'the cluster is still in a joint configuration' };
  }
  const outcome = applyConfChange(s.configuration, change);
  if (!outcome.ok) {
    const which = outcome.id === undefined ? '' : `: ${outcome.id}`;
    return { ok: false, code: 'invalid-change', message: `${refusalTexts[outcome.reason]}${which}` };
  }
  const index = appendToOwnLog(s, [{ type: 'configuration', change }]);
  lead.pendingChangeIndex = index;
  return { ok: true, term: s.term, index };
}

/** Puts the membership changes up to `index` into effect, after the state machine has applied them. */
export function applyChangesUpTo(s: MemberState, index: Index): void {
  for (let entry = s.handedChanges[0]; entry && entry.index <= index; entry = s.handedChanges[0]) {
    s.handedChanges.shift();
    applyChange(s, entry);
  }
  leaveJointIfDue(s);
}

function applyChange(s: MemberState, entry: Extract<Entry, { type: 'configuration' }>): void {
  // An invalid change has no effect, and every member reaches the same result.
  const outcome = applyConfChange(s.configuration, entry.change);
  if (!outcome.ok) return;
  adoptConfiguration(s, outcome.configuration, entry.index);
}

export function adoptConfiguration(s: MemberState, configuration: MemberState['configuration'], index: Index): void {
  const knewOfRemoval = s.removed;
  s.configuration = configuration;
  noteConfiguredGenerations(s);
  if (s.removed && !knewOfRemoval) s.outbox.removed = { by: s.id, index };
  const lead = s.lead;
  if (!lead) return;
  // Start at least one entry back, so that an empty member rejects the first probe and reports the end of its log right
  // away.
  trackMembers(lead.progress, configuration, Math.max(1, s.log.lastIndex), s.limits);
  if (lead.transfer && !configuration.voters.includes(lead.transfer.target)) lead.transfer = undefined;
  const decides = configuration.voters.includes(s.id) || configuration.votersOutgoing.includes(s.id);
  if (!decides) {
    stepDownForGood(s, lead);
    return;
  }
  // With fewer voters, the existing acknowledgements may already form a quorum. Check now, because a sole remaining
  // voter receives no further replies that would trigger the check.
  advanceCommit(s);
  confirmReads(s, lead);
  lead.replicationDue = true;
}

/**
 * Steps down a leader that is no longer a voter (section 4.2.2). It first sends the new commit index to the other
 * members, and tells one of them to campaign, so that they need not wait for an election timeout.
 */
function stepDownForGood(s: MemberState, lead: LeaderState): void {
  replicate(s, lead);
  const successor = mostUpToDate(s, lead);
  if (successor !== undefined) s.send({ type: 'timeoutNow', to: successor });
  s.becomeFollower(s.term, undefined);
}

/**
 * On the leader, proposes to leave a joint configuration that has `autoLeave` set, unless a change is already pending.
 */
function leaveJointIfDue(s: MemberState): void {
  const lead = s.lead;
  if (!lead || !isJoint(s.configuration) || !s.configuration.autoLeave) return;
  if (!s.committedInTerm || lead.pendingChangeIndex > s.log.applied) return;
  // Ignore the limit on uncommitted bytes and any pending transfer, because this change is required and is proposed
  // only once.
  lead.pendingChangeIndex = appendToOwnLog(s, [
    { type: 'configuration', change: { changes: [], transition: 'leave-joint' } },
  ]);
}

/**
 * Returns true if the message is from a removed member, and must be ignored. The sender is notified of its removal, at
 * most once per heartbeat interval.
 */
export function answerRemoved(s: MemberState, message: Message): boolean {
  const { from, generation = 0 } = message;
  if (generation >= knownGeneration(s, from) && !isRemoved(s.configuration, from, generation)) return false;
  const toldAt = s.toldAt.get(from);
  const recently = toldAt !== undefined && s.now - toldAt < s.limits.heartbeatTicks;
  // Never reply to a `removed` message, or two removed members would notify each other forever.
  if (recently || message.type === 'removed') return true;
  s.toldAt.set(from, s.now);
  // A later generation also receives the messages for this id, so address the notice to the removed generation.
  const addressed = knownGeneration(s, from) > 0 ? { toGeneration: generation } : undefined;
  s.send({ type: 'removed', to: from, index: s.log.applied, ...addressed });
  return true;
}

/**
 * Whether the message is for another generation of this id. A message for a later generation proves that this member
 * was removed, and is handled like a `removed` message.
 */
export function isForOtherGeneration(s: MemberState, { from, toGeneration = 0 }: Message): boolean {
  // A blank member has no membership to lose, and may still be invited to join in that generation.
  if (toGeneration > s.generation && s.configuration.voters.length > 0) handleRemoved(s, from, s.log.applied);
  return toGeneration !== s.generation;
}

/**
 * Handles the report that another member has applied this member's removal. The local log may end before that entry.
 */
export function handleRemoved(s: MemberState, by: NodeId, index: Index): void {
  // A leader ignores the report. It learns of its removal by applying the entry, and then transfers leadership. If it
  // is partitioned, it loses its quorum and steps down.
  if (s.removed || s.lead) return;
  s.toldRemoved = true;
  s.outbox.removed = { by, index };
  s.becomeFollower(s.term, undefined);
  invariant(!s.electable, 'a removed member does not campaign');
}
