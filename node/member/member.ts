/**
 * One running member, which drives the Raft core with a clock, storage and a transport. Its `Applier` applies committed
 * entries to the model, and its `Callers` tracks the requests that wait for an outcome.
 *
 * One turn of the loop handles all input that has arrived. It sends the messages that need not wait for the write,
 * stores everything in one transaction, sends the replies that depend on that write, and applies committed entries.
 * `node/raft/index.ts` specifies this order. Only the disk can block a turn. If the disk is slow, syncs move to the
 * background and turns continue (`BackgroundWrites`).
 */

import { QuorateError } from '../../messaging/wire/errors.js';
import { supportedVersions, type VersionRange } from '../../messaging/wire/protocol.js';
import { refuseGatesBeyond } from '../model/index.js';
import {
  type ConfChange,
  emptyConfiguration,
  generationOf,
  type Index,
  type Leadership,
  type Message,
  type NodeId,
  type ProgressView,
  Raft,
  type RaftLimits,
  type RaftStatus,
  type Ready,
} from '../raft/index.js';
import type { Identity, StagedSnapshot, Storage } from '../storage/index.js';
import { Applier } from './applier.js';
import { Callers } from './callers/index.js';
import { asError } from './callers/refusals.js';
import type { Clock, Scheduler } from './clock.js';
import { BackgroundWrites } from './disk/background-writes.js';
import type { CompactionLimits } from './disk/compaction.js';
import { FullDisk, isStorageFull, writeWhenRoom } from './disk/full-disk.js';
import { handOverWhenFull } from './disk/hand-over.js';
import { LogWriter } from './disk/log-writer.js';
import { SyncWatch } from './disk/sync-watch.js';
import { ElectionTimeout, type TimeoutOptions } from './election-timeout.js';
import { LatencyWindow } from './latency.js';
import type {
  AppliedEntry,
  ProposalCallback,
  ReadCallback,
  Replica,
  ReplicaListener,
  ReplicaQueues,
} from './replica.js';
import type { SnapshotFetcher } from './snapshot-transfer.js';
import { StalledWrites } from './stalled-writes.js';
import { Ticker } from './ticker.js';
import { defaultTiming, electionBackoffMsMax, proofEveryMs } from './timing.js';
import type { Transport } from './transport/index.js';

export type { AppliedEntry, ProposalOutcome } from './replica.js';

export interface MemberListener extends ReplicaListener {
  /** Called when the cluster has removed this member. */
  removed(by: NodeId): void;
  snapshotInstalled(index: Index): void;
  compacted(firstIndex: Index): void;
}

export interface MemberOptions extends TimeoutOptions {
  /** The identity to store with the first snapshot, on a directory that has none yet. */
  readonly identity: () => Identity;
  readonly storage: Storage;
  readonly transport: Transport;
  readonly snapshots: SnapshotFetcher;
  readonly scheduler: Scheduler;
  /** A random number in [0, 1). */
  readonly random: () => number;
  readonly listener: MemberListener;
  readonly compaction?: CompactionLimits;
  readonly limits?: Partial<RaftLimits>;
  /**
   * Forces background syncs. For the simulator, where writes take no time on the member's clock and so never appear
   * slow.
   */
  readonly alwaysSyncsInBackground?: boolean;
  /** Protocol versions that this controller understands; default: those of this build. */
  readonly protocol?: VersionRange;
}

export interface HeardLeader {
  readonly id: NodeId;
  /** Monotonic time at which the last message from this leader arrived. */
  readonly atMs: number;
  /** Monotonic time at which this leader asked this member to take over, if it did. */
  readonly handedOverAtMs: number | undefined;
}

function heardNow({ from, type }: Message, clock: Clock, before: HeardLeader | undefined): HeardLeader {
  const atMs = clock.monotonicMs();
  const handedOverAtMs = type === 'timeoutNow' ? atMs : before?.id === from ? before.handedOverAtMs : undefined;
  return { id: from, atMs, handedOverAtMs };
}

/**
 * Interval between commits of the model to its file. A crash loses at most the changes of one interval, which are then
 * replayed from the log.
 */
const commitModelEveryMs = 500;

export class Member implements Replica {
  readonly core: Raft;
  readonly timeout: ElectionTimeout;
  readonly commitLatency = new LatencyWindow();
  readonly syncLatency = new LatencyWindow();
  readonly counters = {
    proposals: 0,
    committed: 0,
    turns: 0,
    syncs: 0,
    reads: 0,
    elections: 0,
    leaderChanges: 0,
    snapshotsInstalled: 0,
  };
  readonly #options: MemberOptions;
  readonly #fullDisk: FullDisk;
  readonly #syncWatch: SyncWatch;
  readonly #writer: LogWriter;
  readonly #background: BackgroundWrites;
  readonly #applier: Applier;
  readonly #callers: Callers;
  #turnScheduled = false;
  #inTurn = false;
  #stopped = false;
  #lastLeader: NodeId | undefined;
  #heardLeader: HeardLeader | undefined;
  #ticker: Ticker | undefined;
  #stopCommitting: (() => void) | undefined;
  #stalledWrites: StalledWrites | undefined;

  constructor(options: MemberOptions) {
    this.#options = options;
    const { storage, timing = defaultTiming } = options;
    const protocol = options.protocol ?? supportedVersions;
    refuseGatesBeyond(storage.model, protocol);
    const meta = storage.model.meta();
    this.timeout = new ElectionTimeout({ ...options, core: () => this.core, slowSyncMs: () => this.slowSyncMs });
    this.#fullDisk = new FullDisk({
      clock: options.clock,
      store: (ready) => this.#storeHeld(ready),
      modelIndex: () => this.appliedIndex,
      committedIndex: () => this.#applier.reachableIndex,
      replay: (through) => this.#applier.replay(through),
      commitModel: () => storage.model.commit(),
      writable: (writable) => this.core.setWritable(writable),
      changed: (full) => this.#onFullDisk(full),
      failedAgain: (number) =>
        this.#guard(() => handOverWhenFull(this.core, options, this.#fullDisk.isLogFull, number)),
      failed: (error) => this.#fail(error),
    });
    this.#syncWatch = new SyncWatch({
      clock: options.clock,
      probe: storage.raft.background?.probe,
      changed: (isSlow, syncMs) => options.listener.diskSlow?.(isSlow, syncMs),
      failed: (error) => this.#fail(error),
    });
    this.#writer = new LogWriter({
      ...options,
      syncWatch: this.#syncWatch,
      stability: this.timeout.stability,
      counters: this.counters,
      syncLatency: this.syncLatency,
    });
    this.#background = new BackgroundWrites({
      write: (ready) => this.#writer.persistInBackground(ready),
      durable: (ready) => this.#acknowledge(ready),
      refused: (ready, error) => (isStorageFull(error) ? this.#fullDisk.hold(ready) : this.#fail(error)),
      failed: (error) => this.#fail(error),
      guard: (work) => this.#guard(work),
    });
    this.#applier = new Applier({
      ...options,
      protocol,
      fullDisk: this.#fullDisk,
      counters: this.counters,
      core: () => this.core,
      offer: (snapshot) => this.#offer(snapshot),
      applied: (entries) => this.#onApplied(entries),
      replaced: (index) => this.#onReplaced(index),
      compacted: (firstIndex) => options.listener.compacted(firstIndex),
      answerReads: () => this.#callers.answerReads(),
      attempt: (work) => this.#attempt(work),
      guard: (work) => this.#guard(work),
      failed: (error) => this.#fail(error),
    });
    this.#callers = new Callers({
      ...options,
      applier: this.#applier,
      fullDisk: this.#fullDisk,
      counters: this.counters,
      core: () => this.core,
      committed: (latencyMs, nowMs) => this.commitLatency.add(latencyMs, nowMs),
      guard: (work) => this.#guard(work),
    });
    this.core = new Raft({
      id: options.nodeId,
      generation: options.identity().generation,
      log: storage.raft,
      hardState: storage.raft.hardState(),
      requiredLogEnd: storage.raft.requiredLogEnd() ?? undefined,
      incarnation: { number: storage.raft.incarnation(), continues: storage.raft.incarnationBefore() },
      pasts: storage.raft.pasts(),
      applied: this.appliedIndex,
      configuration: meta?.configuration ?? emptyConfiguration,
      random: options.random,
      limits: {
        heartbeatTicks: timing.heartbeatTicks,
        electionTimeoutTicks: timing.electionTimeoutTicks,
        electionBackoffTicksMax: Math.ceil(electionBackoffMsMax / timing.tickMs),
        proofTicksMax: Math.ceil(proofEveryMs / timing.tickMs),
        commitNoticeTicks: 1,
        ...options.limits,
      },
    });
  }

  /** Starts receiving messages and ticking. */
  start(): void {
    const { transport, clock, timing = defaultTiming } = this.#options;
    const tick = (): void =>
      this.#guard(() => {
        this.timeout.adjust(timing.tickMs);
        this.core.tick();
      });
    const ticker = new Ticker({ clock, timing, tick, quietTicks: () => this.core.quietTicks() });
    this.#ticker = ticker;
    transport.receive((message) => {
      if (message.from === this.core.leader) this.#heardLeader = heardNow(message, clock, this.#heardLeader);
      ticker.catchUp(() => this.#guard(() => this.core.step(message)));
      this.timeout.stability.heard(message, this.core.leader);
    });
    this.#stopCommitting = clock.every(commitModelEveryMs, () => this.#attempt(() => this.#applier.commitModel()));
    this.#stalledWrites = new StalledWrites({
      clock,
      tickMs: timing.tickMs,
      electionTimeoutTicks: timing.electionTimeoutTicks,
      status: () => this.status(),
      // Stalled writes have their own allowance for slow disks.
      graceMs: () => this.timeout.allowanceMs(0),
      renew: () => transport.renew?.(),
      yieldTo: (id) => this.#guard(() => this.core.yieldTo(id)),
      changed: (stalled) => this.#options.listener.writesStalled?.(stalled),
      refuseWaiting: () => this.#callers.refuseWaiting(),
    });
    this.#wake();
  }

  /** Stops immediately. Waiting callers get the error `stopping`. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#ticker?.stop();
    this.#stopCommitting?.();
    this.#stalledWrites?.stop();
    this.#fullDisk.stop();
    this.#syncWatch.stop();
    this.#applier.stop();
    this.#options.snapshots.cancel();
    this.#callers.stop();
  }

  get appliedIndex(): Index {
    return this.#applier.appliedIndex;
  }

  /** The last leader that this member followed; undefined if it has followed none since the start. */
  get heardLeader(): HeardLeader | undefined {
    return this.#heardLeader;
  }

  get queues(): ReplicaQueues {
    return this.#callers.queues;
  }

  leadership(): Leadership {
    const { role, term, leader } = this.core;
    return { role, term, leader };
  }

  status(): RaftStatus {
    const status = this.core.status();
    if (status.role !== 'leader' || !this.#background.isBusy) return status;
    // Followers may commit without the leader's disk, but the leader answers no write before its own sync has returned.
    const syncingTicks = Math.floor(this.#syncWatch.runningMs / (this.#options.timing ?? defaultTiming).tickMs);
    return { ...status, stalledTicks: Math.max(status.stalledTicks, syncingTicks) };
  }

  get slowSyncMs(): number {
    return this.#syncWatch.syncMs;
  }

  progressOf(id: NodeId): ProgressView | undefined {
    return this.core.status().progress.find((each) => each.id === id);
  }

  propose(data: Uint8Array, callback: ProposalCallback): void {
    this.#callers.propose(data, callback);
  }

  proposeConfChange(change: ConfChange, callback: ProposalCallback): void {
    this.#callers.proposeConfChange(change, callback);
  }

  read(callback: ReadCallback): void {
    this.#callers.read(callback);
  }

  whenApplied(index: Index, callback: () => void): () => void {
    return this.#applier.whenApplied(index, callback);
  }

  transferLeadership(target?: NodeId): QuorateError | null {
    const result = this.core.transferLeadership(target);
    this.#wake();
    return result.ok ? null : asError(result);
  }

  campaign(): void {
    this.#guard(() => this.core.campaign());
  }

  setPriorities(priorities: ReadonlyMap<NodeId, number>): void {
    this.timeout.setPriorities(priorities);
    this.core.setPriorities(priorities);
  }

  /** Called after a reconnect. Messages in flight were lost, so the leader probes each follower until it replies. */
  connectionRestored(): void {
    this.timeout.stability.disconnected();
    this.#guard(() => {
      for (const { id } of this.core.status().progress)
        if (id !== this.#options.nodeId) this.core.reportUnreachable(id);
    });
  }

  // ------------------------------------------------------------------------------------------------------------ the turn

  /**
   * Runs work, and then schedules a turn if one is needed. If the work throws, for example on a violated invariant, the
   * member stops and sends nothing more.
   */
  #guard(work: () => void): void {
    this.#attempt(work);
    this.#wake();
  }

  #attempt(work: () => void): void {
    if (this.#stopped) return;
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #wake(): void {
    if (this.#turnScheduled || this.#inTurn || this.#stopped) return;
    if (!this.core.hasReady() && !this.#callers.anyDue) return;
    this.#turnScheduled = true;
    this.#options.scheduler.turn(() => {
      this.#turnScheduled = false;
      this.#attempt(() => this.#beginTurn());
    });
  }

  #beginTurn(): void {
    this.#inTurn = true;
    this.counters.turns += 1;
    this.#callers.ask();
    this.#takeReady();
  }

  #takeReady(): void {
    // A write may have failed earlier in this turn. Storing a later Ready would mark that write's entries as durable.
    if (this.#stopped) return;
    const ready = this.core.ready();
    if (ready === undefined) {
      this.#inTurn = false;
      this.#ticker?.review();
      this.#wake();
      return;
    }
    if (ready.leadership !== undefined) this.#onLeadership(ready.leadership);
    this.#handle(ready);
  }

  #handle(ready: Ready): void {
    if (this.#fullDisk.isLogFull) return this.#goOnWithoutDisk(ready, () => this.#fullDisk.hold(ready));
    const { isBusy } = this.#background;
    if (isBusy && ready.snapshot !== undefined)
      return this.#background.whenIdle(() => this.#attempt(() => this.#handle(ready)));
    if (isBusy || this.#writer.beginsInBackground(ready))
      return this.#goOnWithoutDisk(ready, () => this.#background.add(ready));
    if (!ready.mustSync && ready.snapshot === undefined) return this.#finishUnsynced(ready);
    // Send before writing to disk, so that the followers write in parallel with this member.
    this.#send(ready.messages);
    this.#then(() => {
      this.#store(ready);
    });
  }

  #store(ready: Ready): void {
    // `#attempt` is needed because the member may have stopped while a snapshot was being installed.
    const whenFull = (error: unknown): void =>
      this.#attempt(() => (isStorageFull(error) ? this.#holdBack(ready) : this.#fail(error)));
    if (ready.snapshot !== undefined) {
      this.#applier.install(ready, ready.snapshot.index).then(() => this.#then(() => this.#finish(ready)), whenFull);
      return;
    }
    try {
      this.#writer.persist(ready);
    } catch (error) {
      return whenFull(error);
    }
    this.#finish(ready);
  }

  /** Handles a Ready that needs no sync. Waiting callers are answered first, and then the messages are sent. */
  #finishUnsynced(ready: Ready): void {
    this.#writer.persist(ready);
    this.core.persisted(ready);
    this.#applier.apply(ready);
    this.#settle(ready);
    this.#send(ready.messages);
    this.#send(ready.messagesAfterPersist);
    this.#takeReady();
  }

  #acknowledge(durable: Ready): void {
    this.core.persisted(durable);
    this.#send(durable.messagesAfterPersist);
  }

  /** Completes a Ready whose contents are durable. */
  #finish(ready: Ready): void {
    this.#acknowledge(ready);
    this.#then(() => {
      this.#applier.apply(ready);
      this.#settle(ready);
      this.#takeReady();
    });
  }

  // -------------------------------------------------------------------------------------------------- a full or slow disk

  /**
   * Handles a Ready that did not fit on the disk. Its `messagesAfterPersist` are held back. Its committed entries were
   * stored by earlier writes, so they are applied.
   */
  #holdBack(ready: Ready): void {
    this.#fullDisk.hold(ready);
    this.#applier.apply(ready);
    this.#settle(ready);
    this.#takeReady();
  }

  /**
   * Handles a Ready without waiting for the disk. Heartbeats and reads continue, because they do not depend on stored
   * data. `storeLater` queues the rest of the Ready.
   */
  #goOnWithoutDisk(ready: Ready, storeLater: () => void): void {
    this.#send(ready.messages);
    const wantsDisk =
      ready.hardState !== undefined ||
      ready.entries.length > 0 ||
      ready.snapshot !== undefined ||
      ready.requiredLogEnd !== undefined ||
      ready.pasts !== undefined;
    if (wantsDisk || ready.messagesAfterPersist.length > 0) storeLater();
    if (this.#stopped) return;
    this.#applier.apply(ready);
    this.#settle(ready);
    this.#takeReady();
  }

  async #storeHeld(held: Ready): Promise<void> {
    if (held.snapshot === undefined) this.#writer.persist(held);
    else await this.#applier.install(held, held.snapshot.index);
    this.#acknowledge(held);
  }

  #onFullDisk(full: boolean): void {
    this.#options.listener.storageFull?.(full);
    if (full) return;
    this.#guard(() => this.#callers.answerReads());
  }

  /** Runs the step when the messages sent so far have left the process. */
  #then(step: () => void): void {
    this.#options.scheduler.afterSend(() => this.#attempt(step));
  }

  /**
   * Sends messages, unless the member has stopped. It can stop in the middle of a turn, because its log was left behind
   * by a recovery or an invariant was violated.
   */
  #send(messages: readonly Message[]): void {
    if (this.#stopped) return;
    for (const message of messages) this.#options.transport.send(message);
  }

  #onApplied(entries: readonly AppliedEntry[]): void {
    this.#callers.applied(entries);
    this.#options.listener.applied(entries);
  }

  /**
   * Called when a snapshot has replaced the model. Waiting callers fail, because it is unknown whether the snapshot
   * includes their proposals.
   */
  #onReplaced(index: Index): void {
    this.#callers.fail(new QuorateError('leadership-lost'));
    this.#options.listener.snapshotInstalled(index);
  }

  #offer(snapshot: StagedSnapshot['snapshot']): boolean {
    const isTaken = this.core.installSnapshot(snapshot);
    this.#wake();
    return isTaken;
  }

  #settle(ready: Ready): void {
    this.#callers.settle(ready);
    if (ready.snapshotOffer !== undefined) this.#fetchSnapshot(ready.snapshotOffer);
    if (ready.supersededBy !== undefined) this.#giveWay(ready.supersededBy);
    if (ready.removed !== undefined) this.#onRemoved(ready.removed);
  }

  /**
   * Stops this member, because a later incarnation has used the same id. The error has `mayBeEnded` set if that
   * incarnation may belong to an earlier process whose clock was ahead, and not to another running process.
   */
  #giveWay(incarnation: number): void {
    const { storage, nodeId, clock } = this.#options;
    storage.raft.beginAfter(incarnation);
    const details = { mayBeEnded: incarnation > clock.now() || !this.core.hasPromised };
    this.#fail(
      new QuorateError('id-in-use', `another process has used the id ${nodeId} with a later start time`, { details }),
    );
  }

  #onRemoved(removal: NonNullable<Ready['removed']>): void {
    const { storage, clock, listener } = this.#options;
    writeWhenRoom(clock, () => {
      if (!this.#stopped) storage.raft.markRemoved(removal);
    });
    // A removed member receives no more entries, so waiting proposals would never complete. Only the other members know
    // whether they were committed.
    this.#callers.fail(new QuorateError('leadership-lost'));
    listener.removed(removal.by);
  }

  #onLeadership(leadership: Leadership): void {
    if (leadership.role === 'candidate') this.counters.elections += 1;
    if (leadership.leader !== undefined && leadership.leader !== this.#lastLeader) {
      this.#lastLeader = leadership.leader;
      this.counters.leaderChanges += 1;
    }
    this.timeout.stability.leadershipChanged(leadership);
    this.#stalledWrites?.setLeading(leadership.role === 'leader');
    this.#callers.leadershipChanged(leadership);
    this.#options.listener.leadership(leadership);
  }

  #fail(error: unknown): void {
    if (this.#stopped) return;
    this.stop();
    this.#options.listener.failed(error);
  }

  // --------------------------------------------------------------------------------------------- snapshots and compaction

  #fetchSnapshot({ leader, generation = 0, index }: NonNullable<Ready['snapshotOffer']>): void {
    const { snapshots, storage } = this.#options;
    const offeredInTerm = this.core.term;
    snapshots.fetch(leader, index, (staged) => {
      this.#guard(() => {
        // Snapshot requests reach every directory that uses the leader's id, and a blank member cannot tell their logs
        // apart. Check that the snapshot is from the leader's generation.
        const isLeaders = generationOf(staged.snapshot.configuration, leader) === generation;
        // The leader may have been recovered since its offer. That begins another log, always in a later term.
        const mayBeOtherLog = storage.model.meta() === undefined && staged.snapshot.term > offeredInTerm;
        if (!isLeaders || mayBeOtherLog || !this.core.installSnapshot(staged.snapshot)) snapshots.discard();
      });
    });
  }

  /** Compacts the log up to the position of the model. Resolves to the new first index. */
  compact(): Promise<Index> {
    return this.#applier.compact();
  }
}
