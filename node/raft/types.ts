/**
 * The input and output types of the Raft core. They are plain, read-only values, so that a codec can serialize them for
 * the network or the disk without knowing the algorithm.
 */

/** Id of a member: 1 to 64 characters of `[A-Za-z0-9_-]`. A removed id may be reused in a new generation. */
export type NodeId = string;
/** A term: a safe integer, 0 before the first election. */
export type Term = number;
/** A position in the log, as a safe integer. The first entry has index 1; 0 is the position before it. */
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
 * State besides the log that must survive a crash. `term` and `vote` must never be lost. `commit` may be lost, because
 * the member learns it again.
 */
export interface HardState {
  readonly term: Term;
  /** The candidate that this member voted for in `term`; empty if it has not voted. */
  readonly vote: NodeId;
  readonly commit: Index;
}

/**
 * Read access to the log on disk. All calls are synchronous, and cover the entries that were reported with `persisted`.
 * The core keeps newer entries and a bounded tail in memory, so it rarely reads from the store.
 */
export interface LogStore {
  /** The first index in the log: 1 in a new log, one past the compaction point otherwise. */
  firstIndex(): Index;
  /** The last index in the log; `firstIndex() - 1` for an empty log. */
  lastIndex(): Index;
  /**
   * The term of the entry at `index`, which may also be `firstIndex() - 1`. Index 0 has term 0. Undefined if the entry
   * is compacted or missing.
   */
  term(index: Index): Term | undefined;
  /**
   * Returns the entries in [low, high) whose data fits into `bytesMax`, but at least one entry. Undefined if `low` has
   * been compacted.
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
 * The voters and learners (dissertation, section 4.3). If `votersOutgoing` is not empty, the configuration is joint:
 * elections and commits need a majority of both voter sets. All lists are sorted and have no duplicates.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters of the outgoing set that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
  /**
   * Whether the leader leaves the joint configuration automatically, as soon as the change that entered it is applied.
   */
  readonly autoLeave: boolean;
  /** Ids of removed members. Only a change with `readmit` can add such an id again. */
  readonly removed: readonly NodeId[];
  /** How often each id was readmitted, sorted by id; other ids have generation 0. See `generations.ts`. */
  readonly generations?: readonly { readonly id: NodeId; readonly generation: number }[] | undefined;
}

export type MembershipChangeType = 'addVoter' | 'addLearner' | 'remove' | 'update';

/**
 * A change to one member. `addLearner` demotes an existing voter, and `addVoter` promotes an existing learner. `update`
 * leaves the configuration as it is, and only serves to carry `ConfChange.context`.
 */
export interface MembershipChange {
  readonly type: MembershipChangeType;
  readonly id: NodeId;
  /** Only with `addLearner`: the id belonged to a removed member, and is added in its next generation. */
  readonly readmit?: true;
}

/**
 * A membership change, stored as one log entry. `transition` selects how it takes effect:
 * - `auto`: a simple change if at most one voter changes, otherwise like `joint-implicit`.
 * - `joint-implicit`: enters a joint configuration, which the leader leaves automatically.
 * - `joint-explicit`: enters a joint configuration, which lasts until a `leave-joint` change.
 * - `leave-joint`: leaves the joint configuration; `changes` is empty.
 */
export interface ConfChange {
  readonly changes: readonly MembershipChange[];
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit' | 'leave-joint';
  /** Data that the state machine stores about the members (addresses, names). It is opaque to the core. */
  readonly context?: Uint8Array;
}

// --------------------------------------------------------------------------------------------------------------- messages

/**
 * A record of one member, used to detect data loss: the newest incarnation that has sent a message, and the term and
 * index of the member's last promise. A promise is a vote or an acknowledgement of entries.
 */
export interface KnownPast {
  readonly id: NodeId;
  /** The generation of the id that this record is about; absent for 0. */
  readonly generation?: number | undefined;
  /** The newest known incarnation number, which increases with each start of the member. `life` is the stored name. */
  readonly life: number;
  /** The newest incarnation before `life` that made a promise; 0 if none is known. */
  readonly before: number;
  /** Set if no promise of the incarnation `life` is known. */
  readonly isSilent?: true | undefined;
  readonly term: Term;
  /** The last index that the member acknowledged in that term; 0 if it only voted. */
  readonly index: Index;
}

/** The sender's records of the other members. See `data-loss.ts`. */
interface Memory {
  readonly pasts?: readonly KnownPast[] | undefined;
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Incarnation of the sender; absent if incarnations are not tracked. */
  readonly incarnation?: number;
  /** Generations of the sender and of the receiver; absent means 0. */
  readonly generation?: number;
  readonly toGeneration?: number;
  /**
   * The sender's term. `preVote` and a granted `preVoteReply` instead carry the term that the candidate would start.
   */
  readonly term: Term;
}

/**
 * Identifies the heartbeat round that confirms a batch of reads. A context is never reused, because a term has one
 * leader and that leader numbers its rounds.
 */
export interface ReadContext {
  readonly leader: NodeId;
  readonly term: Term;
  readonly round: number;
}

/**
 * The sender's commit index, carried by election messages. A member that a membership change removed from the voters
 * cannot campaign, and may reject every vote because its log is longer. The hint lets it still tell the candidate that
 * the change is committed.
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
  /** Set if the leader requested this election for a leadership transfer. Voters then disregard the leader's lease. */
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
 * The reply to an append. A member that has lost entries (see `RequiredLogEnd`) also sends it in reply to a heartbeat.
 * - Accepted: `index` is the last index that is known to match the leader's log.
 * - Rejected: `index` is the `prevIndex` that did not match, and the hint is the last position at which the two logs
 *   may still match.
 * - Rejected with `index` 0 and a hint: the follower has lost entries, so its earlier acknowledgements no longer count.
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
    /** The commit index, capped at the last entry that this follower is known to have. */
    readonly commit: Index;
    readonly readContext?: ReadContext | undefined;
    /**
     * The required log end for a follower that is recovering in the incarnation `life`. The entry at `index` was
     * committed without that follower's acknowledgement.
     */
    readonly owed?: { readonly life: number; readonly index: Index } | undefined;
  };
export type HeartbeatReply = Envelope & {
  readonly type: 'heartbeatReply';
  readonly readContext?: ReadContext | undefined;
  /**
   * Set if the follower's disk is too full to store new commands; see {@link Writable}.
   */
  readonly full?: true | undefined;
  /** Set if the follower is recovering from data loss. It acknowledges nothing until it knows its required log end. */
  readonly isDoubtful?: true | undefined;
};

/**
 * Tells a follower that the entries it needs are compacted, and that it must fetch a snapshot at `index` or later. The
 * data is transferred outside the core. When the snapshot is staged, the follower calls `installSnapshot`.
 */
export type SnapshotOffer = Envelope & {
  readonly type: 'snapshot';
  readonly index: Index;
  readonly snapshotTerm: Term;
};

/** Tells a follower to campaign immediately. */
export type TimeoutNow = Envelope & { readonly type: 'timeoutNow' };

/** A proposal that a follower forwards to the leader. */
export type Propose = Envelope & {
  readonly type: 'propose';
  /** A unique id generated by the sender's core. It is not the id that the caller passed to `propose`. */
  readonly proposalId: string;
  readonly data: readonly Uint8Array[];
};
export type ProposeReply = Envelope & {
  readonly type: 'proposeReply';
  readonly proposalId: string;
  readonly result: Appended | Refusal<ProposeRefusalCode>;
};

/** Asks the leader for the index that the follower must apply before it can serve a linearizable read. */
export type ReadIndexRequest = Envelope & { readonly type: 'readIndex'; readonly requestId: string };
export type ReadIndexReply = Envelope & {
  readonly type: 'readIndexReply';
  readonly requestId: string;
  readonly result: { readonly ok: true; readonly index: Index } | Refusal<ReadRefusalCode>;
};

/** A follower's request that the leader transfer leadership to `target`. */
export type TransferLeadership = Envelope & { readonly type: 'transferLeadership'; readonly target: NodeId };

/** Notifies a member that it has been removed. Any member may send it. `index` is the sender's applied index. */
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
  /** The reason, in one sentence. */
  readonly message: string;
  /** The leader, if known and useful to the caller. */
  readonly leader?: NodeId;
};

export type ProposeRefusalCode =
  /** No leader is known, or the request requires the leader and this member is a follower. */
  | 'not-leader'
  /** The limit on uncommitted bytes or on unanswered forwarded proposals is reached. Retry later. */
  | 'overloaded'
  /** A leadership transfer is in progress. Retry shortly. */
  | 'transferring'
  /** One entry is larger than `proposalBytesMax`. */
  | 'too-large'
  /**
   * The leader's disk is full, or so many voters' disks are full that nothing can be committed. See {@link Writable}.
   */
  | 'storage-full'
  /** This member has been removed. */
  | 'removed';

/** Appended to the leader's log. The proposal is committed once an entry with this index *and* this term has been applied. */
export type Appended = {
  readonly ok: true;
  readonly term: Term;
  /** The index of the first entry. The other entries follow consecutively. */
  readonly index: Index;
};
/** Appended to the log of this member, which is the leader. */
export type ProposalAccepted = Appended & { readonly forwarded: false };
/** Forwarded to the leader. The result appears in `Ready.proposalResults` exactly once. */
export type ProposalForwarded = { readonly ok: true; readonly forwarded: true; readonly leader: NodeId };
export type ProposeResult = ProposalAccepted | ProposalForwarded | Refusal<ProposeRefusalCode>;

export type ConfChangeRefusalCode =
  | ProposeRefusalCode
  /** An earlier change is not applied yet, or the configuration is joint. */
  | 'change-pending'
  /** This leader has not yet committed an entry of its own term (Ongaro's correction of 2015). */
  | 'no-commit-in-term'
  /** The change is not possible; `message` says why. */
  | 'invalid-change';
export type ConfChangeResult = Appended | Refusal<ConfChangeRefusalCode>;

export type ReadRefusalCode = 'not-leader' | 'overloaded' | 'removed';
/** If the request is accepted, its result appears in `Ready.readResults` exactly once. */
export type ReadIndexResult = { readonly ok: true } | Refusal<ReadRefusalCode>;

export type TransferRefusalCode =
  | 'not-leader'
  | 'removed'
  /** The target is not a voter, or is a voter only in the outgoing configuration. */
  | 'invalid-target'
  /** Another transfer is in progress. */
  | 'transferring';
export type TransferResult = { readonly ok: true; readonly forwarded: boolean } | Refusal<TransferRefusalCode>;

/**
 * Outcome of a forwarded proposal. `unknown` means that the leader changed or did not reply in time. The caller should
 * then retry with the same request id inside the data.
 */
export interface ProposalResult {
  readonly proposalId: string;
  readonly result: Appended | Refusal<ProposeRefusalCode | 'unknown'>;
}

/** Outcome of `readIndex`. The read may be served from the state machine once `index` has been applied. */
export interface ReadResult {
  readonly requestId: string;
  readonly result: { readonly ok: true; readonly index: Index } | Refusal<ReadRefusalCode | 'unknown'>;
}

// ------------------------------------------------------------------------------------------------------------------ ready

/** Work for the driver. `index.ts` documents the order in which it must be done. */
export interface Ready {
  /** Sequence number, starting at 1. */
  readonly number: number;
  /** The hard state to store; absent if there is no need to store it. */
  readonly hardState?: HardState;
  /**
   * Entries to store. In the same transaction, the store must delete its entries from the first of these indexes
   * onward.
   */
  readonly entries: readonly Entry[];
  /** A snapshot to install before `entries` are stored. It replaces both the log and the state machine. */
  readonly snapshot?: SnapshotMeta;
  /** The required log end to store, or null if this member has none. Absent if there is no need to store it. */
  readonly requiredLogEnd?: RequiredLogEnd | null;
  /** The records of all members' promises, including this member's own, to store with the next write. */
  readonly pasts?: readonly KnownPast[];
  /** Whether the disk must be synced before `persisted` is called. False if only the commit index changed. */
  readonly mustSync: boolean;
  /** Messages that may be sent immediately, before anything is stored. */
  readonly messages: readonly Message[];
  /** Messages that claim that data is stored. They must not be sent until this Ready is durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Entries that are committed, and durable on this member. They must be applied in order. */
  readonly committedEntries: readonly Entry[];
  readonly readResults: readonly ReadResult[];
  readonly proposalResults: readonly ProposalResult[];
  /** Set if this member must fetch a snapshot from the leader. Repeated until the snapshot has been installed. */
  readonly snapshotOffer?: {
    readonly leader: NodeId;
    readonly generation?: number;
    readonly index: Index;
    readonly term: Term;
  };
  /** Set if the role, the leader or the term has changed since the last Ready. */
  readonly leadership?: Leadership;
  /** This member has been removed from the cluster; reported once. */
  readonly removed?: { readonly by: NodeId; readonly index: Index };
  /**
   * The number of a later incarnation of this member that has sent messages. The driver must stop this process, and the
   * next incarnation must have a higher number.
   */
  readonly supersededBy?: number;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface Leadership {
  readonly role: Role;
  readonly term: Term;
  /** Undefined if no leader is known. */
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
  /** Whether the leader has heard from this member within the last election timeout. */
  readonly recentlyActive: boolean;
  /** Ticks since the last message from this member, or since the election of the leader. */
  readonly silentTicks: number;
  /** Whether the leader has heard from this member at all since the election. */
  readonly everHeard: boolean;
  readonly inflightMessages: number;
  /** Whether the leader must wait for a reply before it sends more entries. */
  readonly paused: boolean;
  /** The index of the snapshot offered to this member; 0 if none. */
  readonly pendingSnapshot: Index;
  /** Whether the member reports that its disk is too full to store new commands. */
  readonly full: boolean;
  /** Ticks since the member last acknowledged a new entry, or acknowledged the whole log. */
  readonly stalledTicks: number;
  /** Whether the member was offered a snapshot, and has not reached the commit index since. */
  readonly isCatchingUp: boolean;
}

export interface RaftStatus extends Leadership, HardState {
  readonly id: NodeId;
  readonly applied: Index;
  /** Last index that is durable on this member. */
  readonly stable: Index;
  readonly lastIndex: Index;
  /** Term of the entry at `lastIndex`. */
  readonly lastTerm: Term;
  readonly firstIndex: Index;
  readonly configuration: Configuration;
  /** This member's place in the configuration. `voter` covers both halves of a joint configuration. */
  readonly membership: 'voter' | 'learner' | 'none' | 'removed';
  /** Leader only: the index of a membership change that is not applied yet; 0 if there is none. */
  readonly pendingChangeIndex: Index;
  readonly transferTarget: NodeId | undefined;
  readonly uncommittedBytes: number;
  /**
   * Leader only: the number of ticks for which there have been uncommitted entries and the commit index has not
   * advanced.
   */
  readonly stalledTicks: number;
  /** Ticks since the last message from the leader. Meaningful only on a follower that knows a leader. */
  readonly leaderSilentTicks: number;
  /** The configured intervals, and the values of `setSyncTicks` and `setGraceTicks`. */
  readonly timing: Pick<RaftLimits, 'heartbeatTicks' | 'electionTimeoutTicks'> & {
    readonly syncTicks: number;
    readonly graceTicks?: number;
  };
  /** Leader only: whether the voters with free disk space form a quorum. */
  readonly quorumHasRoom: boolean;
  /** See `Raft.waitsFor`. */
  readonly waitsFor: readonly NodeId[];
  /** Leader only; sorted by id, including the leader itself. */
  readonly progress: readonly ProgressView[];
}

// ---------------------------------------------------------------------------------------------------------------- options

/**
 * The position that a member's log must reach after the member has lost entries that it may have acknowledged. The log
 * must become at least as up to date (section 3.6.1) as a log that ends with `index` in `term`. Until then, or until
 * the member learns that `index` is committed, it does not campaign, and votes only for candidates that have such a
 * log.
 *
 * If the member cannot tell which entries it lost, it learns its required log end from the other members; see
 * `data-loss.ts`. docs/design/raft.md explains why this is safe.
 */
export interface RequiredLogEnd {
  readonly index: Index;
  readonly term: Term;
}

/**
 * Whether the log and the model can be written, or the disk is too full for that.
 *
 * While the *log* cannot be written, this member accepts no proposals or new entries, does not campaign, and grants no
 * pre-votes, because each of these would lead to a promise that it cannot store. Heartbeats, reads and transferring
 * leadership to another member still work, because they promise nothing.
 *
 * While only the *model* cannot be written, the member still votes, and it stores the first entry of a new leader's
 * term so that the leader can serve reads. It does not accept proposals, new commands from the leader, or a transfer of
 * leadership to itself.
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
  /** The last stored hard state; absent on the first start. */
  readonly hardState?: HardState;
  /** Applied index of the state machine, and its configuration at that index. */
  readonly applied: Index;
  readonly configuration: Configuration;
  /** The last stored required log end; see `RequiredLogEnd`. */
  readonly requiredLogEnd?: RequiredLogEnd;
  /**
   * The number of the incarnation that is starting, and in `continues` the number of the previous incarnation on this
   * disk. If absent, incarnations are not tracked. See `data-loss.ts`.
   */
  readonly incarnation?: { readonly number: number; readonly continues: number };
  /** The stored records of the members' promises. */
  readonly pasts?: readonly KnownPast[];
  /** A random number in [0, 1). The core has no other source of randomness. */
  readonly random: () => number;
  readonly limits?: Partial<RaftLimits>;
  /** A voter with a higher priority is preferred as leader; absent means 0. See `setPriorities`. */
  readonly priorities?: ReadonlyMap<NodeId, number>;
}

export interface RaftLimits {
  /** Ticks between two heartbeats of the leader. */
  readonly heartbeatTicks: number;
  /**
   * The minimum election timeout. The actual timeout is random, from this value up to (but not including) twice this
   * value.
   */
  readonly electionTimeoutTicks: number;
  /** Maximum additional wait after several consecutive terms without a leader; 0 disables the backoff. */
  readonly electionBackoffTicksMax: number;
  /**
   * The leader asks an idle follower to acknowledge an empty append after five election timeouts, or after this many
   * ticks if that is sooner.
   */
  readonly proofTicksMax: number;
  /**
   * Ticks between two commit notices, which tell a follower of a new commit index; 0 sends them immediately. A higher
   * value saves a message per commit, and lets followers apply entries in batches. Commits of forwarded proposals and
   * of membership changes are always announced immediately.
   */
  readonly commitNoticeTicks: number;
  /** Maximum size of the entries in one append. At least one entry is always sent. */
  readonly appendBytesMax: number;
  /** Maximum number of unacknowledged appends to one follower. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Maximum size of the uncommitted entries on the leader. */
  readonly uncommittedBytesMax: number;
  /** Maximum size of one entry's data. */
  readonly proposalBytesMax: number;
  /** Maximum size of `committedEntries` in one Ready. */
  readonly committedBytesMax: number;
  /** Size of the applied entries that are kept in memory for followers that lag slightly. */
  readonly tailBytesMax: number;
  /** Maximum number of pending reads. */
  readonly pendingReadsMax: number;
  /** Maximum number of forwarded proposals that wait for the leader's reply. */
  readonly forwardedProposalsMax: number;
}
