/**
 * The state of one member, and the changes between its roles (figure 4 of the dissertation's chapter 3). State of a leader
 * lives in `LeaderState`, which begins and ends with leadership, so that nothing of an earlier term remains.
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
/** A message before it is put into its envelope. `term` only where it is not the sender's own. */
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
  /** The last entry that may change the membership. The next change must wait until it is applied. */
  pendingChangeIndex: Index;
  transfer: Transfer | undefined;
  uncommittedBytes: number;
  /** Ticks for which entries have waited while nothing was committed. */
  stalledTicks: number;
  /** Whether there may be something to send to a member. */
  replicationDue: boolean;
  /** Ticks since the leader last looked which followers must be told of the commit index. */
  noticeElapsed: number;
  /** Followers must learn of commits up to here at once, because a caller waits until they have applied them. */
  eagerThrough: Index;
  /** The followers that confirmed reads first since the last heartbeat to all; with the leader, they are a quorum. */
  quickest: readonly NodeId[] | undefined;
  heartbeatElapsed: number;
  quorumElapsed: number;
  preferred: { id: NodeId; healthyPeriods: number } | undefined;
  preferredHoldOff: number;
}

/** The member's vote for itself, which counts only when it is durable: it is part of Ready `number`. */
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
  // A longer tail outlives young collections, and the garbage collector then costs more than reading from the store.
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
  /** The applied configuration, by which elections and commitment are decided. */
  configuration: Configuration;
  priorities: ReadonlyMap<NodeId, number>;
  /** Configuration entries that were handed out and are not reported as applied yet. */
  readonly handedChanges: Extract<Entry, { type: 'configuration' }>[] = [];

  votes = new Map<NodeId, boolean>();
  selfVote: SelfVote | undefined;
  lead: LeaderState | undefined;

  /** The term in which the leader told this member to campaign before it could. The member campaigns as soon as it can. */
  campaignOwedIn: Term | undefined;

  electionElapsed = 0;
  electionTimeout = 0;
  /** Number of terms that this member has entered since it last knew a leader. */
  leaderlessTerms = 0;
  /** Whether an election is under way whose outcome this member waits for. */
  awaitsElection = false;
  /** Whether this member gave up leadership because its writes stalled, and no leader was elected since. */
  hasYielded = false;
  /** Duration of a sync on the slowest member. */
  syncTicks = 0;
  /** A pre-vote that arrived during the leader's lease. It is answered if the lease ends without a message from the leader. */
  heldPreVote: PreVote | undefined;
  /** Counts every tick. */
  now = 0;
  /** The end of a log that this member may have acknowledged and does not hold any more. */
  requiredLogEnd: RequiredLogEnd | undefined;
  readonly incarnation: number | undefined;
  /** The newest earlier incarnation of this disk that promised something: no later one is known to have done so. */
  continues: number;
  /** Whether this incarnation was told what it owes for the earlier ones: whatever else is heard of those is part of that. */
  hasAnswered = false;
  /** The term of the last promise in this incarnation; 0 before the first. */
  promisedIn: Term = 0;
  /** See `RaftCore.lateRecoveries`. */
  lateRecoveries = 0;
  /** The last promise of this member that its disk knows of, or that it has been told of and has answered for. */
  standing: Pick<KnownPast, 'term' | 'index'>;
  /** The record of other members' promises. */
  readonly pasts: Map<NodeId, KnownPast>;
  pastsChanged = false;
  /** Tick at which the record of promises may be stored again. */
  pastsDueAt = 0;
  /** For a recovering member without a leader: the others' terms, and the ends of their logs. */
  readonly ends = new Map<NodeId, { readonly term: Term; readonly last: RequiredLogEnd }>();
  /** The term in which it has asked for them a second time; 0 before that. */
  askedAgainIn: Term = 0;
  /** Members that have sent their record of promises during this incarnation. */
  readonly heardPasts = new Set<NodeId>();
  writable: Writable = { log: true, model: true };
  /** Another member reported the removal of this one. The log here may end before that entry. */
  toldRemoved = false;
  /** Tick at which each removed id was last told of its removal. */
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
    // The record holds the first promise of each term; the log holds the acknowledgements after it.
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
   * Whether this member may campaign. It may not before it has applied all committed changes of membership: it would count a
   * quorum by a configuration that others have already left, and two leaders could commit without a common voter.
   */
  get electable(): boolean {
    return (
      isVoter(this.configuration, this.id) &&
      // While the log is replayed, the id may still stand for an earlier generation.
      generationOf(this.configuration, this.id) === this.generation &&
      !this.removed &&
      this.writable.log &&
      this.requiredLogEnd === undefined &&
      !this.log.restoring &&
      !this.log.hasConfigurationBetween(this.log.applied, this.log.commit)
    );
  }

  /**
   * Time for which a member with a slow disk may fall silent although it works: a checkpoint blocks it for three syncs. The
   * bound keeps the detection of a dead member from taking much longer than the election that follows.
   */
  get checkpointTicks(): number {
    return Math.min(3 * this.syncTicks, 10 * this.limits.electionTimeoutTicks);
  }

  get otherVoters(): readonly NodeId[] {
    return votersOf(this.configuration).filter((id) => id !== this.id);
  }

  /** Checks whether the required log end is reached. Call this whenever the log or the commit index has grown. */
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

  /** Whether this member lost an unknown part of its past. */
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

  /** Section 9.6: asks whether an election could be won, without raising the term. */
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
    // There may be nobody to ask for a vote.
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
      // Earlier terms may contain a change. Assuming that costs less than searching, and is always safe.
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

  /** The vote is kept within a term, whatever happens: only a new term clears it. */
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
   * Withdraws acknowledgements to the leader of the previous term. If their entries are not yet handed out to be written,
   * the next leader may replace them in the same turn, and they never reach the disk. An acknowledgement sent after that
   * turn's write would let the old leader commit a lost entry.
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

  /** An earlier leader will hardly answer the requests forwarded to it. */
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
      message: 'leadership was lost before a quorum had confirmed it',
    } as const;
    for (const { from, requestId } of lead.reads.abandon()) {
      if (from === this.id) this.outbox.readResults.push({ requestId, result: refusal });
      else this.send({ type: 'readIndexReply', to: from, requestId, result: refusal });
    }
  }
}

/** Whether the message promises that something is durable here. */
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
    'a leader must send heartbeats more often than its followers lose patience',
  );
}
