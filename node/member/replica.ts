/**
 * The replica that keeps this controller's model: either the Raft member of a cluster (`member.ts`), or a standalone
 * controller (`standalone.ts`), which decides alone. Code that only writes, reads and waits need not know which of the two
 * it uses.
 */
import type { QuorateError } from '../../messaging/errors.js';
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
  /** Called when the disk is full (writes are refused, reads go on), or has room again. */
  storageFull?(full: boolean): void;
  /** Called when the syncs of the disk have become slow, or are fast again. */
  diskSlow?(isSlow: boolean, syncMs: number): void;
  /** Called on a leader when its entries wait without being committed although followers are heard, or when commits go on. */
  writesStalled?(stalled: boolean): void;
  /** The replica has stopped: the disk failed, or an invariant is broken. It sends and stores nothing after this. */
  failed(error: unknown): void;
}

export interface ReplicaQueues {
  /** Proposals without an answer. */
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
  /** Lengths of the queues now. */
  readonly queues: ReplicaQueues;
  start(): void;
  /** Stops at once; callers that still wait get the error `stopping`. */
  stop(): void;
  /** The leader, as far as this controller knows. A standalone controller always leads. */
  leadership(): Leadership;
  /** Status of the Raft core; null without one. */
  status(): RaftStatus | null;
  /** `callback` is called exactly once, when the command is durable and applied here, or is known not to be. */
  propose(data: Uint8Array, callback: ProposalCallback): void;
  /** Calls back when the model holds everything that was acknowledged before this call. */
  read(callback: ReadCallback): void;
  /**
   * Calls back once, at the moment when the model stands at exactly `index`, which must not be applied yet. If that moment
   * never comes, there is no call. Returns a function that cancels the wait.
   */
  whenApplied(index: Index, callback: () => void): () => void;
  /** Refused with `standalone` if there is no cluster. */
  proposeConfChange(change: ConfChange, callback: ProposalCallback): void;
  /** Null if the transfer has begun. */
  transferLeadership(target?: NodeId): QuorateError | null;
}

/** Callbacks that wait for the model to reach an index. */
export class IndexWatchers {
  readonly #watchers = new Map<() => void, Index>();

  add(index: Index, callback: () => void): () => void {
    this.#watchers.set(callback, index);
    return () => this.#watchers.delete(callback);
  }

  /** Splits entries where a watcher waits for the model to stand at an index. */
  partsOf(entries: readonly Entry[]): readonly (readonly Entry[])[] {
    const [first] = entries;
    if (first === undefined) return [];
    if (this.#watchers.size === 0) return [entries];
    const ends = new Set([...this.#watchers.values()].map((index) => index - first.index + 1));
    const cuts = [0, ...[...ends].filter((at) => at > 0 && at < entries.length).sort((a, b) => a - b), entries.length];
    return cuts.slice(1).map((end, place) => entries.slice(cuts[place], end));
  }

  /** The model stands at `applied` now. */
  reached(applied: Index): void {
    for (const [callback, index] of this.#watchers) {
      if (index > applied) continue;
      this.#watchers.delete(callback);
      if (index === applied) callback();
    }
  }
}

/**
 * The present replica of a controller, for code that need not notice a change between cluster and standalone. At the change,
 * the old replica answers its waiting callers, and they ask again.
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
