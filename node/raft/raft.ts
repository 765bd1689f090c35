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
  RaftCore,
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

export class Raft implements RaftCore {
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

  quietTicks(): number {
    const s = this.#state;
    const { lead, limits } = s;
    // Once an expected message is overdue, ask for one tick at a time. On a machine that is short of CPU, these ticks
    // are late too, so the timeouts stretch along with the delays of the other members.
    if (!lead) return s.electionElapsed < limits.heartbeatTicks ? limits.electionTimeoutTicks - s.electionElapsed : 1;
    const isQuorumLate = lead.quorumElapsed > limits.heartbeatTicks && !quorumActive(s, lead);
    return isQuorumLate ? 1 : Math.max(1, leaderQuietTicks(s, lead));
  }

  propose(data: readonly Uint8Array[], proposalId: string): ProposeResult {
    return propose(this.#state, data, proposalId);
  }

  proposeConfChange(change: ConfChange): ConfChangeResult {
    return proposeConfChange(this.#state, change);
  }

  readIndex(requestId: string): ReadIndexResult {
    return readIndex(this.#state, requestId);
  }

  transferLeadership(target?: NodeId): TransferResult {
    return transferLeadership(this.#state, target);
  }

  campaign(): void {
    campaign(this.#state);
  }

  yieldTo(id: NodeId): void {
    const s = this.#state;
    if (!s.lead || id === s.id || !s.configuration.voters.includes(id)) return;
    s.hasYielded = true;
    s.send({ type: 'timeoutNow', to: id });
  }

  reportUnreachable(id: NodeId): void {
    const { lead } = this.#state;
    const progress = lead?.progress.get(id);
    if (!lead || progress?.state !== 'replicate') return;
    // Appends in flight are probably lost, so send one probe and wait for the reply.
    progress.becomeProbe();
    lead.replicationDue = true;
  }

  reportSnapshot(id: NodeId, outcome: 'finished' | 'failed'): void {
    const { lead } = this.#state;
    const progress = lead?.progress.get(id);
    if (!lead || progress?.state !== 'snapshot') return;
    if (outcome === 'finished') progress.becomeProbe(progress.pendingSnapshot + 1);
    else progress.becomeProbe();
    // Wait for a reply first. Otherwise a snapshot that always fails would be offered again without a pause.
    progress.probeSent = true;
  }

  installSnapshot(meta: SnapshotMeta): boolean {
    return installSnapshot(this.#state, meta);
  }

  setPriorities(priorities: ReadonlyMap<NodeId, number>): void {
    this.#state.priorities = priorities;
  }

  setSyncTicks(ticks: number): void {
    this.#state.syncTicks = ticks;
  }

  get requiredLogEnd(): RequiredLogEnd | undefined {
    return this.#state.requiredLogEnd;
  }

  get isRecovering(): boolean {
    return this.#state.isRecovering;
  }

  reportBlank(ids: readonly NodeId[]): void {
    this.#state.blank = ids;
  }

  waitsFor(): readonly NodeId[] {
    return awaitedEnds(this.#state);
  }

  get hasPromised(): boolean {
    return this.#state.promisedIn > 0;
  }

  get lateRecoveries(): number {
    return this.#state.lateRecoveries;
  }

  setWritable(writable: Writable): void {
    this.#state.writable = writable;
  }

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
      messages: outbox.messages,
      messagesAfterPersist: outbox.messagesAfterPersist,
      committedEntries,
      readResults: outbox.readResults,
      proposalResults: outbox.proposalResults,
      snapshotOffer: outbox.snapshotOffer,
      leadership: leadershipChanged ? leadership : undefined,
      removed: outbox.removed,
      supersededBy: outbox.supersededBy,
    };
  }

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

  applied(index: Index): void {
    this.#state.log.appliedTo(index);
    applyChangesUpTo(this.#state, index);
    campaignIfOwed(this.#state);
  }

  advance(ready: Ready): void {
    this.persisted(ready);
    const last = ready.committedEntries.at(-1);
    if (last) this.applied(last.index);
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
        if (message.type === 'append') {
          handleAppend(s, message);
          return;
        }
        if (message.type === 'heartbeat') {
          handleHeartbeat(s, message);
          return;
        }
        handleSnapshotOffer(s, message);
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
