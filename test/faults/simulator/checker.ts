/**
 * Checks Raft's invariants at every step, by observing the members' disks, messages and applied entries. The checker
 * uses none of the core's code, and counts majorities itself. Each log has its own checker, because a recovery begins a
 * new log while the remaining members of the old log must stay consistent.
 */
import type { Timeline } from '../../../messaging/wire/position.js';
import type { AppliedEntry } from '../../../node/member/member.js';
import { decodeCommand, type ModelMeta, type ModelStore, type Outcome } from '../../../node/model/index.js';
import type {
  Append,
  Configuration,
  Entry,
  HardState,
  Index,
  Message,
  NodeId,
  RaftStatus,
  Role,
  Term,
} from '../../../node/raft/types.js';
import { type Coverage, count } from './coverage.js';
import type { SimulatedDisk } from './disk.js';

export interface Violation {
  readonly check: string;
  readonly text: string;
  readonly atMs: number;
}

/** The checker's view of a running member. */
export interface Watched {
  readonly id: NodeId;
  readonly generation: number;
  /** See `directoryOf`. */
  readonly directory: string;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commit: Index;
  readonly isRecovering: boolean;
  status(): RaftStatus;
}

/** The checker's record of one member. */
export interface Remembered {
  readonly id: NodeId;
  readonly generation: number;
  readonly directory: string;
  readonly disk: SimulatedDisk;
  role: Role;
  term: Term;
  commit: Index;
  /** The configurations applied before and during the current event, newest last. Empty only on a blank member. */
  configurations: Configuration[];
  /** The index up to which the disk has been compared with the committed entries. */
  verified: Index;
  /** The last entry that the member reported as applied in this incarnation. */
  told: Index;
  /** The pre-votes granted to the member in this incarnation, by the term that they are for. */
  readonly preVotes: Map<Term, Set<NodeId>>;
  /**
   * The term of the last leader that sent the member `timeoutNow`. The member may campaign later, once it is able to.
   */
  toldToCampaignIn: Term | undefined;
  ticks: number;
  leader: NodeId | undefined;
  leaderHeardAt: number;
  leaderSince: number;
  /** The last tick at which this leader would have passed the check for a quorum. */
  quorumAt: number;
  /** The tick at which the current leadership transfer began. */
  transferSince: number | undefined;
  readonly heardAt: Map<NodeId, number>;
  /** The newest known incarnation of each other member. The member ignores messages from earlier incarnations. */
  readonly incarnations: Map<NodeId, number>;
}

interface Committed {
  readonly term: Term;
  /** The term in which the entry was first seen to be committed. */
  readonly inTerm: Term;
  outcome: string | undefined;
}

/** Combines a term and an index into one map key: `term * termStep + index`. */
const termStep = 1 << 20;

export interface CheckerSurroundings {
  readonly coverage: Coverage;
  readonly electionTimeoutTicks: number;
  violate(check: string, text: string): void;
  elected(): void;
  restored(timelineId: string): void;
  /**
   * Called when `model` is the first to apply an entry that writes an operation's record. `term` is the entry's term.
   */
  operationPut(model: ModelStore, term: Term): void;
}

export class Checker {
  readonly #surroundings: CheckerSurroundings;
  readonly #coverage: Coverage;
  readonly #electionTimeoutTicks: number;
  /** Keyed by directory (see `directoryOf`). The other maps identify voters in the same way. */
  readonly records = new Map<string, Remembered>();
  readonly leaders = new Map<Term, NodeId>();
  readonly #leadingDirectories = new Map<Term, string>();
  /** For each old directory, the index of the entry that readmitted its id. */
  readonly #succeededAt = new Map<string, Index>();
  /** Votes that were ever on disk, by term. */
  readonly #votes = new Map<Term, Map<NodeId, readonly NodeId[]>>();
  /** Every entry that was ever on a disk, by term and index. */
  readonly #written = new Map<number, { readonly entry: Entry; readonly previousTerm: Term }>();
  /** The term of the last entry of each append that was sent, by the leader's term and that entry's index. */
  readonly #appended = new Map<number, Term>();
  readonly #committed: (Committed | undefined)[] = [];
  committedIndex: Index = 0;
  #termMax: Term = 1;
  readonly #configurations: { readonly index: Index; readonly configuration: Configuration }[] = [];
  /** The index at which each request took effect on the current timeline. */
  readonly requests = new Map<string, Index>();
  /** Requests that took effect on an earlier timeline. A restore forgets them, so they may take effect again. */
  readonly takenBack = new Set<string>();
  readonly furtherEffects: string[] = [];
  /**
   * For each request that the model has accepted or refused, whether it changed anything. The first map is for the
   * current timeline, and the second for earlier timelines.
   */
  readonly #judgedNow = new Map<string, boolean>();
  readonly #judgedEarlier = new Map<string, boolean>();
  #epoch: number;

  /** `epoch` is the epoch of the timeline on which the log begins. */
  constructor(surroundings: CheckerSurroundings, epoch: number) {
    this.#surroundings = surroundings;
    this.#coverage = surroundings.coverage;
    this.#electionTimeoutTicks = surroundings.electionTimeoutTicks;
    this.#epoch = epoch;
  }

  violate(check: string, text: string): void {
    this.#surroundings.violate(check, text);
  }

  /** The initial state of a new cluster counts as committed. */
  begin(index: Index, term: Term, configuration: Configuration): void {
    this.#committed[index] = { term, inTerm: term, outcome: undefined };
    this.committedIndex = index;
    this.#termMax = term;
    this.#configurations.push({ index, configuration });
  }

  /** Records a request that was accepted or refused before this log began. A retry must get the same answer. */
  inherit(requestId: string, index: Index, changed: boolean): void {
    if (changed) this.requests.set(requestId, index);
    this.#judgedNow.set(requestId, changed);
  }

  /** Returns the term of the committed entry at `index`. */
  committedTermAt(index: Index): Term | undefined {
    return this.#committed[index]?.term;
  }

  get epoch(): number {
    return this.#epoch;
  }

  started(disk: SimulatedDisk, watched: Watched): void {
    const { id, generation, directory } = watched;
    this.#restoredBeforeItDied(disk);
    this.#changedBeforeItDied(disk);
    const configuration = disk.model.meta()?.configuration;
    this.records.set(directory, {
      id,
      generation,
      directory,
      disk,
      role: watched.role,
      term: watched.term,
      commit: watched.commit,
      configurations: configuration === undefined ? [] : [configuration],
      verified: Math.min(this.records.get(directory)?.verified ?? 0, disk.lastIndex),
      told: disk.model.meta()?.position.index ?? 0,
      preVotes: new Map(),
      toldToCampaignIn: undefined,
      ticks: 0,
      leader: watched.leader,
      transferSince: undefined,
      leaderHeardAt: Number.NEGATIVE_INFINITY,
      leaderSince: 0,
      quorumAt: 0,
      heardAt: new Map(),
      incarnations: new Map(disk.pasts.map((past) => [directoryOf(past.id, past.generation), past.life])),
    });
  }

  /** Restarts the time limit for a leadership transfer. A new transfer may begin just as the last one is aborted. */
  transferAsked(id: NodeId): void {
    const record = this.records.get(id);
    if (record !== undefined) record.transferSince = undefined;
  }

  // ------------------------------------------------------------------------------------------------------- after each event

  observe(member: Watched): void {
    const record = this.records.get(member.directory);
    if (record === undefined) return;
    const { role, term, commit } = member;
    if (commit !== record.commit) this.#committedTo(record, member);
    if (term !== record.term || role !== record.role) this.#roleChanged(record, member);
    if (member.leader !== record.leader) this.#followsAnother(record, member);
    if (record.configurations.length > 1) record.configurations = record.configurations.slice(-1);
  }

  #roleChanged(record: Remembered, member: Watched): void {
    const { id, role, term } = member;
    if (term < record.term) this.violate('term falls', `${id} went from term ${record.term} to ${term}`);
    if (term > this.#termMax) {
      // A recovering member enters a new term to ask for the ends of the others' logs.
      if (role !== 'candidate' && role !== 'leader' && !member.isRecovering)
        this.violate('term from nowhere', `${id} is in term ${term}, which nobody has begun`);
      this.#termMax = term;
    }
    const newTerm = term !== record.term;
    if (role === 'candidate' && (newTerm || record.role !== 'candidate')) this.#campaigns(record, term);
    const wasLeader = record.role === 'leader' && !newTerm;
    count(this.#coverage, `role: ${record.role} to ${role}`);
    if (role === 'leader' && !wasLeader) this.#elected(record, term);
    record.role = role;
    record.term = term;
  }

  #followsAnother(record: Remembered, { id, term, leader }: Watched): void {
    record.leader = leader;
    if (leader !== undefined && this.leaders.get(term) !== leader)
      this.violate(
        'only leaders are followed',
        `${id} follows ${leader} in term ${term}, which is led by ${this.leaders.get(term) ?? 'nobody'}`,
      );
  }

  /** Checks a new candidacy. With pre-vote, a member may raise its term only after a quorum has granted pre-votes. */
  #campaigns(record: Remembered, term: Term): void {
    const { disk } = record;
    const applied = disk.model.meta()?.position.index ?? 0;
    for (let index = applied + 1; index <= record.commit; index += 1) {
      // The candidate would count its votes against an outdated configuration.
      if (disk.entryAt(index)?.type === 'configuration')
        this.violate(
          'campaign by an outdated configuration',
          `${record.id} campaigns, and has not applied the change at ${index}, which it knows to be committed`,
        );
    }
    if (record.toldToCampaignIn === term - 1) return count(this.#coverage, 'election: by transfer');
    const granted = record.preVotes.get(term) ?? new Set<NodeId>();
    if (!this.#isQuorum(record, (voter) => voter === record.directory || granted.has(voter)))
      this.violate(
        'pre-vote',
        `${record.id} campaigns in term ${term} with pre-votes of ${[...granted].join(' ') || 'nobody'} only`,
      );
  }

  #elected(record: Remembered, term: Term): void {
    const { id, disk } = record;
    const other = this.#leadingDirectories.get(term);
    if (other !== undefined && other !== record.directory)
      this.violate('election safety', `${other} and ${record.directory} both lead term ${term}`);
    if (record.generation > 0) count(this.#coverage, 'rejoin: the new directory leads');
    this.#leadingDirectories.set(term, record.directory);
    this.leaders.set(term, id);
    const votes = this.#votes.get(term);
    if (!this.#isQuorum(record, (voter) => votes?.get(voter)?.includes(id) === true))
      this.violate(
        'election by a quorum',
        `${id} leads term ${term} without durable votes of a majority of its configuration`,
      );
    // Leader completeness: the leader's log holds every entry committed in earlier terms.
    let index = this.committedIndex;
    while (index > 0 && (this.#committed[index]?.inTerm ?? 0) >= term) index -= 1;
    const committed = this.#committed[index];
    if (committed !== undefined && index > disk.point.index && disk.termAt(index) !== committed.term)
      this.violate(
        'leader completeness',
        `${id} leads term ${term} without entry ${index} of term ${committed.term}, which is committed`,
      );
    record.leaderSince = record.ticks;
    record.heardAt.clear();
    this.#surroundings.elected();
  }

  #committedTo(record: Remembered, member: Watched): void {
    const { id, disk } = record;
    const { commit, term, role } = member;
    if (commit < record.commit)
      this.violate('commit index falls', `${id} went from commit index ${record.commit} to ${commit}`);
    // A leader that has just applied its own removal has already stepped down.
    const leads = role === 'leader' || (record.role === 'leader' && record.term === term);
    if (leads && commit > this.committedIndex) {
      for (let index = this.committedIndex + 1; index <= commit; index += 1) {
        // Entries that are not yet on the leader's disk are of its own term.
        const entryTerm = index <= disk.lastIndex ? (disk.termAt(index) ?? term) : term;
        this.#committed[index] = { term: entryTerm, inTerm: term, outcome: undefined };
      }
      this.committedIndex = commit;
      this.#checkHeldByQuorum(record, commit);
      // A leader may commit by counting replicas only in its own term (dissertation, section 3.6.2, figure 3.7).
      if (this.#committed[commit]?.term !== term)
        this.violate(
          'commit by counting',
          `${id} leads term ${term} and committed entry ${commit} of term ${this.#committed[commit]?.term} by counting`,
        );
    } else if (commit > this.committedIndex) {
      this.violate(
        'commit from nowhere',
        `${id} has commit index ${commit}, and no leader has committed beyond ${this.committedIndex}`,
      );
    }
    record.commit = commit;
  }

  /** An entry counts as committed only when a majority has it on disk. */
  #checkHeldByQuorum(record: Remembered, index: Index): void {
    const term = this.#committed[index]?.term;
    const holds = (voter: NodeId): boolean => {
      const disk = this.records.get(voter)?.disk;
      // The member has lost this entry, but its required log end covers it, so it still counts: see docs/design/storage.md.
      const isOwed = disk !== undefined && disk.lastIndex < index && (disk.requiredLogEnd?.index ?? 0) >= index;
      return (
        isOwed ||
        disk?.isSetBack ||
        (disk !== undefined && (disk.logLost || disk.point.index >= index || disk.termAt(index) === term))
      );
    };
    if (!this.#isQuorum(record, holds))
      this.violate(
        'committed by a quorum',
        `${record.id} committed entry ${index} of term ${term}, which is not on the disks of a majority of its configuration`,
      );
  }

  /** Whether the voters that satisfy `has` are a quorum of any configuration that the member had during this event. */
  #isQuorum(record: Remembered, has: (voter: NodeId) => boolean): boolean {
    return record.configurations.some((each) => isQuorumOf(each, has));
  }

  // ------------------------------------------------------------------------------------------------------------------ disk

  persisted(id: NodeId, disk: SimulatedDisk, entries: readonly Entry[], { term, vote, commit }: HardState): void {
    if (vote !== '') this.#noteVote(term, id, vote, disk);
    const record = this.records.get(id);
    const first = entries[0];
    if (first !== undefined) {
      this.#checkNotSucceeded(id, entries);
      if (record !== undefined && first.index <= record.verified) record.verified = first.index - 1;
      let previousTerm = disk.termAt(first.index - 1) ?? -1;
      for (const entry of entries) {
        this.#checkMatching(id, entry, previousTerm);
        previousTerm = entry.term;
      }
    }
    if (record === undefined) return;
    // Up to the member's commit index, its log must match the committed entries.
    const until = Math.min(commit, this.committedIndex, disk.lastIndex);
    for (let index = Math.max(record.verified, disk.point.index) + 1; index <= until; index += 1) {
      const committed = this.#committed[index];
      if (committed !== undefined && disk.termAt(index) !== committed.term)
        this.violate(
          'committed entry replaced',
          `${id} has an entry ${index} of term ${disk.termAt(index)} and knows ${commit} to be committed; committed is one of term ${committed.term}`,
        );
      record.verified = index;
    }
  }

  /**
   * Checks that an old directory stores no committed entry from the readmission of its id on, although the messages for
   * that id still reach it.
   */
  #checkNotSucceeded(directory: string, entries: readonly Entry[]): void {
    const readmission = this.#succeededAt.get(directory) ?? Number.POSITIVE_INFINITY;
    const stored = entries.find(({ index, term }) => index >= readmission && this.#committed[index]?.term === term);
    if (stored !== undefined)
      this.violate(
        'old directory',
        `${directory} stores entry ${stored.index}; its id was readmitted at ${readmission}`,
      );
  }

  /** Checks that a directory that joined under a removed id does not mistake its predecessor's removal for its own. */
  believesRemoved(id: NodeId, generation: number): void {
    const configuration = this.lastConfiguration;
    if (
      generation > 0 &&
      configuration !== undefined &&
      !isRemovedBy(configuration, { id, generation }) &&
      this.#unreportedChange() === undefined
    )
      this.violate('old directory', `${directoryOf(id, generation)} believes that it was removed, and it was not`);
  }

  /** Returns a committed membership change whose outcome no member has reported yet. */
  #unreportedChange(): Entry | undefined {
    const known = this.#configurations.at(-1)?.index ?? 0;
    const isChange = ({ index, term, type }: Entry) =>
      type === 'configuration' && index > known && this.#committed[index]?.term === term;
    return [...this.#written.values()].find(({ entry }) => isChange(entry))?.entry;
  }

  /**
   * Records a membership change that a member stored in its model, but did not report before it crashed. Other members
   * may learn of that change through a snapshot.
   */
  #changedBeforeItDied(disk: SimulatedDisk): void {
    const [meta, change, before] = [disk.model.meta(), this.#unreportedChange(), this.lastConfiguration];
    if (meta === undefined || change === undefined || before === undefined || meta.position.index < change.index)
      return;
    this.#checkChange(change.index, before, meta.configuration);
  }

  /**
   * Log matching: two logs that have an entry with the same index and term are identical up to that entry. By
   * induction, it is enough to compare the entry itself and the term of the previous entry.
   */
  #checkMatching(id: NodeId, entry: Entry, previousTerm: Term): void {
    const key = entry.term * termStep + entry.index;
    const known = this.#written.get(key);
    if (known === undefined) {
      this.#written.set(key, { entry, previousTerm });
      return;
    }
    if (known.previousTerm !== previousTerm)
      this.violate(
        'log matching',
        `${id} has entry ${entry.index} of term ${entry.term} after one of term ${previousTerm}; elsewhere it follows one of term ${known.previousTerm}`,
      );
    if (known.entry !== entry && !isSameEntry(known.entry, entry))
      this.violate('log matching', `${id} has another entry ${entry.index} of term ${entry.term} than others`);
  }

  installed(id: NodeId, meta: ModelMeta): void {
    const { index } = meta.position;
    const committed = this.#committed[index];
    if (committed === undefined)
      this.violate(
        'snapshot of what is not committed',
        `${id} installed a snapshot at ${index}; committed is up to ${this.committedIndex}`,
      );
    else if (committed.term !== meta.term)
      this.violate(
        'snapshot of another history',
        `${id} installed a snapshot at ${index} of term ${meta.term}; committed there is term ${committed.term}`,
      );
    const expected = this.configurationAt(index);
    if (expected !== undefined && !isSameConfiguration(expected, meta.configuration))
      this.violate(
        'snapshot membership',
        `${id} installed a snapshot at ${index} with another configuration than is committed there`,
      );
    const record = this.records.get(id);
    if (record !== undefined) {
      record.configurations.push(meta.configuration);
      record.verified = index;
      record.told = index;
    }
    count(this.#coverage, 'snapshot: installed');
  }

  // --------------------------------------------------------------------------------------------------------------- messages

  sent(member: Watched, message: Message): void {
    const record = this.records.get(member.directory);
    if (record === undefined) return;
    const { id } = record;
    switch (message.type) {
      case 'vote':
        this.#checkVote(record, message.term, id);
        return;
      case 'voteReply':
        if (message.granted) this.#checkVote(record, message.term, message.to);
        return;
      case 'appendReply':
        if (!message.rejected) this.#checkAcknowledgement(record, message.term, message.index);
        return;
      case 'append':
      case 'heartbeat':
      case 'snapshot':
        if (message.type === 'snapshot') count(this.#coverage, 'snapshot: offered');
        if (message.type === 'append') this.#noteAppend(message);
        if (this.leaders.get(message.term) !== id) {
          // The member may have been elected in this very event.
          this.observe(member);
          if (this.leaders.get(message.term) !== id)
            this.violate(
              'only leaders lead',
              `${id} sent ${message.type} of term ${message.term}, which it does not lead`,
            );
        }
        return;
      case 'timeoutNow':
        if (member.status().transferTarget === message.to)
          this.#checkTransfer(record, directoryOf(message.to, message.toGeneration));
        else count(this.#coverage, 'transfer: removed leader names a successor');
        return;
      case 'removed':
        count(this.#coverage, 'membership: removed member told');
        return;
      default:
    }
  }

  /**
   * Checks that a vote is on disk before it is sent. A later term on disk also suffices, because it rules out another
   * vote in this term.
   */
  #checkVote({ directory: id, disk }: Remembered, term: Term, vote: NodeId): void {
    if (disk.hardState.term > term) this.#noteVote(term, id, vote, disk);
    else if (this.#votes.get(term)?.get(id)?.includes(vote) !== true)
      this.violate('vote before it is durable', `${id} votes for ${vote} in term ${term}, and that is not on its disk`);
  }

  /**
   * Records a vote, and checks that the member votes only once per term. A disk that was rolled back has forgotten
   * votes and may vote again; other checks verify that this does no harm.
   */
  #noteVote(term: Term, id: NodeId, vote: NodeId, { forgottenTerm }: SimulatedDisk): void {
    let votes = this.#votes.get(term);
    if (votes === undefined) {
      votes = new Map();
      this.#votes.set(term, votes);
    }
    const before = votes.get(id) ?? [];
    if (before.includes(vote)) return;
    if (before.length > 0 && term > forgottenTerm)
      this.violate('one vote a term', `${id} voted for ${before} and for ${vote} in term ${term}`);
    votes.set(id, [...before, vote]);
  }

  /**
   * Checks that the target of a leadership transfer has the leader's whole log (dissertation, section 3.10). Only the
   * entry that leaves a joint configuration may be missing, because the leader appends it even during a transfer.
   */
  #checkTransfer({ id, disk }: Remembered, to: NodeId): void {
    count(this.#coverage, 'transfer: told to campaign');
    const target = this.records.get(to)?.disk;
    if (target === undefined || target.logLost || target.requiredLogEnd !== null || target.isSetBack) return;
    // The target follows a later leader, which may have replaced entries, and ignores this message.
    if (target.hardState.term > disk.hardState.term) return;
    for (let index = target.lastIndex + 1; index <= disk.lastIndex; index += 1) {
      if (disk.entryAt(index)?.type !== 'configuration')
        return this.violate(
          'transfer to a lagging member',
          `${id} tells ${to} to campaign, which has entries up to ${target.lastIndex} of ${disk.lastIndex}`,
        );
    }
  }

  #noteAppend({ term, prevIndex, prevTerm, entries }: Append): void {
    this.#appended.set(term * termStep + prevIndex + entries.length, entries.at(-1)?.term ?? prevTerm);
  }

  /** Acknowledged entries must be on disk, and equal the leader's, even if that leader has been deposed since. */
  #checkAcknowledgement({ id, disk }: Remembered, term: Term, index: Index): void {
    if (disk.hardState.term < term)
      this.violate(
        'acknowledged before it is durable',
        `${id} acknowledges in term ${term}, and its disk is in term ${disk.hardState.term}`,
      );
    if (disk.lastIndex < index)
      return this.violate(
        'acknowledged before it is durable',
        `${id} acknowledges entry ${index}, and its disk ends at ${disk.lastIndex}`,
      );
    const leader = this.#leadingDirectories.get(term);
    const leaderDisk = leader === undefined ? undefined : this.records.get(leader)?.disk;
    const stored = leaderDisk?.hardState.term === term ? leaderDisk.termAt(index) : undefined;
    const expected = this.#appended.get(term * termStep + index) ?? stored;
    if (expected !== undefined && index > disk.point.index && expected !== disk.termAt(index))
      this.violate(
        'false acknowledgement',
        `${id} acknowledges entry ${index} to ${leader} in term ${term}; it has term ${disk.termAt(index)} there, the leader ${expected}`,
      );
  }

  delivered(member: Watched, message: Message): void {
    const record = this.records.get(member.directory);
    if (record === undefined) return;
    if ((message.toGeneration ?? 0) !== record.generation) return;
    const sender = directoryOf(message.from, message.generation);
    noteIncarnations(record, message);
    switch (message.type) {
      case 'preVoteReply':
        if (!message.granted) return;
        if (!record.preVotes.has(message.term)) record.preVotes.set(message.term, new Set());
        record.preVotes.get(message.term)?.add(sender);
        return;
      case 'timeoutNow':
        if (message.term >= member.term) record.toldToCampaignIn = message.term;
        return;
      case 'appendReply':
      case 'heartbeatReply':
        record.heardAt.set(sender, record.ticks);
        return;
      default:
    }
  }

  /** Called after `delivered`. Records the tick if the message came from the member's leader. */
  followed(member: Watched, message: Message): void {
    const { type, from, term, incarnation = 0, generation = 0, toGeneration = 0 } = message;
    if (type !== 'append' && type !== 'heartbeat' && type !== 'snapshot') return;
    const record = this.records.get(member.directory);
    if (record === undefined || member.leader !== from || member.term !== term) return;
    if (
      toGeneration !== record.generation ||
      incarnation < (record.incarnations.get(directoryOf(from, generation)) ?? 0)
    )
      return;
    // A member that knows of a later generation of the sender ignores this one.
    if (record.incarnations.has(directoryOf(from, generation + 1))) return;
    // The core ignores a sender that it knows to be removed, even if the snapshot with the removal is not on disk yet.
    if (!isRemovedBy(member.status().configuration, { id: from, generation })) record.leaderHeardAt = record.ticks;
  }

  /**
   * Whether the member must ignore this vote request, because it leads or has recently heard from its leader (leader
   * stickiness).
   */
  isHeldOff(member: Watched, message: Message): boolean {
    const record = this.records.get(member.directory);
    if (record === undefined || message.type !== 'vote' || message.transfer || message.term <= member.term)
      return false;
    if (member.role === 'leader') return true;
    return member.leader !== undefined && record.ticks - record.leaderHeardAt < this.#electionTimeoutTicks;
  }

  /** Checks the member's status against its disk, and that a leadership transfer ends in time. */
  #checkBeliefs(record: Remembered, member: Watched): void {
    const { id, disk } = record;
    const { stable, firstIndex, applied, configuration, transferTarget, timing } = member.status();
    if (stable > disk.lastIndex)
      this.violate(
        'believed durable',
        `${id} believes entries up to ${stable} to be durable, and its disk ends at ${disk.lastIndex}`,
      );
    const known = disk.model.meta()?.configuration;
    const isInstalling = firstIndex > disk.point.index + 1;
    // A full disk has rolled back the model's last transaction. The core still counts it as applied, and the member
    // applies it again from the log.
    const hasFallenBack = (disk.model.meta()?.position.index ?? 0) < applied;
    if (!isInstalling && !hasFallenBack && known !== undefined && !isSameConfiguration(known, configuration))
      this.violate('core and model', `${id}: its core and its model hold different configurations`);
    if (transferTarget === undefined) record.transferSince = undefined;
    else record.transferSince ??= record.ticks;
    // A pause during a sync looks like a slow disk, and a slow disk extends a transfer by the time of two syncs. The
    // first release reports no timing.
    const transferTicksMax = 2 * this.#electionTimeoutTicks + 2 * (timing?.syncTicks ?? 0) + 8;
    if (record.transferSince !== undefined && record.ticks - record.transferSince > transferTicksMax)
      this.violate(
        'transfer without end',
        `${id} has been handing leadership to ${transferTarget} for more than two election timeouts`,
      );
  }

  ticked(member: Watched): void {
    const record = this.records.get(member.directory);
    if (record === undefined) return;
    record.ticks += 1;
    if (member.role === 'leader') this.#checkDecides(record);
    if (record.ticks % 4 === 0) this.#checkBeliefs(record, member);
    if (member.role === 'leader' && record.role === 'leader') this.#checkQuorum(record, member);
  }

  /**
   * Checks that a leader without a quorum steps down (dissertation, section 6.2). The leader checks its quorum once per
   * election timeout, so it must have had a quorum at some tick of the last timeout. Each tick is evaluated with the
   * silence that was allowed at that tick, because the allowance shrinks when a slow disk recovers.
   */
  #checkQuorum(record: Remembered, member: Watched): void {
    const { ticks, directory, heardAt, leaderSince } = record;
    const timeoutTicks = this.#electionTimeoutTicks;
    const hasHeardWithin = (silentTicks: number): boolean =>
      leaderSince >= ticks - silentTicks ||
      this.#isQuorum(record, (voter) => voter === directory || (heardAt.get(voter) ?? 0) >= ticks - silentTicks);
    // With slow syncs, a leader tolerates as much silence as a checkpoint takes. The first release reports no timing.
    const checkpointTicks = (): number => Math.min(3 * (member.status().timing?.syncTicks ?? 0), 10 * timeoutTicks);
    // After pauses, it tolerates at most ten timeouts and a margin of one.
    const graceTicks = (): number => Math.min(member.status().timing?.graceTicks ?? 0, 11 * timeoutTicks);
    if (hasHeardWithin(timeoutTicks) || hasHeardWithin(Math.max(checkpointTicks(), graceTicks())))
      record.quorumAt = ticks;
    else if (ticks - record.quorumAt > timeoutTicks)
      this.violate('check-quorum', `${record.id} still leads, a whole election timeout after it lost its quorum`);
  }

  /** Checks that a leader steps down once it has applied its own removal (dissertation, section 4.2.2). */
  #checkDecides({ id, configurations }: Remembered): void {
    const configuration = configurations.at(-1);
    if (configuration === undefined) return;
    if (!configuration.voters.includes(id) && !configuration.votersOutgoing.includes(id))
      this.violate('removed leader steps down', `${id} still leads, and has applied that it is no voter any more`);
  }

  // ---------------------------------------------------------------------------------------------------------------- applied

  applied(member: Watched, entries: readonly AppliedEntry[]): void {
    const record = this.records.get(member.directory);
    for (const { outcome } of entries) {
      if (outcome.type !== 'configured' || record === undefined) continue;
      record.configurations.push(outcome.after);
      // A leader treats a member that was just added as active.
      record.leaderSince = record.ticks;
    }
    this.observe(member);
    for (const { index, term, outcome } of entries) {
      if (record !== undefined) this.#checkTold(record, index);
      const committed = this.#committed[index];
      if (committed === undefined || index > this.committedIndex) {
        this.violate(
          'applied before it is committed',
          `${member.id} applied entry ${index}; committed is up to ${this.committedIndex}`,
        );
        continue;
      }
      if (committed.term !== term)
        this.violate(
          'state machine safety',
          `${member.id} applied entry ${index} of term ${term}; committed there is term ${committed.term}`,
        );
      const text = describeOutcome(outcome);
      if (committed.outcome === undefined) {
        committed.outcome = text;
        this.#firstOutcome(index, outcome, record?.disk);
      } else if (committed.outcome !== text)
        this.violate(
          'state machine safety',
          `${member.id} came to "${text}" by entry ${index}; others to "${committed.outcome}"`,
        );
    }
  }

  /** Checks that each entry is reported as applied once and in order, even if the model has to apply it again. */
  #checkTold(record: Remembered, index: Index): void {
    if (index !== record.told + 1)
      this.violate('told once, in order', `${record.id} told of entry ${index} after entry ${record.told}`);
    record.told = index;
  }

  #firstOutcome(index: Index, outcome: Outcome, disk: SimulatedDisk | undefined): void {
    if (outcome.type === 'changed' && !outcome.repeated) {
      const { requestId } = outcome.change;
      if (this.requests.has(requestId))
        this.violate(
          'applied twice',
          `the request ${requestId} took effect at ${this.requests.get(requestId)} and at ${index}`,
        );
      this.#judged(requestId, true);
      this.requests.set(requestId, index);
    }
    if (outcome.type === 'refused') this.#refused(index, outcome.code, disk);
    if (outcome.type === 'restored') this.#restored(index, outcome.timeline);
    if (outcome.type === 'operation' && disk !== undefined)
      this.#surroundings.operationPut(disk.model, this.#committed[index]?.term ?? 0);
    if (outcome.type === 'changed' && outcome.repeated) count(this.#coverage, 'model: retry recognised');
    if (outcome.type === 'configured') this.#checkChange(index, outcome.before, outcome.after);
  }

  #refused(index: Index, code: string, disk: SimulatedDisk | undefined): void {
    const entry = disk?.entryAt(index);
    const command = entry?.type === 'normal' ? decodeCommand(entry.data) : undefined;
    // The model does not record a request that it refuses because writes are paused.
    if (code !== 'paused' && command !== undefined && 'requestId' in command) this.#judged(command.requestId, false);
  }

  /**
   * Records the first outcome of a request on this timeline. A request that also had an outcome on an earlier timeline
   * may now have an effect that was never reported to its client.
   */
  #judged(requestId: string, changed: boolean): void {
    if (this.#judgedNow.has(requestId)) return;
    const before = this.#judgedEarlier.get(requestId);
    if (before === true || (before === false && changed)) this.furtherEffects.push(requestId);
    this.#judgedNow.set(requestId, changed);
  }

  wasJudgedEarlier(requestId: string): boolean {
    return this.#judgedEarlier.has(requestId);
  }

  /**
   * Records a restore if the process replaced its model and crashed before reporting it. The entry counts as applied.
   */
  #restoredBeforeItDied(disk: SimulatedDisk): void {
    const position = disk.model.meta()?.position;
    if (position === undefined || position.timeline.epoch <= this.#epoch) return;
    const committed = this.#committed[position.index];
    if (committed !== undefined)
      committed.outcome ??= `restored as ${position.timeline.id}, epoch ${position.timeline.epoch}`;
    this.#restored(position.index, position.timeline);
  }

  #restored(index: Index, { id, epoch }: Timeline): void {
    if (epoch <= this.#epoch)
      this.violate('restore', `the restore at ${index} begins epoch ${epoch}, and there was ${this.#epoch} already`);
    this.#epoch = epoch;
    for (const requestId of this.requests.keys()) this.takenBack.add(requestId);
    this.requests.clear();
    for (const [requestId, changed] of this.#judgedNow)
      this.#judgedEarlier.set(requestId, changed || this.#judgedEarlier.get(requestId) === true);
    this.#judgedNow.clear();
    this.#surroundings.restored(id);
  }

  /**
   * Checks a membership change (dissertation, chapter 4). It must change one voter at a time or use a joint
   * configuration. A removed id may return only as a learner of its next generation.
   */
  #checkChange(index: Index, before: Configuration, after: Configuration): void {
    const found = this.#configurations.find((each) => each.index === index);
    if (found !== undefined) {
      if (!isSameConfiguration(found.configuration, after))
        this.violate('membership', `the change at ${index} has another outcome than a model has stored`);
      return;
    }
    const last = this.#configurations.at(-1);
    if (last !== undefined && !isSameConfiguration(last.configuration, before))
      this.violate(
        'membership',
        `the change at ${index} begins with another configuration than the last one ended with`,
      );
    this.#configurations.push({ index, configuration: after });
    if (after === before || isSameConfiguration(before, after))
      return count(this.#coverage, 'membership: change without effect');
    const members = [...after.voters, ...after.votersOutgoing, ...after.learners, ...after.learnersNext];
    const wasJoint = before.votersOutgoing.length > 0;
    const isJoint = after.votersOutgoing.length > 0;
    if (after.voters.length === 0) this.violate('membership', `nobody decides after entry ${index}`);
    const readmitted = before.removed.filter(
      (id) => after.learners.includes(id) && generationIn(after, id) > generationIn(before, id),
    );
    for (const id of readmitted) {
      this.#succeededAt.set(directoryOf(id, generationIn(before, id)), index);
      count(this.#coverage, 'rejoin: readmitted');
    }
    if (before.generations?.some(({ id, generation }) => generationIn(after, id) < generation))
      this.violate('membership', `a generation falls at ${index}`);
    if (members.some((id) => before.removed.includes(id) && !readmitted.includes(id)))
      this.violate('membership', `a removed id is a member again at ${index}`);
    if (before.removed.some((id) => !after.removed.includes(id) && !readmitted.includes(id)))
      this.violate('membership', `a removed id is forgotten at ${index}`);
    if (members.some((id) => after.removed.includes(id)))
      this.violate('membership', `a member counts as removed at ${index}`);
    const gone = [...before.voters, ...before.votersOutgoing, ...before.learners].filter((id) => !members.includes(id));
    if (gone.some((id) => !after.removed.includes(id)))
      this.violate('membership', `who left at ${index} is not remembered as removed`);
    if (after.learners.some((id) => after.voters.includes(id) || after.votersOutgoing.includes(id)))
      this.violate('membership', `somebody is voter and learner at ${index}`);
    if (wasJoint && isJoint) this.violate('membership', `a joint configuration followed a joint one at ${index}`);
    if (wasJoint && !isJoint && !isSameList(before.voters, after.voters))
      this.violate('membership', `leaving the joint configuration at ${index} changed the voters`);
    if (!wasJoint && isJoint && !isSameList(before.voters, after.votersOutgoing))
      this.violate('membership', `the outgoing half at ${index} is not the old configuration`);
    if (!wasJoint && !isJoint && differences(before.voters, after.voters) > 1)
      this.violate('membership', `more than one voter changed at ${index} without a joint configuration`);
    const what = isJoint
      ? after.autoLeave
        ? 'joint, left automatically'
        : 'joint, left explicitly'
      : wasJoint
        ? 'joint left'
        : differences(before.voters, after.voters) > 0
          ? 'one voter changed'
          : 'learners changed';
    count(this.#coverage, `membership: ${what}`);
  }

  configurationAt(index: Index): Configuration | undefined {
    for (let at = this.#configurations.length - 1; at >= 0; at -= 1) {
      const each = this.#configurations[at];
      if (each !== undefined && each.index <= index) return each.configuration;
    }
    return undefined;
  }

  get lastConfiguration(): Configuration | undefined {
    return this.#configurations.at(-1)?.configuration;
  }

  /** Called by the proposer when a leader accepts a change of membership. */
  changeAccepted(member: Watched, appliedIndex: Index, lastIndexBefore: Index): void {
    const record = this.records.get(member.directory);
    if (record === undefined) return;
    count(this.#coverage, 'membership: change accepted');
    if (this.#committed[member.commit]?.term !== member.term)
      this.violate(
        'change before a commit in the term',
        `${member.id} took a change on in term ${member.term}, in which it has committed nothing`,
      );
    for (let index = appliedIndex + 1; index <= lastIndexBefore; index += 1) {
      if (record.disk.entryAt(index)?.type === 'configuration')
        this.violate('one change at a time', `${member.id} took a change on while the one at ${index} is not applied`);
    }
  }
}

function noteIncarnations({ incarnations }: Remembered, message: Message): void {
  const { incarnation = 0 } = message;
  const from = directoryOf(message.from, message.generation);
  const known = (id: NodeId): number => incarnations.get(id) ?? 0;
  if (incarnation < known(from)) return;
  incarnations.set(from, incarnation);
  const pasts = 'pasts' in message ? (message.pasts ?? []) : [];
  for (const past of pasts) {
    const directory = directoryOf(past.id, past.generation);
    incarnations.set(directory, Math.max(past.life, known(directory)));
  }
}

/** Returns the name of one generation of an id. The checks treat each generation as a separate member. */
export function directoryOf(id: NodeId, generation = 0): string {
  return generation === 0 ? id : `${id}#${generation}`;
}

export function generationIn({ generations = [] }: Configuration, id: NodeId): number {
  return generations.find((each) => each.id === id)?.generation ?? 0;
}

export function isRemovedBy(
  configuration: Configuration,
  { id, generation }: Pick<Watched, 'id' | 'generation'>,
): boolean {
  const removedThrough = generationIn(configuration, id) - (configuration.removed.includes(id) ? 0 : 1);
  return generation <= removedThrough;
}

function isQuorumOf(configuration: Configuration, hasDirectory: (voter: string) => boolean): boolean {
  const { voters, votersOutgoing } = configuration;
  const has = (id: NodeId): boolean => hasDirectory(directoryOf(id, generationIn(configuration, id)));
  return isMajority(voters, has) && (votersOutgoing.length === 0 || isMajority(votersOutgoing, has));
}

function isMajority(voters: readonly NodeId[], has: (voter: NodeId) => boolean): boolean {
  let having = 0;
  for (const voter of voters) if (has(voter)) having += 1;
  return 2 * having > voters.length;
}

function differences(a: readonly NodeId[], b: readonly NodeId[]): number {
  return a.filter((id) => !b.includes(id)).length + b.filter((id) => !a.includes(id)).length;
}

function isSameList(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}

export function isSameConfiguration(a: Configuration, b: Configuration): boolean {
  return (
    a === b ||
    (isSameList(a.voters, b.voters) &&
      isSameList(a.votersOutgoing, b.votersOutgoing) &&
      isSameList(a.learners, b.learners) &&
      isSameList(a.learnersNext, b.learnersNext) &&
      isSameList(a.removed, b.removed) &&
      JSON.stringify(a.generations) === JSON.stringify(b.generations) &&
      a.autoLeave === b.autoLeave)
  );
}

function isSameEntry(a: Entry, b: Entry): boolean {
  if (a.type === 'normal')
    return b.type === 'normal' && a.data.length === b.data.length && a.data.every((byte, at) => byte === b.data[at]);
  return a.type === b.type;
}

function describeOutcome(outcome: Outcome): string {
  switch (outcome.type) {
    case 'changed':
      return `${outcome.change.type} ${outcome.change.entity.id} version ${outcome.change.entity.version} by ${outcome.change.requestId}${outcome.repeated ? ', repeated' : ''}`;
    case 'refused':
      return `refused ${outcome.code}`;
    case 'configured':
      return `voters ${outcome.after.voters.join()} outgoing ${outcome.after.votersOutgoing.join()} learners ${outcome.after.learners.join()} next ${outcome.after.learnersNext.join()} removed ${outcome.after.removed.join()}`;
    case 'operation':
      return `operation revision ${outcome.revision}`;
    case 'restored':
      return `restored as ${outcome.timeline.id}, epoch ${outcome.timeline.epoch}`;
    default:
      return outcome.type;
  }
}
