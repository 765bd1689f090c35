/**
 * The state of one member, and the transitions between its roles (figure 4 of the dissertation's chapter 3).
 * Leader-only state is in `LeaderState`, which is created and discarded with leadership, so that nothing carries over
 * from an earlier term.
 */
import { generationOf, isRemoved, isVoter, votersOf } from './configuration.js';
import { Forwarded } from './forwarded.js';
import { addressedGeneration, noteConfiguredGenerations } from './generations.js';
import { invariant } from './invariant.js';
import { RaftLog } from './log.js';
import { type ProgressMap, trackMembers } from './progress.js';
import { isLater, isUnknown, promiseOf } from './promises.js';
import { ReadRounds } from './read-index.js';
import type {
  Configuration,
  Entry,
  HardState,
  Index,
  KnownPast,
  Message,
  NodeId,
  PreVote,
  ProposalResult,
  RaftLimits,
  RaftOptions,
  ReadResult,
  Ready,
  RequiredLogEnd,
  Role,
  Term,
  Writable,
} from './types.js';

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
/** A message before `send` adds the envelope. `term` is set only if it differs from the sender's term. */
export type Outgoing = DistributiveOmit<Message, 'from' | 'term'> & { readonly term?: Term };

export interface Transfer {
  readonly target: NodeId;
  ticks: number;
}

export interface LeaderState {
  readonly progress: ProgressMap;
  readonly reads: ReadRounds;
  /** The empty entry that began this leader's term; committing it commits all earlier entries. */
  readonly termStart: Index;
  /** Index of the last entry that may be a membership change. No new change is accepted until it is applied. */
  pendingChangeIndex: Index;
  transfer: Transfer | undefined;
  uncommittedBytes: number;
  /** The number of ticks for which there have been uncommitted entries and the commit index has not advanced. */
  stalledTicks: number;
  /** Whether there may be something to send to a member. */
  replicationDue: boolean;
  /** Ticks since the leader last checked which followers need a commit notice. */
  noticeElapsed: number;
  /** Commits up to this index are announced immediately, because a caller is waiting for followers to apply them. */
  eagerThrough: Index;
  /**
   * The followers that were first to confirm a read round since the last heartbeat broadcast. Together with the leader,
   * they form a quorum.
   */
  quickest: readonly NodeId[] | undefined;
  heartbeatElapsed: number;
  quorumElapsed: number;
  preferred: { id: NodeId; healthyPeriods: number } | undefined;
  preferredHoldOff: number;
}

/** The member's vote for itself. It counts only once the Ready with this `number` is durable. */
interface SelfVote {
  readonly term: Term;
  number: number | undefined;
}

/** Contents of the next Ready. */
export interface Outbox {
  messages: Message[];
  messagesAfterPersist: Message[];
  readResults: ReadResult[];
  proposalResults: ProposalResult[];
  snapshotOffer: Ready['snapshotOffer'];
  removed: Ready['removed'];
  supersededBy: Ready['supersededBy'];
}

export const defaultLimits: RaftLimits = {
  heartbeatTicks: 5,
  electionTimeoutTicks: 15,
  electionBackoffTicksMax: 0,
  proofTicksMax: Number.MAX_SAFE_INTEGER,
  commitNoticeTicks: 0,
  appendBytesMax: 256 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 4 * 1024 * 1024,
  uncommittedBytesMax: 32 * 1024 * 1024,
  proposalBytesMax: 512 * 1024,
  committedBytesMax: 1024 * 1024,
  // A longer tail would survive young-generation collections, and then cost more in GC than reads from the store do.
  tailBytesMax: 128 * 1024,
  pendingReadsMax: 16_384,
  forwardedProposalsMax: 4096,
};

export function emptyOutbox(): Outbox {
  return {
    messages: [],
    messagesAfterPersist: [],
    readResults: [],
    proposalResults: [],
    snapshotOffer: undefined,
    removed: undefined,
    supersededBy: undefined,
  };
}

export class MemberState {
  readonly id: NodeId;
  readonly generation: number;
  readonly limits: RaftLimits;
  readonly random: () => number;
  readonly log: RaftLog;
  readonly forwarded: Forwarded;

  term: Term;
  vote: NodeId;
  role: Role = 'follower';
  leader: NodeId | undefined;
  /** The applied configuration, which determines the quorum for elections and commits. */
  configuration: Configuration;
  priorities: ReadonlyMap<NodeId, number>;
  /** Configuration entries that were handed to the driver and are not yet reported as applied. */
  readonly handedChanges: Extract<Entry, { type: 'configuration' }>[] = [];

  votes = new Map<NodeId, boolean>();
  selfVote: SelfVote | undefined;
  lead: LeaderState | undefined;

  /**
   * The term in which this member received `timeoutNow` while it could not campaign. It campaigns as soon as it can.
   */
  campaignOwedIn: Term | undefined;

  electionElapsed = 0;
  electionTimeout = 0;
  /** Number of terms that this member has entered since it last knew a leader. */
  leaderlessTerms = 0;
  /** Whether this member is waiting for the outcome of an election in progress. */
  awaitsElection = false;
  /** Whether this member gave up leadership because its writes stalled, and has not learned of a new leader since. */
  hasYielded = false;
  /** Duration of a sync on the slowest member. */
  syncTicks = 0;
  /** See `Raft.setGraceTicks`. */
  graceTicks = 0;
  /** A pre-vote that arrived during the leader's lease. It is answered if the lease ends without a message from the leader. */
  heldPreVote: PreVote | undefined;
  /** Ticks since the start. */
  now = 0;
  /** Set if this member has lost entries that it may have acknowledged; see `RequiredLogEnd`. */
  requiredLogEnd: RequiredLogEnd | undefined;
  readonly incarnation: number | undefined;
  /**
   * The newest earlier incarnation on this disk that made a promise. No later incarnation is known to have made one.
   */
  continues: number;
  /**
   * Whether this incarnation has learned its required log end. That end covers all promises of earlier incarnations, so
   * records that arrive later do not start another recovery.
   */
  hasAnswered = false;
  /** The term of the last promise in this incarnation; 0 before the first. */
  promisedIn: Term = 0;
  /** See `Raft.lateRecoveries`. */
  lateRecoveries = 0;
  /**
   * This member's last promise: the latest one on its disk, or a later one that it adopted from another member's record
   * when it started recovering.
   */
  standing: Pick<KnownPast, 'term' | 'index'>;
  /** The records of the other members' promises. */
  readonly pasts: Map<NodeId, KnownPast>;
  pastsChanged = false;
  /** The earliest tick at which changed records of promises are stored again. */
  pastsDueAt = 0;
  /**
   * The terms and log ends that the other members have reported. Used while this member is recovering without a leader.
   */
  readonly ends = new Map<NodeId, { readonly term: Term; readonly last: RequiredLogEnd }>();
  /** Controllers that currently report an empty data directory. */
  blank: readonly NodeId[] = [];
  /** The term in which this member asked for the log ends a second time; 0 before the second round. */
  askedAgainIn: Term = 0;
  /** Members from which this incarnation has received records of promises. */
  readonly heardPasts = new Set<NodeId>();
  writable: Writable = { log: true, model: true };
  /** Whether another member has reported that this member was removed. The local log may end before that entry. */
  toldRemoved = false;
  /** For each removed id, the tick at which this member last sent it a `removed` message. */
  readonly toldAt = new Map<NodeId, number>();
  outbox = emptyOutbox();

  constructor(options: RaftOptions) {
    this.id = options.id;
    this.generation = options.generation ?? 0;
    this.limits = { ...defaultLimits, ...options.limits };
    checkLimits(this.limits);
    this.random = options.random;
    this.configuration = options.configuration;
    this.priorities = options.priorities ?? new Map();
    const hard: HardState = options.hardState ?? { term: 0, vote: '', commit: 0 };
    this.term = hard.term;
    this.vote = hard.vote;
    this.log = new RaftLog(options.log, hard.commit, options.applied, this.limits.tailBytesMax);
    this.requiredLogEnd = options.requiredLogEnd;
    this.incarnation = options.incarnation?.number;
    this.pasts = new Map(options.pasts?.map((past) => [past.id, past]));
    const own = this.pasts.get(this.id);
    this.pasts.delete(this.id);
    noteConfiguredGenerations(this);
    this.continues = own?.life ?? options.incarnation?.continues ?? 0;
    const lost = this.requiredLogEnd === undefined || isUnknown(this.requiredLogEnd) ? 0 : this.requiredLogEnd.index;
    // The stored record has the first promise of each term, and the log accounts for the later acknowledgements.
    this.standing = { term: own?.term ?? this.term, index: Math.max(this.log.lastIndex, lost) };
    if (own !== undefined) this.stand(own);
    this.checkRequiredLogEnd();
    invariant(
      this.log.lastTerm <= this.term,
      () => `the log reaches term ${this.log.lastTerm}, and the stored term is ${this.term}: hard state was lost`,
    );
    this.forwarded = new Forwarded(this.id, this.random, this.limits);
    this.becomeFollower(this.term, undefined);
  }

  get removed(): boolean {
    return this.toldRemoved || isRemoved(this.configuration, this.id, this.generation);
  }

  get hasRoom(): boolean {
    return this.writable.log && this.writable.model;
  }

  /**
   * Whether this member may campaign. In particular, it must have applied all committed membership changes. Otherwise
   * it would count votes by an outdated configuration, and two leaders could commit with quorums that do not overlap.
   */
  get electable(): boolean {
    return (
      isVoter(this.configuration, this.id) &&
      // While the log is being replayed, the configuration may still list an earlier generation of this id.
      generationOf(this.configuration, this.id) === this.generation &&
      !this.removed &&
      this.writable.log &&
      this.requiredLogEnd === undefined &&
      !this.log.restoring &&
      !this.log.hasConfigurationBetween(this.log.applied, this.log.commit)
    );
  }

  get otherVoters(): readonly NodeId[] {
    return votersOf(this.configuration).filter((id) => id !== this.id);
  }

  /** Clears the required log end if it is reached. Call this whenever the log or the commit index has advanced. */
  checkRequiredLogEnd(): void {
    const { requiredLogEnd, log } = this;
    if (requiredLogEnd === undefined) return;
    const isUpToDate =
      log.lastTerm > requiredLogEnd.term ||
      (log.lastTerm === requiredLogEnd.term && log.lastIndex >= requiredLogEnd.index);
    if (isUpToDate || log.commit >= requiredLogEnd.index) this.requiredLogEnd = undefined;
  }

  get committedInTerm(): boolean {
    return this.lead !== undefined && this.log.commit >= this.lead.termStart;
  }

  /** Whether this member has lost data and does not know its required log end yet. */
  get isRecovering(): boolean {
    return isUnknown(this.requiredLogEnd);
  }

  send(outgoing: Outgoing): void {
    const incarnation = this.incarnation === undefined ? undefined : { incarnation: this.incarnation };
    const { generation } = this;
    const toGeneration = outgoing.toGeneration ?? addressedGeneration(this, outgoing);
    const generations = generation + toGeneration === 0 ? undefined : { generation, toGeneration };
    const message: Message = { term: this.term, from: this.id, ...incarnation, ...generations, ...outgoing };
    const promised = promiseOf(message);
    if (promised !== undefined) this.promise(promised);
    if (promises(message)) this.outbox.messagesAfterPersist.push(message);
    else this.outbox.messages.push(message);
  }

  promise(promised: Pick<KnownPast, 'term' | 'index'>): void {
    this.promisedIn = Math.max(this.promisedIn, promised.term);
    this.stand(promised);
  }

  stand(promised: Pick<KnownPast, 'term' | 'index'>): void {
    const { term, index } = promised;
    if (isLater(promised, this.standing)) this.standing = { term, index };
  }

  becomeFollower(term: Term, leader: NodeId | undefined): void {
    this.#enterTerm(term);
    this.role = 'follower';
    this.#follow(leader);
  }

  /**
   * Enters the pre-vote phase, which checks whether an election could be won without raising the term (section 9.6).
   */
  becomePreCandidate(): void {
    invariant(this.role !== 'leader', 'a leader does not campaign');
    this.#enterTerm(this.term);
    this.role = 'preCandidate';
    this.awaitsElection = false;
    this.#follow(undefined);
  }

  becomeCandidate(): void {
    invariant(this.role !== 'leader', 'a leader does not campaign');
    this.#enterTerm(this.term + 1);
    this.role = 'candidate';
    this.#follow(undefined);
    this.vote = this.id;
    // Record the member's vote for itself as a promise here, because a sole voter sends no vote request that would
    // record it.
    this.promise({ term: this.term, index: 0 });
    this.selfVote = { term: this.term, number: undefined };
  }

  becomeLeader(): void {
    invariant(this.role === 'candidate', 'only a candidate becomes leader');
    this.#enterTerm(this.term);
    this.role = 'leader';
    this.#follow(this.id);
    const { log, limits } = this;
    const progress: ProgressMap = new Map();
    trackMembers(progress, this.configuration, log.lastIndex + 1, limits);
    const own = progress.get(this.id);
    invariant(own !== undefined, 'a leader is a member');
    own.becomeReplicate();
    own.match = log.stable;
    this.lead = {
      progress,
      reads: new ReadRounds(limits.pendingReadsMax),
      termStart: log.lastIndex + 1,
      // Assume that entries of earlier terms contain a membership change. That is always safe, and cheaper than
      // searching.
      pendingChangeIndex: log.lastIndex,
      transfer: undefined,
      uncommittedBytes: log.bytesBetween(log.commit, log.lastIndex),
      stalledTicks: 0,
      replicationDue: true,
      noticeElapsed: 0,
      eagerThrough: 0,
      quickest: undefined,
      heartbeatElapsed: 0,
      quorumElapsed: 0,
      preferred: undefined,
      preferredHoldOff: 0,
    };
  }

  /**
   * Resets the election state for `term`, which may be the current term. The vote is cleared only if the term changes.
   */
  #enterTerm(term: Term): void {
    invariant(term >= this.term, () => `the term would fall from ${this.term} to ${term}`);
    if (term !== this.term) {
      this.term = term;
      this.vote = '';
      this.leaderlessTerms += 1;
      this.awaitsElection = true;
      this.#withdrawAcknowledgements();
    }
    this.selfVote = undefined;
    this.campaignOwedIn = undefined;
    this.votes = new Map();
    this.electionElapsed = 0;
    this.heldPreVote = undefined;
    const base = this.limits.electionTimeoutTicks;
    this.electionTimeout = base + Math.min(base - 1, Math.floor(this.random() * base));
    this.#resign();
  }

  /**
   * Drops the unsent acknowledgements to the leader of the previous term. If their entries have not been handed to the
   * driver yet, the new leader may replace them in the same turn, so that they never reach the disk. An acknowledgement
   * sent after that turn's write would let the old leader commit a lost entry.
   */
  #withdrawAcknowledgements(): void {
    const { outbox } = this;
    outbox.messagesAfterPersist = outbox.messagesAfterPersist.filter(
      (message) => message.type !== 'appendReply' || message.rejected,
    );
  }

  #follow(leader: NodeId | undefined): void {
    this.setLeader(leader);
  }

  /**
   * Sets the leader. If it changes, forwarded requests end as `unknown`, because the old leader is unlikely to reply.
   */
  setLeader(leader: NodeId | undefined): void {
    if (leader !== undefined) {
      this.leaderlessTerms = 0;
      this.hasYielded = false;
      this.awaitsElection = false;
    }
    if (this.leader === leader) return;
    this.leader = leader;
    const lost = this.forwarded.abandon();
    this.outbox.proposalResults.push(...lost.proposals);
    this.outbox.readResults.push(...lost.reads);
  }

  #resign(): void {
    const lead = this.lead;
    if (!lead) return;
    this.lead = undefined;
    const refusal = {
      ok: false,
      code: 'not-leader',
      message: 'leadership was lost before a quorum had confirmed the read',
    } as const;
    for (const { from, requestId } of lead.reads.abandon()) {
      if (from === this.id) this.outbox.readResults.push({ requestId, result: refusal });
      else this.send({ type: 'readIndexReply', to: from, requestId, result: refusal });
    }
  }
}

/** Whether the message depends on durable state, and must therefore wait until its Ready is persisted. */
function promises(message: Message): boolean {
  return message.type === 'vote' || message.type === 'voteReply' || message.type === 'appendReply';
}

function checkLimits(limits: RaftLimits): void {
  for (const [name, value] of Object.entries(limits)) {
    const valueMin = name === 'commitNoticeTicks' || name === 'electionBackoffTicksMax' ? 0 : 1;
    invariant(
      Number.isSafeInteger(value) && value >= valueMin,
      `${name} must be a whole number of at least ${valueMin}`,
    );
  }
  invariant(
    limits.heartbeatTicks < limits.electionTimeoutTicks,
    'the heartbeat interval must be shorter than the election timeout',
  );
}
