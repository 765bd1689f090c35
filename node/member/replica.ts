/**
 * The interface of the replica that maintains this controller's model: either the Raft member of a cluster
 * (`member.ts`), or a standalone controller (`standalone.ts`). Code that only writes, reads and waits does not need to
 * know which one it uses.
 */
import type { QuorateError } from '../../messaging/wire/errors.js';
import type { ConfChange, Entry, Index, Leadership, NodeId, RaftStatus } from '../raft/index.js';
import type { AppliedEntry, ProposalCallback } from './callers/proposals.js';
import type { ReadCallback } from './callers/reads.js';
import type { LatencyWindow } from './latency.js';

export type { AppliedEntry, ProposalCallback, ProposalOutcome } from './callers/proposals.js';
export type { ReadCallback } from './callers/reads.js';

/** Events of a replica. The listener is called in the turn in which they happen, and must not throw. */
export interface ReplicaListener {
  applied(entries: readonly AppliedEntry[]): void;
  leadership(leadership: Leadership): void;
  /** Called when the disk becomes full, or has room again. While it is full, writes are rejected and reads continue. */
  storageFull?(full: boolean): void;
  /** Called when the syncs of the disk have become slow, or are fast again. */
  diskSlow?(isSlow: boolean, syncMs: number): void;
  /** Called on a leader when its entries stop being committed although followers respond, and when commits resume. */
  writesStalled?(stalled: boolean): void;
  /**
   * Called when the replica has stopped, because the disk failed or an invariant was violated. It sends and stores
   * nothing after this.
   */
  failed(error: unknown): void;
}

export interface ReplicaQueues {
  /** Number of proposals that have no outcome yet. */
  readonly proposals: number;
  readonly proposalsMax: number;
  readonly reads: number;
}

export interface Replica {
  readonly appliedIndex: Index;
  readonly commitLatency: LatencyWindow;
  readonly syncLatency: LatencyWindow;
  /** Duration of the slowest recent sync, finished or not; 0 if all were fast. */
  readonly slowSyncMs: number;
  readonly counters: Readonly<Record<string, number>>;
  /** Current lengths of the queues. */
  readonly queues: ReplicaQueues;
  start(): void;
  /** Stops immediately. Waiting callers get the error `stopping`. */
  stop(): void;
  /** The role, term and leader, as far as this controller knows. A standalone controller is always the leader. */
  leadership(): Leadership;
  /** Status of the Raft core; null on a standalone controller. */
  status(): RaftStatus | null;
  /**
   * Proposes a command. `callback` is called exactly once: when the command is durable and applied on this controller,
   * or with an error. After some errors, such as `leadership-lost`, the command may still be committed.
   */
  propose(data: Uint8Array, callback: ProposalCallback): void;
  /** Calls back when the model contains everything that was acknowledged before this call. */
  read(callback: ReadCallback): void;
  /**
   * Calls back once, at the moment when the model is at exactly `index`, which must not be applied yet. If the model
   * skips that index or never reaches it, there is no call. Returns a function that cancels the wait.
   */
  whenApplied(index: Index, callback: () => void): () => void;
  /** Proposes a membership change. Fails with `standalone` if there is no cluster. */
  proposeConfChange(change: ConfChange, callback: ProposalCallback): void;
  /** Starts a leadership transfer. Returns null if it has started, and the error otherwise. */
  transferLeadership(target?: NodeId): QuorateError | null;
}

/** Callbacks that wait for the model to reach an index. */
export class IndexWatchers {
  readonly #watchers = new Map<() => void, Index>();

  add(index: Index, callback: () => void): () => void {
    this.#watchers.set(callback, index);
    return () => this.#watchers.delete(callback);
  }

  /** Splits entries into batches, so that a batch ends at each index that a watcher is waiting for. */
  partsOf(entries: readonly Entry[]): readonly (readonly Entry[])[] {
    const [first] = entries;
    if (first === undefined) return [];
    if (this.#watchers.size === 0) return [entries];
    const ends = new Set([...this.#watchers.values()].map((index) => index - first.index + 1));
    const cuts = [0, ...[...ends].filter((at) => at > 0 && at < entries.length).sort((a, b) => a - b), entries.length];
    return cuts.slice(1).map((end, place) => entries.slice(cuts[place], end));
  }

  /**
   * Reports that the model is now at `applied`. Calls the watchers of that index, and drops those of earlier indexes.
   */
  reached(applied: Index): void {
    for (const [callback, index] of this.#watchers) {
      if (index > applied) continue;
      this.#watchers.delete(callback);
      if (index === applied) callback();
    }
  }
}

/**
 * Delegates to the controller's current replica, so that other code need not handle a switch between cluster and
 * standalone mode. At the switch, the old replica fails its waiting callers, and they retry.
 */
export class CurrentReplica implements Replica {
  #current: Replica;

  constructor(first: Replica) {
    this.#current = first;
  }

  replace(next: Replica): void {
    this.#current = next;
  }

  get appliedIndex(): Index {
    return this.#current.appliedIndex;
  }
  get commitLatency(): LatencyWindow {
    return this.#current.commitLatency;
  }
  get syncLatency(): LatencyWindow {
    return this.#current.syncLatency;
  }
  get slowSyncMs(): number {
    return this.#current.slowSyncMs;
  }
  get counters(): Readonly<Record<string, number>> {
    return this.#current.counters;
  }
  get queues(): ReplicaQueues {
    return this.#current.queues;
  }
  start(): void {
    this.#current.start();
  }
  stop(): void {
    this.#current.stop();
  }
  leadership(): Leadership {
    return this.#current.leadership();
  }
  status(): RaftStatus | null {
    return this.#current.status();
  }
  propose(data: Uint8Array, callback: ProposalCallback): void {
    this.#current.propose(data, callback);
  }
  read(callback: ReadCallback): void {
    this.#current.read(callback);
  }
  whenApplied(index: Index, callback: () => void): () => void {
    return this.#current.whenApplied(index, callback);
  }
  proposeConfChange(change: ConfChange, callback: ProposalCallback): void {
    this.#current.proposeConfChange(change, callback);
  }
  transferLeadership(target?: NodeId): QuorateError | null {
    return this.#current.transferLeadership(target);
  }
}
