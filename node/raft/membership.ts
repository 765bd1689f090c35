/**
 * Changes of membership: how the leader proposes them, how every member applies them (dissertation, chapter 4), and how
 * removed members learn of their removal.
 */
import { applyConfChange, isJoint, isRemoved } from './configuration.js';
import { knownGeneration, noteConfiguredGenerations } from './generations.js';
import { invariant } from './invariant.js';
import { trackMembers } from './progress.js';
import { fullDisks } from './proposals.js';
import { confirmReads } from './reads.js';
import { advanceCommit, appendToOwnLog, replicate } from './replication.js';
import type { LeaderState, MemberState } from './state.js';
import { mostUpToDate } from './transfer.js';
import type { ConfChange, ConfChangeResult, Entry, Index, Message, NodeId } from './types.js';

/**
 * Proposes a change of membership. Only one may be pending, and none before this leader has committed an entry of its own
 * term: otherwise two leaders could each commit a change by majorities that do not overlap (Ongaro's correction of 2015).
 *
 * Each change is applied before the next is proposed. So a follower that receives the next change learns from the same
 * message that the previous one is committed, and stores both facts in one write. No member therefore holds two changes
 * without knowing that the first is committed, and none campaigns with a configuration that is two changes old.
 */
export function proposeConfChange(s: MemberState, change: ConfChange): ConfChangeResult {
  if (s.removed) return { ok: false, code: 'removed', message: 'this member has been removed from the cluster' };
  const lead = s.lead;
  if (!lead)
    return { ok: false, code: 'not-leader', message: 'only the leader changes the membership', leader: s.leader };
  const full = fullDisks(s, lead);
  if (full !== undefined) return full;
  if (lead.transfer) return { ok: false, code: 'transferring', message: 'leadership is being handed over' };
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
    return { ok: false, code: 'change-pending', message: 'the joint configuration has to be left first' };
  }
  const outcome = applyConfChange(s.configuration, change);
  if (!outcome.ok) {
    const which = outcome.id === undefined ? '' : `: ${outcome.id}`;
    return { ok: false, code: 'invalid-change', message: `${outcome.reason}${which}` };
  }
  const index = appendToOwnLog(s, [{ type: 'configuration', change }]);
  lead.pendingChangeIndex = index;
  return { ok: true, term: s.term, index };
}

/** Puts the changes of membership up to `index` into effect, because the state machine has applied them. */
export function applyChangesUpTo(s: MemberState, index: Index): void {
  for (let entry = s.handedChanges[0]; entry && entry.index <= index; entry = s.handedChanges[0]) {
    s.handedChanges.shift();
    applyChange(s, entry);
  }
  leaveJointIfDue(s);
}

function applyChange(s: MemberState, entry: Extract<Entry, { type: 'configuration' }>): void {
  // An impossible change has no effect, on every member alike.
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
  // Start at least one entry back, so that an empty member refuses the first probe and names the end of its log at once.
  trackMembers(lead.progress, configuration, Math.max(1, s.log.lastIndex), s.limits);
  if (lead.transfer && !configuration.voters.includes(lead.transfer.target)) lead.transfer = undefined;
  const decides = configuration.voters.includes(s.id) || configuration.votersOutgoing.includes(s.id);
  if (!decides) {
    stepDownForGood(s, lead);
    return;
  }
  // With fewer voters, the present acknowledgements may be enough. A single remaining voter gets no further answers.
  advanceCommit(s);
  confirmReads(s, lead);
  lead.replicationDue = true;
}

/**
 * Section 4.2.2: a leader that is no voter any more steps down when its removal is committed. It first tells the others of
 * the commit, and one of them to campaign, so that they need not wait for an election timeout.
 */
function stepDownForGood(s: MemberState, lead: LeaderState): void {
  replicate(s, lead);
  const successor = mostUpToDate(s, lead);
  if (successor !== undefined) s.send({ type: 'timeoutNow', to: successor });
  s.becomeFollower(s.term, undefined);
}

/**
 * On the leader, proposes to leave a joint configuration that is to be left automatically, unless such a change is pending
 * already.
 */
function leaveJointIfDue(s: MemberState): void {
  const lead = s.lead;
  if (!lead || !isJoint(s.configuration) || !s.configuration.autoLeave) return;
  if (!s.committedInTerm || lead.pendingChangeIndex > s.log.applied) return;
  // The limit on uncommitted bytes and a pending transfer do not apply, because this change must happen, and happens once.
  lead.pendingChangeIndex = appendToOwnLog(s, [
    { type: 'configuration', change: { changes: [], transition: 'leave-joint' } },
  ]);
}

/**
 * Whether the message came from a removed member. Such messages are ignored, and the sender is told of its removal, though
 * not more often than a leader sends heartbeats.
 */
export function answerRemoved(s: MemberState, message: Message): boolean {
  const { from, generation = 0 } = message;
  if (generation >= knownGeneration(s, from) && !isRemoved(s.configuration, from, generation)) return false;
  const toldAt = s.toldAt.get(from);
  const recently = toldAt !== undefined && s.now - toldAt < s.limits.heartbeatTicks;
  // Without this, two removed members would keep telling each other.
  if (recently || message.type === 'removed') return true;
  s.toldAt.set(from, s.now);
  // A later generation receives the messages for this id too, and must not take this one for itself.
  const addressed = knownGeneration(s, from) > 0 ? { toGeneration: generation } : undefined;
  s.send({ type: 'removed', to: from, index: s.log.applied, ...addressed });
  return true;
}

/** Whether the message is for another generation of this id. A later one proves that this member was removed. */
export function isForOtherGeneration(s: MemberState, { from, toGeneration = 0 }: Message): boolean {
  // A blank member holds nothing that could be removed, and may yet be invited in that generation.
  if (toGeneration > s.generation && s.configuration.voters.length > 0) handleRemoved(s, from, s.log.applied);
  return toGeneration !== s.generation;
}

/** Another member has applied the removal of this one, although the log here may end before that entry. */
export function handleRemoved(s: MemberState, by: NodeId, index: Index): void {
  // A leader learns of its removal by applying the entry, and then hands over. A leader that is cut off loses its quorum.
  if (s.removed || s.lead) return;
  s.toldRemoved = true;
  s.outbox.removed = { by, index };
  s.becomeFollower(s.term, undefined);
  invariant(!s.electable, 'a removed member does not campaign');
}
