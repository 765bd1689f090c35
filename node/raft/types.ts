/**
 * The types of everything that goes into the Raft core or comes out of it: plain, read-only values, so that a codec can put
 * them on a wire or a disk without knowing the algorithm.
 */

/** Id of a member: 1 to 64 characters of `[A-Za-z0-9_-]`. After a removal it may return in a new generation. */
export type NodeId = string;
/** A term: a safe integer, 0 before the first election. */
export type Term = number;
/** A position in the log: a safe integer; the first entry has index 1, and 0 stands before it. */
export type Index = number;

// ---------------------------------------------------------------------------------------------------------------- the log

/**
 * One entry of the log. A new leader appends an `empty` entry first, because committing it also commits the entries of
 * earlier terms.
 */
export type Entry =
  | { readonly type: 'normal'; readonly term: Term; readonly index: Index; readonly data: Uint8Array }
  | { readonly type: 'configuration'; readonly term: Term; readonly index: Index; readonly change: ConfChange }
  | { readonly type: 'empty'; readonly term: Term; readonly index: Index };

/**
 * State that must survive a crash beside the log. `commit` may be lost (the member learns it again); `term` and `vote` may
 * not.
 */
export interface HardState {
  readonly term: Term;
  /** The candidate that got this member's vote in `term`; empty before it has voted. */
  readonly vote: NodeId;
  readonly commit: Index;
}

/**
 * Access to the log on disk. All calls are synchronous and cover the entries acknowledged with `persisted`. The core keeps
 * newer entries and a bounded tail in memory, so reads here are rare.
 */
export interface LogStore {
  /** The first index in the log: 1 in a new log, one past the compaction point otherwise. */
  firstIndex(): Index;
  /** The last index in the log; `firstIndex() - 1` for an empty log. */
  lastIndex(): Index;
  /**
   * The term of an entry, also of `firstIndex() - 1` (0 for index 0); undefined for an entry that is compacted away or
   * missing.
   */
  term(index: Index): Term | undefined;
  /**
   * Entries from `low` up to but not including `high`, at least one, then as many as fit into `bytesMax` of data.
   * Undefined when `low` has been compacted away.
   */
  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | undefined;
}

/** Position of a snapshot of the state machine, with the configuration at that position. */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
}

// ------------------------------------------------------------------------------------------------------------- membership

/**
 * The voters and learners (dissertation, section 4.3). With `votersOutgoing` not empty the configuration is joint: elections
 * and commitment need a majority of both sets. All lists are sorted and without repetition.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters of the outgoing set that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
  /** The leader leaves the joint configuration by itself as soon as entering it has been applied. */
  readonly autoLeave: boolean;
  /** Ids of former members; only a change with `readmit` adds one of them again. */
  readonly removed: readonly NodeId[];
  /** How often each id was readmitted, sorted by id; other ids have generation 0. See `generations.ts`. */
  readonly generations?: readonly { readonly id: NodeId; readonly generation: number }[] | undefined;
}

export type MembershipChangeType = 'addVoter' | 'addLearner' | 'remove' | 'update';

/** `addLearner` of a voter demotes it; `addVoter` of a learner promotes it; `update` changes nothing here (see `context`). */
export interface MembershipChange {
  readonly type: MembershipChangeType;
  readonly id: NodeId;
  /** With `addLearner`: the id belonged to a removed member, and returns in its next generation. */
  readonly readmit?: true;
}

/**
 * One change of membership, as one log entry.
 * - `auto`: simple where at most one voter changes, joint with automatic leaving otherwise.
 * - `joint-implicit`: joint, left automatically. `joint-explicit`: joint, left by a change with `leave-joint`.
 * - `leave-joint`: `changes` is empty.
 */
export interface ConfChange {
  readonly changes: readonly MembershipChange[];
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit' | 'leave-joint';
  /** Data that the state machine keeps with the members (addresses, names); the core only carries it. */
  readonly context?: Uint8Array;
}

// --------------------------------------------------------------------------------------------------------------- messages

/** The last known promises of a member: its newest incarnation that has sent a message, and the term and log index it promised last. */
export interface KnownPast {
  readonly id: NodeId;
  /** The generation of the id that this record is about; absent for 0. */
  readonly generation?: number | undefined;
  /** The number of an incarnation, which rises with each start of the member. `life` is its stored name. */
  readonly life: number;
  /** The newest incarnation before `life` that has promised something; 0 if none is known. */
  readonly before: number;
  /** Set while `life` itself has promised nothing, as far as is known. */
  readonly isSilent?: true | undefined;
  readonly term: Term;
  /** The last index that the member acknowledged in that term; 0 if it only voted. */
  readonly index: Index;
}

/** The sender's record of the other members; absent in messages of older versions. See `data-loss.ts`. */
interface Memory {
  readonly pasts?: readonly KnownPast[] | undefined;
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Incarnation of the sender; absent if incarnations are not counted. */
  readonly incarnation?: number;
  /** Generations of the sender and of the receiver; absent means 0. */
  readonly generation?: number;
  readonly toGeneration?: number;
  /** The sender's term. `preVote` and a granted `preVoteReply` carry the term that the candidate would begin instead. */
  readonly term: Term;
}

/** One confirmation round of reads. Each context is unique for ever: a term has one leader, and the leader counts its rounds. */
export interface ReadContext {
  readonly leader: NodeId;
  readonly term: Term;
  readonly round: number;
}

/**
 * The commit index travels with elections. A member that a change of membership took out of the quorum may refuse its vote
 * for ever (its log is longer) and not campaign either, but it can still report that the change is committed.
 */
interface CommitHint {
  readonly commit: Index;
  readonly commitTerm: Term;
}

interface VoteRequest extends Envelope, CommitHint, Memory {
  readonly lastIndex: Index;
  readonly lastTerm: Term;
}

export type PreVote = VoteRequest & { readonly type: 'preVote' };
export type PreVoteReply = Envelope &
  CommitHint &
  Memory & { readonly type: 'preVoteReply'; readonly granted: boolean };
export type Vote = VoteRequest & {
  readonly type: 'vote';
  /** The leader asked for this election (transfer), so the lease of a living leader does not hold it off. */
  readonly transfer: boolean;
};
export type VoteReply = Envelope & CommitHint & { readonly type: 'voteReply'; readonly granted: boolean };

export type Append = Envelope & {
  readonly type: 'append';
  readonly prevIndex: Index;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: Index;
};
/**
 * The answer to an append, or to a heartbeat by a member that has lost entries (`RequiredLogEnd`). Accepted: `index` is the last
 * index known to agree with the leader's log. Rejected: `index` is the `prevIndex` that did not fit, and the hint is the
 * latest place at which the two logs might still agree. Rejected with `index` 0 and a hint: the follower lost entries, so
 * its earlier acknowledgements no longer count.
 */
export type AppendReply = Envelope & {
  readonly type: 'appendReply';
  readonly rejected: boolean;
  readonly index: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
};

export type Heartbeat = Envelope &
  Memory & {
    readonly type: 'heartbeat';
    /** The commit index, never beyond the last entry that this follower is known to hold. */
    readonly commit: Index;
    readonly readContext?: ReadContext | undefined;
    /**
     * For a recovering member in its present incarnation: the entry was committed without its help, and this entry becomes
     * its required log end.
     */
    readonly owed?: { readonly life: number; readonly index: Index } | undefined;
  };
export type HeartbeatReply = Envelope & {
  readonly type: 'heartbeatReply';
  readonly readContext?: ReadContext | undefined;
  /** The follower stores no new command, see {@link Writable}; members of earlier versions leave it out. */
  readonly full?: true | undefined;
  /** The follower lost part of its past, and acknowledges nothing until the leader has named its required log end. */
  readonly isDoubtful?: true | undefined;
};

/**
 * Leader to follower: the next entries you need are compacted away, so fetch a snapshot that stands at `index` or later. Its
 * data travels outside the core; when the snapshot is staged, the follower calls `installSnapshot`.
 */
export type SnapshotOffer = Envelope & {
  readonly type: 'snapshot';
  readonly index: Index;
  readonly snapshotTerm: Term;
};

/** Leader to follower: campaign now. */
export type TimeoutNow = Envelope & { readonly type: 'timeoutNow' };

/** Follower to leader: append these, and answer. */
export type Propose = Envelope & {
  readonly type: 'propose';
  /** Id made by the sender's core, unique for ever; it is not the id that the caller chose. */
  readonly proposalId: string;
  readonly data: readonly Uint8Array[];
};
export type ProposeReply = Envelope & {
  readonly type: 'proposeReply';
  readonly proposalId: string;
  readonly result: Appended | Refusal<ProposeRefusalCode>;
};

/** Follower to leader: up to which index must I have applied, for a read that begins now to be linearizable? */
export type ReadIndexRequest = Envelope & { readonly type: 'readIndex'; readonly requestId: string };
export type ReadIndexReply = Envelope & {
  readonly type: 'readIndexReply';
  readonly requestId: string;
  readonly result: { readonly ok: true; readonly index: Index } | Refusal<ReadRefusalCode>;
};

/** Follower to leader: hand leadership to `target`. */
export type TransferLeadership = Envelope & { readonly type: 'transferLeadership'; readonly target: NodeId };

/** Any member to a removed member that does not know of its removal. `index`: the sender has applied at least this far. */
export type Removed = Envelope & { readonly type: 'removed'; readonly index: Index };

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | SnapshotOffer
  | TimeoutNow
  | Propose
  | ProposeReply
  | ReadIndexRequest
  | ReadIndexReply
  | TransferLeadership
  | Removed;

// ---------------------------------------------------------------------------------------------------------------- answers

export type Refusal<Code extends string> = {
  readonly ok: false;
  readonly code: Code;
  /** The cause, in one sentence. */
  readonly message: string;
  /** The leader, if known and useful to the caller. */
  readonly leader?: NodeId;
};

export type ProposeRefusalCode =
  /** No leader is known, or only the leader can do this and this member is a follower. */
  | 'not-leader'
  /** The bound on uncommitted bytes, or on forwarded proposals without an answer, is reached: try again later. */
  | 'overloaded'
  /** Leadership is being handed over: try again shortly. */
  | 'transferring'
  /** One entry is larger than `proposalBytesMax`. */
  | 'too-large'
  /** The disk of the leader, or of so many voters that nothing can be committed, is full: see {@link Writable}. */
  | 'storage-full'
  /** This member has been removed. */
  | 'removed';

/** Appended to the leader's log. The proposal is committed once an entry with this index *and* this term has been applied. */
export type Appended = {
  readonly ok: true;
  readonly term: Term;
  /** The index of the first entry; the others follow it without a gap. */
  readonly index: Index;
};
/** Appended to the log of this member, which is the leader. */
export type ProposalAccepted = Appended & { readonly forwarded: false };
/** Sent to the leader; the answer comes in `Ready.proposalResults`, exactly once. */
export type ProposalForwarded = { readonly ok: true; readonly forwarded: true; readonly leader: NodeId };
export type ProposeResult = ProposalAccepted | ProposalForwarded | Refusal<ProposeRefusalCode>;

export type ConfChangeRefusalCode =
  | ProposeRefusalCode
  /** An earlier change is not applied yet, or the configuration is joint. */
  | 'change-pending'
  /** This leader has not committed an entry of its own term yet (the rule of 2015). */
  | 'no-commit-in-term'
  /** The change is not possible; `message` says why. */
  | 'invalid-change';
export type ConfChangeResult = Appended | Refusal<ConfChangeRefusalCode>;

export type ReadRefusalCode = 'not-leader' | 'overloaded' | 'removed';
/** Accepted: the answer comes in `Ready.readResults`, exactly once. */
export type ReadIndexResult = { readonly ok: true } | Refusal<ReadRefusalCode>;

export type TransferRefusalCode =
  | 'not-leader'
  | 'removed'
  /** The target is no voter, or is leaving. */
  | 'invalid-target'
  /** Another transfer is under way. */
  | 'transferring';
export type TransferResult = { readonly ok: true; readonly forwarded: boolean } | Refusal<TransferRefusalCode>;

/** Outcome of a forwarded proposal. `unknown`: the leader went away; retry with the same request id inside the data. */
export interface ProposalResult {
  readonly proposalId: string;
  readonly result: Appended | Refusal<ProposeRefusalCode | 'unknown'>;
}

/** A read may be answered from the state machine once `index` has been applied. */
export interface ReadResult {
  readonly requestId: string;
  readonly result: { readonly ok: true; readonly index: Index } | Refusal<ReadRefusalCode | 'unknown'>;
}

// ------------------------------------------------------------------------------------------------------------------ ready

/** Work for the driver. The contract in `index.ts` gives the order. */
export interface Ready {
  /** Counts up from 1. */
  readonly number: number;
  /** To be stored, when it changed. */
  readonly hardState?: HardState;
  /** To be stored. In the same transaction, the store deletes its entries at or after the first of these. */
  readonly entries: readonly Entry[];
  /** To be installed whole in place of log and state machine, before `entries`. */
  readonly snapshot?: SnapshotMeta;
  /** To be stored when it changed: the required log end of this member, or null once it is reached. */
  readonly requiredLogEnd?: RequiredLogEnd | null;
  /** To be stored with the next write: the record of the members' promises, its own among them. */
  readonly pasts?: readonly KnownPast[];
  /** The disk must be synced before `persisted`. False when nothing changed but the commit index. */
  readonly mustSync: boolean;
  /** May be sent at once, before anything is stored. */
  readonly messages: readonly Message[];
  /** To be sent only when this Ready is durable, because these messages promise that. */
  readonly messagesAfterPersist: readonly Message[];
  /** Durable here and committed everywhere: to be applied, in order. */
  readonly committedEntries: readonly Entry[];
  readonly readResults: readonly ReadResult[];
  readonly proposalResults: readonly ProposalResult[];
  /** This member needs a snapshot: fetch one from the leader. Repeated until the snapshot has been installed. */
  readonly snapshotOffer?: {
    readonly leader: NodeId;
    readonly generation?: number;
    readonly index: Index;
    readonly term: Term;
  };
  /** When role, leader or term changed since the last Ready. */
  readonly leadership?: Leadership;
  /** This member has been removed from the cluster; reported once. */
  readonly removed?: { readonly by: NodeId; readonly index: Index };
  /** A later incarnation of this member has sent messages: stop this process. The next incarnation must begin after that one. */
  readonly supersededBy?: number;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface Leadership {
  readonly role: Role;
  readonly term: Term;
  /** Undefined while there is none. */
  readonly leader: NodeId | undefined;
}

// ----------------------------------------------------------------------------------------------------------------- status

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** The leader's view of one member. */
export interface ProgressView {
  readonly id: NodeId;
  readonly state: ProgressState;
  readonly match: Index;
  readonly next: Index;
  readonly learner: boolean;
  /** Whether the leader heard from it within the last election timeout. */
  readonly recentlyActive: boolean;
  /** Ticks since the last message from this member, or since the election of the leader. */
  readonly silentTicks: number;
  /** Whether the leader has heard from it at all since the election. */
  readonly everHeard: boolean;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  /** Whether the leader waits for an answer before it sends more. */
  readonly paused: boolean;
  /** The index of the snapshot offered to this member; 0 if none. */
  readonly pendingSnapshot: Index;
  /** Whether the member reports that it stores no new command. */
  readonly full: boolean;
  /** Ticks since the member's acknowledgements last moved, or covered the whole log. */
  readonly stalledTicks: number;
  /** Whether the member was offered a snapshot, and has not reached the commit index since. */
  readonly isCatchingUp: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId;
  readonly leader: NodeId | undefined;
  readonly commit: Index;
  readonly applied: Index;
  /** Last index that is durable on this member. */
  readonly stable: Index;
  readonly lastIndex: Index;
  /** Term of the entry at `lastIndex`. */
  readonly lastTerm: Term;
  readonly firstIndex: Index;
  readonly configuration: Configuration;
  /** Learner, voter (of either half), or neither. */
  readonly membership: 'voter' | 'learner' | 'none' | 'removed';
  /** A change of membership that is not applied yet; 0 when there is none. Known to the leader only. */
  readonly pendingChangeIndex: Index;
  readonly transferTarget: NodeId | undefined;
  readonly uncommittedBytes: number;
  /** Leader only: ticks for which entries have waited while nothing was committed. */
  readonly stalledTicks: number;
  /** Ticks since the last message from the leader; meaningful only on a follower that knows one. */
  readonly leaderSilentTicks: number;
  /** The configured intervals, and the duration of a slow sync; see `setSyncTicks`. */
  readonly timing: Pick<RaftLimits, 'heartbeatTicks' | 'electionTimeoutTicks'> & { readonly syncTicks: number };
  /** Leader only: whether the voters that take new commands are a quorum. */
  readonly quorumHasRoom: boolean;
  /** See `RaftCore.waitsFor`. */
  readonly waitsFor: readonly NodeId[];
  /** Leader only; sorted by id, including the leader itself. */
  readonly progress: readonly ProgressView[];
}

// ---------------------------------------------------------------------------------------------------------------- options

/**
 * The required log end of a member that lost entries which it may have acknowledged. The member must first hold a log at least as up to date
 * (section 3.6.1) as one that ends with `index` in `term`. Until then, or until it knows `index` to be committed, the member
 * does not campaign, and votes only for a candidate that holds such a log. If the member cannot know what it lost, a leader
 * names the required log end: see `data-loss.ts`. docs/raft.md has the argument.
 */
export interface RequiredLogEnd {
  readonly index: Index;
  readonly term: Term;
}

/**
 * Whether the disk has room. While the *log* cannot be written, this member takes no proposal and no new entry, does not
 * campaign and grants no pre-vote, because each of these would lead to a promise that it cannot keep. Heartbeats, reads and
 * handing leadership over go on, because they promise nothing. While only the *model* cannot be written, the member still
 * votes, and stores the entry with which a new leader begins its term, so that reads are answered. But it takes no proposal,
 * no new command of its leader, and no leadership that is offered.
 */
export interface Writable {
  readonly log: boolean;
  readonly model: boolean;
}

export interface RaftOptions {
  readonly id: NodeId;
  /** The generation in which this directory joined; absent for 0. */
  readonly generation?: number | undefined;
  readonly log: LogStore;
  /** The hard state stored last; absent on a first start. */
  readonly hardState?: HardState;
  /** Applied index of the state machine, and its configuration at that index. */
  readonly applied: Index;
  readonly configuration: Configuration;
  /** The required log end stored last; see `RequiredLogEnd`. */
  readonly requiredLogEnd?: RequiredLogEnd;
  /** The number of the incarnation that begins, and of the previous incarnation on this disk; see `data-loss.ts`. Absent: incarnations are not counted. */
  readonly incarnation?: { readonly number: number; readonly continues: number };
  /** The stored record of other members' promises. */
  readonly pasts?: readonly KnownPast[];
  /** A random number in [0, 1). The core has no other source of randomness. */
  readonly random: () => number;
  readonly limits?: Partial<RaftLimits>;
  /** A voter with a higher priority is preferred as leader; absent means 0. See `setPriorities`. */
  readonly priorities?: ReadonlyMap<NodeId, number>;
}

export interface RaftLimits {
  /** A leader sends a heartbeat every so many ticks. */
  readonly heartbeatTicks: number;
  /** Without a leader, an election starts after this many ticks up to (not including) twice as many. */
  readonly electionTimeoutTicks: number;
  /** Bound on the additional wait after several terms in a row without a leader; 0: elections do not back off. */
  readonly electionBackoffTicksMax: number;
  /** An idle follower is asked for an acknowledgement after five election timeouts, or after this time if that is shorter. */
  readonly proofTicksMax: number;
  /**
   * Ticks between two notices of a new commit index to a follower; 0: at once. More ticks save a message for each commit, and
   * let followers apply in batches. Forwarded proposals and changes of membership never wait.
   */
  readonly commitNoticeTicks: number;
  /** Data in one append message. At least one entry is always sent. */
  readonly appendBytesMax: number;
  /** Appends to one follower without an answer. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Data that the leader has appended and that is not committed yet. */
  readonly uncommittedBytesMax: number;
  /** Data of one entry. */
  readonly proposalBytesMax: number;
  /** Data in `committedEntries` of one Ready. */
  readonly committedBytesMax: number;
  /** Applied entries kept in memory for followers that lag a little. */
  readonly tailBytesMax: number;
  /** Reads that may wait for an answer. */
  readonly pendingReadsMax: number;
  /** Forwarded proposals that may wait for an answer. */
  readonly forwardedProposalsMax: number;
}

/**
 * The interface of the class `Raft`. No call waits, reads a clock or does I/O. `InvariantViolation` is the only exception:
 * after it the driver must stop this member.
 */
export interface RaftCore {
  /** Takes a message from another member. An invalid message is ignored and never throws. */
  step(message: Message): void;
  /** Advances the clock of the core by one tick. */
  tick(): void;
  /**
   * Number of ticks, at least 1, until a heartbeat, commit notice or election may be due if no input arrives. Other timeouts may
   * be noticed that much later.
   */
  quietTicks(): number;
  /** Appends (leader) or forwards (follower) entries with this data, all or none. `proposalId`: needed to forward. */
  propose(data: readonly Uint8Array[], proposalId: string): ProposeResult;
  /** Leader only. */
  proposeConfChange(change: ConfChange): ConfChangeResult;
  readIndex(requestId: string): ReadIndexResult;
  /** `target`: a voter, or undefined for whichever voter is most up to date. */
  transferLeadership(target?: NodeId): TransferResult;
  /** Begins an election now (tests, and the operator's last resort). Does nothing on a member that may not lead. */
  campaign(): void;
  /**
   * Leader only: tells this voter to campaign now, whether or not it is known to hold the whole log. If that voter loses, this
   * member lets the others campaign first.
   */
  yieldTo(id: NodeId): void;
  /** The transport could not reach this member: stop sending ahead, and probe. */
  reportUnreachable(id: NodeId): void;
  /** Tells the leader how fetching a snapshot ended on this member. */
  reportSnapshot(id: NodeId, outcome: 'finished' | 'failed'): void;
  /**
   * Offers a staged and checked snapshot. Returns false if the snapshot is not newer than the log here, and may be thrown
   * away.
   */
  installSnapshot(meta: SnapshotMeta): boolean;
  setPriorities(priorities: ReadonlyMap<NodeId, number>): void;
  /**
   * Reports how long a sync takes on the slowest member; 0 while all are fast. Elections and transfers of leadership wait for
   * syncs, so they get this much more time. A leader with a fast disk is missed as soon as ever.
   */
  setSyncTicks(ticks: number): void;
  /** Reports whether the disk has room; see {@link Writable}. */
  setWritable(writable: Writable): void;
  /** The required log end of this member; see `RequiredLogEnd`. */
  readonly requiredLogEnd: RequiredLogEnd | undefined;
  /** Whether this member lost an unknown part of its past. Such a member neither votes nor acknowledges. */
  readonly isRecovering: boolean;
  /** On a recovering member without a leader: the members that have not yet reported where their log ends. */
  waitsFor(): readonly NodeId[];
  /** Whether this member has voted or acknowledged during this incarnation. */
  readonly hasPromised: boolean;
  /**
   * How often this voter learned of a lost past only after it had voted or acknowledged during this incarnation. Those promises may
   * have elected a leader that lacks committed entries, which nothing in the core can repair.
   */
  readonly lateRecoveries: number;
  /** Whether `ready` would return work. */
  hasReady(): boolean;
  /**
   * Takes the next work for the driver; undefined if there is none. Readies may overlap: the next may be taken before the
   * last is persisted.
   */
  ready(): Ready | undefined;
  /** Reports that the contents of this Ready (and of all before it) are durable. */
  persisted(ready: Ready): void;
  /** Reports that the state machine has applied entries up to this index. */
  applied(index: Index): void;
  /** `persisted`, then `applied` for its committed entries. */
  advance(ready: Ready): void;
  status(): RaftStatus;
  /** Parts of the status that cost nothing to read, for hot paths. */
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commit: Index;
}
