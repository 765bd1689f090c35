/**
 * Tracks the callers that are waiting for the outcome of a command or for a linearizable read. A request is rejected
 * immediately if this member cannot serve it.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ConfChange, Leadership, NodeId, Raft, Ready, Refusal } from '../../raft/index.js';
import type { Storage } from '../../storage/index.js';
import type { Applier } from '../applier.js';
import type { Clock } from '../clock.js';
import { type FullDisk, storageFull } from '../disk/full-disk.js';
import type { AppliedEntry, ProposalCallback, ReadCallback, ReplicaQueues } from '../replica.js';
import { PendingProposals, waitingMax } from './proposals.js';
import { PendingReads } from './reads.js';
import { asError } from './refusals.js';

export interface CallersOptions {
  readonly nodeId: NodeId;
  readonly storage: Pick<Storage, 'raft'>;
  readonly clock: Clock;
  readonly core: () => Raft;
  readonly applier: Applier;
  readonly fullDisk: FullDisk;
  readonly counters: { proposals: number; reads: number };
  /** Called with the latency of each committed proposal and the current time. */
  readonly committed: (latencyMs: number, nowMs: number) => void;
  /** Runs work, and stops the member if the work throws. Then schedules a turn if one is needed. */
  readonly guard: (work: () => void) => void;
}

export class Callers {
  readonly #options: CallersOptions;
  readonly #proposals: PendingProposals;
  readonly #reads = new PendingReads();
  #stopped = false;
  #counter = 0;

  constructor(options: CallersOptions) {
    this.#options = options;
    this.#proposals = new PendingProposals(options.clock, options.committed);
  }

  get queues(): ReplicaQueues {
    return { proposals: this.#proposals.size, proposalsMax: waitingMax, reads: this.#reads.size };
  }

  /** Proposes a command, which a follower forwards to the leader. `callback` is called exactly once. */
  propose(data: Uint8Array, callback: ProposalCallback): void {
    if (this.#refuseEarly(callback)) return;
    this.#options.counters.proposals += 1;
    const proposalId = this.#nextId();
    this.#options.guard(() => {
      const result = this.#options.core().propose([data], proposalId);
      if (!result.ok) callback({ ok: false, error: this.#refusal(result) });
      else if (result.forwarded) this.#proposals.forwarded(proposalId, callback);
      else this.#proposals.await(result.index, result.term, callback);
    });
  }

  /**
   * Proposes a membership change. Leader only. `callback` is called when the change has been applied on this member.
   */
  proposeConfChange(change: ConfChange, callback: ProposalCallback): void {
    if (this.#refuseEarly(callback)) return;
    this.#options.guard(() => {
      const result = this.#options.core().proposeConfChange(change);
      if (result.ok) this.#proposals.await(result.index, result.term, callback);
      else callback({ ok: false, error: this.#refusal(result) });
    });
  }

  /** Calls back when the model contains everything that was committed before this call (a linearizable read). */
  read(callback: ReadCallback): void {
    if (this.#stopped) return callback(new QuorateError('stopping'));
    this.#options.counters.reads += 1;
    this.#options.guard(() => this.#reads.take(callback));
  }

  #refuseEarly(callback: ProposalCallback): boolean {
    const error = this.#stopped
      ? new QuorateError('stopping')
      : this.#options.fullDisk.isFull
        ? storageFull(this.#options.core().status(), 'refused')
        : this.#proposals.full
          ? new QuorateError('overloaded')
          : undefined;
    if (error !== undefined) callback({ ok: false, error });
    return error !== undefined;
  }

  #refusal(refusal: Refusal<string>): QuorateError {
    return refusal.code === 'storage-full' ? storageFull(this.#options.core().status(), 'refused') : asError(refusal);
  }

  /** Whether there are queued reads that the next turn must pass to the core. */
  get anyDue(): boolean {
    return this.#reads.anyTaken;
  }

  /** Passes the queued reads to the core. */
  ask(): void {
    if (this.#reads.anyTaken) this.#askToRead();
  }

  /** All reads of one turn share one ReadIndex request. */
  #askToRead(): void {
    const requestId = this.#nextId();
    const result = this.#options.core().readIndex(requestId);
    this.#reads.sent(requestId, result.ok ? null : asError(result));
  }

  settle(ready: Ready): void {
    for (const { requestId, result } of ready.readResults) {
      // This read needs entries that do not fit on the full disk, so another member has to serve it.
      const outOfReach = result.ok && result.index > this.#options.fullDisk.reach;
      if (outOfReach) this.#reads.refused(requestId, new QuorateError('behind'));
      else if (result.ok) this.#reads.confirmed(requestId, result.index);
      else this.#reads.refused(requestId, asError(result));
    }
    this.#reads.answer(this.#options.applier.appliedIndex);
    for (const { proposalId, result } of ready.proposalResults) {
      if (!result.ok) this.#proposals.refused(proposalId, asError(result));
      else {
        const own = { applied: this.#options.applier.toldIndex, term: this.#options.core().term };
        this.#proposals.appended(proposalId, result.index, result.term, own);
      }
    }
  }

  applied(entries: readonly AppliedEntry[]): void {
    for (const entry of entries) this.#proposals.applied(entry);
  }

  answerReads(): void {
    this.#reads.answer(this.#options.applier.appliedIndex);
  }

  leadershipChanged(leadership: Leadership): void {
    this.#proposals.leadershipChanged(leadership);
    if (leadership.leader === undefined) this.#reads.leaderGone();
  }

  /**
   * Fails the waiting commands with `storage-full`. No quorum can store them, so their callers could otherwise wait
   * forever.
   */
  refuseWaiting(): void {
    this.#proposals.refuseWaiting(storageFull(this.#options.core().status(), 'waiting'));
  }

  fail(error: QuorateError): void {
    this.#proposals.fail(error);
    this.#reads.fail(error);
  }

  stop(): void {
    this.#stopped = true;
    this.fail(new QuorateError('stopping'));
  }

  #nextId(): string {
    this.#counter += 1;
    return `${this.#options.nodeId}.${this.#options.storage.raft.incarnation()}.${this.#counter}`;
  }
}
