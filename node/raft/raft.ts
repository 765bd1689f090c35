/**
 * The Raft core of one member: it consumes messages and ticks, and produces Readies. The rules of the algorithm are in
 * the modules that it calls.
 */

import { askPasts, awaitedEnds, hearPasts, noteSpeaker, takePasts } from './data-loss.js';
import {
  campaign,
  campaignIfOwed,
  handlePreVote,
  handlePreVoteReply,
  handleTimeoutNow,
  handleVote,
  handleVoteReply,
  ownVotePersisted,
  tickElection,
} from './elections.js';
import { followLeader, handleAppend, handleHeartbeat, handleSnapshotOffer, installSnapshot } from './following.js';
import { countsForQuorum, noteGeneration } from './generations.js';
import {
  answerRemoved,
  applyChangesUpTo,
  handleRemoved,
  isForOtherGeneration,
  proposeConfChange,
} from './membership.js';
import { isWellFormed } from './messages.js';
import { handlePropose, handleProposeReply, propose } from './proposals.js';
import { confirmReads, flushReads, handleReadIndex, handleReadIndexReply, readIndex, readsDue } from './reads.js';
import {
  handleAppendReply,
  handleHeartbeatReply,
  leaderQuietTicks,
  ownLogPersisted,
  replicate,
  tickReplication,
} from './replication.js';
import { emptyOutbox, MemberState } from './state.js';
import { statusOf } from './status.js';
import { agreeOnTerm, type TermMessage } from './terms.js';
import { considerPreferred, quorumActive, tickTransfer, transferLeadership } from './transfer.js';
import type {
  ConfChange,
  ConfChangeResult,
  HardState,
  Index,
  Leadership,
  Message,
  NodeId,
  ProposeResult,
  RaftOptions,
  RaftStatus,
  ReadIndexResult,
  Ready,
  RequiredLogEnd,
  Role,
  SnapshotMeta,
  Term,
  TransferResult,
  Writable,
} from './types.js';

/**
 * No method blocks, reads a clock or does I/O. The only error that is thrown is `InvariantViolation`, after which the
 * driver must stop this member.
 */
export class Raft {
  readonly #state: MemberState;
  #readyNumber = 0;
  #handedHard: HardState;
  #handedLeadership: Leadership;
  #handedLogEnd: RequiredLogEnd | undefined;
  #handedPromise: Term = 0;

  constructor(options: RaftOptions) {
    const s = new MemberState(options);
    this.#state = s;
    this.#handedHard = { term: s.term, vote: s.vote, commit: s.log.commit };
    this.#handedLeadership = { role: s.role, term: s.term, leader: s.leader };
    this.#handedLogEnd = options.requiredLogEnd;
    if (s.removed) s.outbox.removed = { by: s.id, index: s.log.applied };
    else askPasts(s);
  }

  /** The following status fields are cheap to read, for use on hot paths. */
  get id(): NodeId {
    return this.#state.id;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  get leader(): NodeId | undefined {
    return this.#state.leader;
  }

  get commit(): Index {
    return this.#state.log.commit;
  }

  /** Handles a message from another member. An invalid message is ignored, and never causes an exception. */
  step(message: Message): void {
    const s = this.#state;
    if (message.to !== s.id || message.from === s.id || !isWellFormed(message)) return;
    if (isForOtherGeneration(s, message)) return;
    noteGeneration(s, message.from, message.generation ?? 0);
    if (answerRemoved(s, message) || !noteSpeaker(s, message)) return;
    hearPasts(s, message);
    switch (message.type) {
      // These messages skip the term check: their sender may lag, so its term must not change ours.
      case 'propose':
        handlePropose(s, message);
        return;
      case 'proposeReply':
        handleProposeReply(s, message);
        return;
      case 'readIndex':
        handleReadIndex(s, message);
        return;
      case 'readIndexReply':
        handleReadIndexReply(s, message);
        return;
      case 'transferLeadership':
        if (s.lead) transferLeadership(s, message.target);
        return;
      case 'removed':
        handleRemoved(s, message.from, message.index);
        return;
      default:
        if (agreeOnTerm(s, message)) this.#stepInTerm(message);
    }
  }

  /** Advances the clock of the core by one tick. */
  tick(): void {
    const s = this.#state;
    s.now++;
    const lost = s.forwarded.tick();
    s.outbox.proposalResults.push(...lost.proposals);
    s.outbox.readResults.push(...lost.reads);
    const { lead } = s;
    if (!lead) {
      tickElection(s);
      return;
    }
    tickTransfer(s, lead);
    lead.quorumElapsed++;
    if (lead.quorumElapsed >= s.limits.electionTimeoutTicks) {
      lead.quorumElapsed = 0;
      // Section 6.2: a leader without a quorum steps down, so that clients look for the leader of the majority.
      if (!quorumActive(s, lead)) {
        s.becomeFollower(s.term, undefined);
        return;
      }
      considerPreferred(s, lead);
      for (const progress of lead.progress.values()) progress.recentlyActive = false;
    }
    tickReplication(s, lead);
  }

  /**
   * Returns the number of ticks (at least 1) until a heartbeat, commit notice or election may be due, if no input
   * arrives. A driver that sleeps for that long may detect other timeouts up to that much later.
   */
  quietTicks(): number {
    const s = this.#state;
    const { lead, limits } = s;
    // Once an expected message is overdue, ask for one tick at a time. On a machine that is short of CPU, these ticks
    // are late too, so the timeouts stretch along with the delays of the other members.
    if (!lead) return s.electionElapsed < limits.heartbeatTicks ? limits.electionTimeoutTicks - s.electionElapsed : 1;
    const isQuorumLate = lead.quorumElapsed > limits.heartbeatTicks && !quorumActive(s, lead);
    return isQuorumLate ? 1 : Math.max(1, leaderQuietTicks(s, lead));
  }

  /**
   * Proposes one entry for each element of `data`; either all are accepted or none. A leader appends them. A follower
   * forwards them, and reports the result under `proposalId`.
   */
  propose(data: readonly Uint8Array[], proposalId: string): ProposeResult {
    return propose(this.#state, data, proposalId);
  }

  /** Proposes a membership change. Leader only. */
  proposeConfChange(change: ConfChange): ConfChangeResult {
    return proposeConfChange(this.#state, change);
  }

  readIndex(requestId: string): ReadIndexResult {
    return readIndex(this.#state, requestId);
  }

  /** Transfers leadership to the voter `target`, or by default to the most up-to-date voter. */
  transferLeadership(target?: NodeId): TransferResult {
    return transferLeadership(this.#state, target);
  }

  /**
   * Starts an election immediately, for tests and as an operator's last resort. Does nothing if this member may not
   * campaign.
   */
  campaign(): void {
    campaign(this.#state);
  }

  /**
   * Leader only: tells the voter `id` to campaign immediately, even if it is not known to have the whole log. If that
   * voter loses, this member delays its own campaign so that the others go first.
   */
  yieldTo(id: NodeId): void {
    const s = this.#state;
    if (!s.lead || id === s.id || !s.configuration.voters.includes(id)) return;
    s.hasYielded = true;
    s.send({ type: 'timeoutNow', to: id });
  }

  /**
   * Reports that the transport could not reach the member `id`. The leader stops pipelining appends to it, and probes.
   */
  reportUnreachable(id: NodeId): void {
    const { lead } = this.#state;
    const progress = lead?.progress.get(id);
    if (!lead || progress?.state !== 'replicate') return;
    // Appends in flight are probably lost, so send one probe and wait for the reply.
    progress.becomeProbe();
    lead.replicationDue = true;
  }

  /** Reports to the leader whether the member `id` has fetched its snapshot. */
  reportSnapshot(id: NodeId, outcome: 'finished' | 'failed'): void {
    const { lead } = this.#state;
    const progress = lead?.progress.get(id);
    if (!lead || progress?.state !== 'snapshot') return;
    if (outcome === 'finished') progress.becomeProbe(progress.pendingSnapshot + 1);
    else progress.becomeProbe();
    // Wait for a reply first. Otherwise a snapshot that always fails would be offered again without a pause.
    progress.probeSent = true;
  }

  /**
   * Offers a staged and verified snapshot to the core. Returns false if the core does not install it, for example
   * because the log already covers it. The snapshot may then be discarded.
   */
  installSnapshot(meta: SnapshotMeta): boolean {
    return installSnapshot(this.#state, meta);
  }

  setPriorities(priorities: ReadonlyMap<NodeId, number>): void {
    this.#state.priorities = priorities;
  }

  /**
   * Reports how long a sync takes on the slowest member; 0 if all disks are fast. Elections and leadership transfers
   * wait for syncs, so their timeouts are extended accordingly. The failure of a leader with a fast disk is still
   * detected after the normal timeout.
   */
  setSyncTicks(ticks: number): void {
    this.#state.syncTicks = ticks;
  }

  /**
   * Sets the silence that this member excuses, as its driver decides. Within it, a leader does not step down, and a
   * follower does not campaign against its leader, but still votes for a member that does. Safety does not depend on it.
   */
  setGraceTicks(ticks: number): void {
    this.#state.graceTicks = ticks;
  }

  /** The required log end of this member; see `RequiredLogEnd`. */
  get requiredLogEnd(): RequiredLogEnd | undefined {
    return this.#state.requiredLogEnd;
  }

  /**
   * Whether this member has lost data and does not know its required log end yet. It then neither votes nor
   * acknowledges.
   */
  get isRecovering(): boolean {
    return this.#state.isRecovering;
  }

  /** Reports the controllers that are running on an empty directory, and therefore cannot answer Raft messages. */
  reportBlank(ids: readonly NodeId[]): void {
    this.#state.blank = ids;
  }

  /**
   * If this member is recovering and has no leader, returns the members that have not yet reported the end of their
   * log.
   */
  waitsFor(): readonly NodeId[] {
    return awaitedEnds(this.#state);
  }

  /** Whether this member has voted or acknowledged entries in this incarnation. */
  get hasPromised(): boolean {
    return this.#state.promisedIn > 0;
  }

  /**
   * The number of times that this voter detected data loss only after it had voted or acknowledged entries in this
   * incarnation. Those promises may have elected a leader that lacks committed entries, which the core cannot repair.
   */
  get lateRecoveries(): number {
    return this.#state.lateRecoveries;
  }

  /** Reports whether the disk has room; see {@link Writable}. */
  setWritable(writable: Writable): void {
    this.#state.writable = writable;
  }

  /** Whether `ready` would return work. */
  hasReady(): boolean {
    const s = this.#state;
    const { outbox, log } = s;
    return (
      outbox.messages.length > 0 ||
      outbox.messagesAfterPersist.length > 0 ||
      outbox.readResults.length > 0 ||
      outbox.proposalResults.length > 0 ||
      outbox.snapshotOffer !== undefined ||
      outbox.removed !== undefined ||
      outbox.supersededBy !== undefined ||
      s.requiredLogEnd !== this.#handedLogEnd ||
      log.hasUnwritten ||
      log.hasCommitted ||
      this.#hardChanged() ||
      this.#leadershipChanged() ||
      s.lead?.replicationDue === true ||
      readsDue(s) ||
      (s.lead === undefined && s.leader !== undefined && s.forwarded.hasWaitingReads)
    );
  }

  /**
   * Returns the next work for the driver, or undefined if there is none. Readies may overlap: the driver may call this
   * again before the previous Ready is persisted.
   */
  ready(): Ready | undefined {
    if (!this.hasReady()) return undefined;
    const s = this.#state;
    flushReads(s);
    if (s.lead?.replicationDue) replicate(s, s.lead);
    const number = ++this.#readyNumber;
    const { entries, snapshot } = s.log.takeUnwritten(number);
    const before = this.#handedHard;
    const hard: HardState = { term: s.term, vote: s.vote, commit: s.log.commit };
    const promised = hard.term !== before.term || hard.vote !== before.vote;
    // Always store entries together with the current commit index; `proposeConfChange` explains why.
    const storesHard = this.#hardChanged() || entries.length > 0 || snapshot !== undefined;
    if (s.selfVote && s.selfVote.number === undefined) s.selfVote.number = number;
    const committedEntries = s.log.takeCommitted(s.limits.committedBytesMax);
    for (const entry of committedEntries) {
      if (entry.type === 'configuration') s.handedChanges.push(entry);
    }
    const leadershipChanged = this.#leadershipChanged();
    const leadership: Leadership = { role: s.role, term: s.term, leader: s.leader };
    const isFirstPromise = s.promisedIn !== this.#handedPromise;
    this.#handedPromise = s.promisedIn;
    const requiredLogEnd =
      s.requiredLogEnd === this.#handedLogEnd && !isFirstPromise ? undefined : (s.requiredLogEnd ?? null);
    this.#handedLogEnd = s.requiredLogEnd;
    const { outbox } = s;
    s.outbox = emptyOutbox();
    this.#handedHard = hard;
    this.#handedLeadership = leadership;
    return {
      number,
      hardState: storesHard ? hard : undefined,
      entries,
      snapshot,
      requiredLogEnd,
      pasts: takePasts(s, promised || requiredLogEnd !== undefined),
      mustSync: promised || entries.length > 0 || snapshot !== undefined || requiredLogEnd !== undefined,
      committedEntries,
      leadership: leadershipChanged ? leadership : undefined,
      ...outbox,
    };
  }

  /** Reports that the contents of this Ready (and of all before it) are durable. */
  persisted(ready: Ready): void {
    const s = this.#state;
    s.log.persisted(ready.number);
    const vote = s.selfVote;
    if (vote?.number !== undefined && vote.number <= ready.number && vote.term === s.term) {
      s.selfVote = undefined;
      if (s.role === 'candidate') ownVotePersisted(s);
    }
    ownLogPersisted(s);
  }

  /** Reports that the state machine has applied entries up to this index. */
  applied(index: Index): void {
    this.#state.log.appliedTo(index);
    applyChangesUpTo(this.#state, index);
    campaignIfOwed(this.#state);
  }

  status(): RaftStatus {
    return statusOf(this.#state);
  }

  #hardChanged(): boolean {
    const s = this.#state;
    const { term, vote, commit } = this.#handedHard;
    return term !== s.term || vote !== s.vote || commit !== s.log.commit;
  }

  #leadershipChanged(): boolean {
    const s = this.#state;
    const { role, term, leader } = this.#handedLeadership;
    return role !== s.role || term !== s.term || leader !== s.leader;
  }

  #stepInTerm(message: TermMessage): void {
    const s = this.#state;
    switch (message.type) {
      case 'preVote':
        handlePreVote(s, message);
        return;
      case 'preVoteReply':
        handlePreVoteReply(s, message);
        return;
      case 'vote':
        handleVote(s, message);
        return;
      case 'voteReply':
        handleVoteReply(s, message);
        return;
      case 'append':
      case 'heartbeat':
      case 'snapshot':
        // A term has only one leader, so the message is invalid if this member is the leader.
        if (s.lead) return;
        followLeader(s, message.from);
        if (message.type === 'append') handleAppend(s, message);
        else if (message.type === 'heartbeat') handleHeartbeat(s, message);
        else handleSnapshotOffer(s, message);
        return;
      case 'appendReply':
        if (s.lead && countsForQuorum(s, message)) handleAppendReply(s, s.lead, message);
        return;
      case 'heartbeatReply':
        if (!s.lead || !countsForQuorum(s, message)) return;
        handleHeartbeatReply(s, s.lead, message);
        confirmReads(s, s.lead);
        return;
      case 'timeoutNow':
        handleTimeoutNow(s);
        return;
    }
  }
}
