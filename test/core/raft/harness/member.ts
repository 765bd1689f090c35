/**
 * One member with a test driver: the core, a disk, a state machine, and the Readies that are being written. Nothing
 * happens automatically. The test decides when a Ready is taken and when it becomes durable.
 */
import {
  type Entry,
  type Message,
  type NodeId,
  type ProposalResult,
  Raft,
  type RaftLimits,
  type ReadResult,
  type Ready,
  type SnapshotMeta,
} from '../../../../node/raft/index.js';
import { Disk } from './disk.js';
import { bootstrapLog } from './driver.js';
import { apply, blankMachine, type Machine } from './machine.js';

/** The observer of a member's actions. */
export interface Surroundings {
  send(message: Message): void;
  /** Called when a Ready was taken, before any of it is durable. */
  taken(member: Member, ready: Ready): void;
  applied(member: Member, entry: Entry): void;
  installed(member: Member, meta: SnapshotMeta): void;
}

export interface MemberOptions {
  readonly id: NodeId;
  /** The initial voters. Set only on the founding members. */
  readonly founders?: readonly NodeId[];
  /** The disk at the start; empty by default. */
  readonly disk?: Disk;
  readonly machine?: Machine;
  readonly random: () => number;
  readonly limits: Partial<RaftLimits>;
  /** Whether each start gets an incarnation number that the other members record; see `node/raft/data-loss.ts`. */
  readonly hasIncarnations?: boolean;
  readonly surroundings: Surroundings;
}

export class Member {
  readonly id: NodeId;
  disk: Disk;
  raft: Raft;
  machine: Machine;
  /** The state machine as it would be found after a crash: it may lag behind the log. */
  durableMachine: Machine;
  /** A fetched snapshot that waits until the core asks for its installation. */
  staged: Machine | undefined;
  readonly pending: Ready[] = [];
  readonly reads: ReadResult[] = [];
  readonly proposals: ProposalResult[] = [];
  snapshotOffer: Ready['snapshotOffer'];
  removedNotice: Ready['removed'];
  up = true;
  /** While true, no Ready becomes durable. */
  diskHangs = false;
  readonly #options: MemberOptions;

  constructor(options: MemberOptions) {
    this.#options = options;
    this.id = options.id;
    this.disk = options.disk ?? new Disk();
    this.machine = options.machine ?? blankMachine;
    this.durableMachine = this.machine;
    if (options.founders) this.disk.store(bootstrapLog(options.founders));
    this.raft = this.#start();
  }

  /** Takes a Ready, and sends the messages that need no sync. Returns false if there is nothing to do. */
  take(): boolean {
    const ready = this.up ? this.raft.ready() : undefined;
    if (!ready) return false;
    this.pending.push(ready);
    this.#options.surroundings.taken(this, ready);
    for (const message of ready.messages) this.#options.surroundings.send(message);
    this.reads.push(...ready.readResults);
    this.proposals.push(...ready.proposalResults);
    this.snapshotOffer = ready.snapshotOffer ?? this.snapshotOffer;
    this.removedNotice = ready.removed ?? this.removedNotice;
    return true;
  }

  /** Makes the oldest Ready durable, sends its `messagesAfterPersist`, and applies its committed entries. */
  persist(): boolean {
    const ready = this.diskHangs ? undefined : this.pending.shift();
    if (!ready) return false;
    const { surroundings } = this.#options;
    this.disk.store(ready);
    if (ready.snapshot) this.#install(ready.snapshot);
    this.raft.persisted(ready);
    for (const message of ready.messagesAfterPersist) surroundings.send(message);
    for (const entry of ready.committedEntries) {
      this.machine = apply(this.machine, entry);
      surroundings.applied(this, entry);
    }
    const last = ready.committedEntries.at(-1);
    if (last) this.raft.applied(last.index);
    return true;
  }

  /** Handles Readies until none is left. */
  work(): boolean {
    let worked = false;
    while (this.take() || this.persist()) worked = true;
    return worked;
  }

  /** Offers the core a complete snapshot of another member's state machine. */
  receiveSnapshot(machine: Machine): void {
    this.staged = machine;
    const { applied: index, term, configuration } = machine;
    if (!this.raft.installSnapshot({ index, term, configuration })) this.staged = undefined;
    this.snapshotOffer = undefined;
  }

  /** Syncs the state machine, and compacts the log up to it, except for the last `tail` entries. */
  checkpoint(tail: number): void {
    this.durableMachine = this.machine;
    this.disk.compact(this.machine.applied - tail);
  }

  /** Stops the member, and discards everything that is not durable. */
  crash(): void {
    this.up = false;
    this.pending.length = 0;
    this.staged = undefined;
    this.snapshotOffer = undefined;
    this.machine = this.durableMachine;
  }

  restart(): void {
    this.raft = this.#start();
    this.up = true;
  }

  #start(): Raft {
    const { id, random, limits } = this.#options;
    const { applied, configuration } = this.machine;
    const { disk } = this;
    return new Raft({
      id,
      log: disk,
      hardState: disk.hard,
      applied,
      configuration,
      ...(disk.requiredLogEnd === undefined ? {} : { requiredLogEnd: disk.requiredLogEnd }),
      ...(this.#options.hasIncarnations === true ? disk.beginIncarnation() : {}),
      random,
      limits,
    });
  }

  #install(meta: SnapshotMeta): void {
    if (this.staged?.applied !== meta.index) throw new Error(`no snapshot of ${meta.index} is staged`);
    this.machine = this.staged;
    this.durableMachine = this.staged;
    this.staged = undefined;
    this.#options.surroundings.installed(this, meta);
  }
}
