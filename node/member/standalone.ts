/**
 * A standalone controller, which runs without Raft and without a log. It applies a command to the model, and syncs that
 * transaction before it answers or publishes anything. Commands that arrive together share one sync. Each command gets
 * the next legacy index, and is applied by the same state machine as in a cluster. A restore replaces the model's file,
 * which takes longer than a turn, so later commands wait for it.
 *
 * It needs a model store that can sync its commits. `decide-start.ts` decides whether a controller is standalone.
 */
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { applyBatch, judgeRestore, metaAfterRestore, type RestoreCommand, restoreIn } from '../model/index.js';
import type { ConfChange, Entry, Index, Leadership, NodeId } from '../raft/index.js';
import type { ControllerStorage } from '../storage/index.js';
import type { Clock, Scheduler } from './clock.js';
import { SyncWatch } from './disk/sync-watch.js';
import { LatencyWindow } from './latency.js';
import {
  type AppliedEntry,
  IndexWatchers,
  type ProposalCallback,
  type ReadCallback,
  type Replica,
  type ReplicaListener,
  type ReplicaQueues,
} from './replica.js';

export interface StandaloneOptions {
  readonly nodeId: NodeId;
  /** Its model must not be blank and must use legacy indexes. */
  readonly storage: Pick<ControllerStorage, 'model' | 'restoreModel' | 'isInstallPending'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly listener: ReplicaListener;
  /** Runs a probe sync, to measure a slow disk while there are no writes. */
  readonly probeDisk?: (() => Promise<void>) | undefined;
}

/** Maximum number of queued commands. Further commands are rejected as `overloaded`. */
const waitingMax = 16_384;
/** Maximum number of commands in one transaction, so that a turn takes at most a few tens of milliseconds. */
const batchMax = 1_000;
/** The same limit as on a member, so that a cluster would accept every proposal accepted here. */
const proposalBytesMax = 512 * 1024;

interface Waiting {
  readonly data: Uint8Array;
  readonly since: number;
  readonly callback: ProposalCallback;
}

export class Standalone implements Replica {
  readonly commitLatency = new LatencyWindow();
  readonly syncLatency = new LatencyWindow();
  readonly counters = { proposals: 0, committed: 0, turns: 0, syncs: 0, reads: 0 };
  readonly #options: StandaloneOptions;
  readonly #watchers = new IndexWatchers();
  readonly #syncWatch: SyncWatch;
  #waiting: Waiting[] = [];
  #turnScheduled = false;
  #restoring = false;
  #stopped = false;
  #diskFull = false;

  constructor(options: StandaloneOptions) {
    const indexType = options.storage.model.meta()?.position.indexType;
    if (indexType !== 'legacy')
      throw new QuorateError(
        'ambiguous-state',
        'The controller cannot run standalone: its model is missing, or belongs to a cluster.',
      );
    this.#options = options;
    this.#syncWatch = new SyncWatch({
      clock: options.clock,
      probe: options.probeDisk,
      changed: (isSlow, syncMs) => options.listener.diskSlow?.(isSlow, syncMs),
      failed: (error) => this.#failed([], error),
    });
  }

  get slowSyncMs(): number {
    return this.#syncWatch.syncMs;
  }

  start(): void {
    this.#options.storage.model.syncCommits(true);
    this.#options.listener.leadership(this.leadership());
  }

  stop(): void {
    if (this.#stopped) return;
    this.#end();
    this.#options.storage.model.syncCommits(false);
  }

  #end(): void {
    this.#stopped = true;
    this.#syncWatch.stop();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { callback } of waiting) callback({ ok: false, error: new QuorateError('stopping') });
  }

  get queues(): ReplicaQueues {
    return { proposals: this.#waiting.length, proposalsMax: waitingMax, reads: 0 };
  }

  get appliedIndex(): Index {
    return this.#meta().position.index;
  }

  leadership(): Leadership {
    return { role: 'leader', term: this.#meta().term, leader: this.#options.nodeId };
  }

  status(): null {
    return null;
  }

  propose(data: Uint8Array, callback: ProposalCallback): void {
    const refused = this.#refusal(data);
    if (refused !== null) return callback({ ok: false, error: refused });
    this.counters.proposals += 1;
    this.#waiting.push({ data, since: this.#options.clock.monotonicMs(), callback });
    this.#wake();
  }

  /** A write is applied before it is acknowledged, so a read never has to wait. */
  read(callback: ReadCallback): void {
    this.counters.reads += 1;
    callback(this.#stopped ? new QuorateError('stopping') : null);
  }

  whenApplied(index: Index, callback: () => void): () => void {
    return this.#watchers.add(index, callback);
  }

  proposeConfChange(_change: ConfChange, callback: ProposalCallback): void {
    callback({ ok: false, error: new QuorateError('standalone') });
  }

  transferLeadership(): QuorateError {
    return new QuorateError('standalone');
  }

  #refusal(data: Uint8Array): QuorateError | null {
    if (this.#stopped) return new QuorateError('stopping');
    if (data.length > proposalBytesMax)
      return new QuorateError('too-large', `the command has ${data.length} bytes; the limit is ${proposalBytesMax}`);
    return this.#waiting.length >= waitingMax ? new QuorateError('overloaded') : null;
  }

  #wake(): void {
    if (this.#turnScheduled || this.#restoring || this.#stopped || this.#waiting.length === 0) return;
    this.#turnScheduled = true;
    this.#options.scheduler.turn(() => {
      this.#turnScheduled = false;
      if (!this.#stopped) this.#turn();
    });
  }

  #turn(): void {
    this.counters.turns += 1;
    const entries = this.#nextEntries();
    const batch = this.#waiting.splice(0, entries.length);
    const [first] = entries;
    const restore = first && restoreIn(first);
    // A rejected restore is applied like any other entry.
    if (first && restore && judgeRestore(this.#options.storage.model, this.#meta(), restore).ok)
      this.#restore(batch, first, restore).catch((error: unknown) => this.#halt(error));
    else this.#applyAll(batch, entries);
  }

  /** The entries of the next turn. A restore gets a turn of its own. */
  #nextEntries(): readonly Entry[] {
    const { position, term } = this.#meta();
    const entries = this.#waiting.slice(0, batchMax).map(
      ({ data }, place): Entry => ({
        type: 'normal',
        index: position.index + 1 + place,
        term,
        data,
      }),
    );
    const restoreAt = entries.findIndex((entry) => restoreIn(entry) !== undefined);
    return restoreAt === -1 ? entries : entries.slice(0, Math.max(1, restoreAt));
  }

  /**
   * Replaces the model with the staged file. After a crash before the commit point of the swap, the model is unchanged,
   * and the resumed operation proposes the restore again.
   */
  async #restore(batch: readonly Waiting[], entry: Entry, command: RestoreCommand): Promise<void> {
    const { storage } = this.#options;
    const { index, term } = entry;
    const meta = metaAfterRestore(this.#meta(), entry, command);
    this.#restoring = true;
    const failure = await storage.restoreModel({ sha256: command.sha256, meta }).then(() => null, toQuorateError);
    this.#restoring = false;
    const error = this.#stopped ? new QuorateError('stopping') : failure;
    if (error === null) {
      this.counters.committed += 1;
      this.#settle(batch, [{ index, term, outcome: { type: 'restored', index, timeline: command.timeline } }]);
    } else {
      for (const { callback } of batch) callback({ ok: false, error });
      if (this.#stopped) return;
      // After the commit point, the next start completes the swap, which would discard any write accepted until then.
      const isUnchanged = ['storage-full', 'snapshot-invalid'].includes(error.code) && !storage.isInstallPending();
      if (!isUnchanged) throw error;
    }
    this.#wake();
  }

  #applyAll(batch: readonly Waiting[], entries: readonly Entry[]): void {
    let done = 0;
    try {
      for (const part of this.#watchers.partsOf(entries)) {
        const applied = this.#apply(part);
        const settled = batch.slice(done, done + part.length);
        done += part.length;
        this.#settle(settled, applied);
      }
    } catch (error) {
      this.#failed(batch.slice(done), error);
    }
    this.#wake();
  }

  /** Applies and syncs the entries. If this throws, the model is unchanged. */
  #apply(entries: readonly Entry[]): readonly AppliedEntry[] {
    const { storage, clock } = this.#options;
    const outcomes = applyBatch(storage.model, entries);
    const began = clock.monotonicMs();
    storage.model.commit();
    this.#setDiskFull(false);
    this.counters.syncs += 1;
    this.counters.committed += entries.length;
    const durationMs = clock.monotonicMs() - began;
    this.syncLatency.add(durationMs, clock.monotonicMs());
    this.#syncWatch.note(durationMs);
    return outcomes.map((outcome) => ({ index: outcome.index, term: this.#meta().term, outcome }));
  }

  #settle(batch: readonly Waiting[], applied: readonly AppliedEntry[]): void {
    const now = this.#options.clock.monotonicMs();
    batch.forEach(({ since, callback }, place) => {
      const entry = applied[place];
      if (entry === undefined) throw new Error('the next entry was not applied');
      this.commitLatency.add(now - since, now);
      callback({ ok: true, entry });
    });
    this.#options.listener.applied(applied);
    this.#watchers.reached(this.appliedIndex);
  }

  /**
   * Fails the commands of a batch. A full disk is temporary, so callers may retry. After any other error the contents
   * of the disk are unknown, so the replica stops.
   */
  #failed(batch: readonly Waiting[], failure: unknown): void {
    const error = toQuorateError(failure);
    for (const { callback } of batch) callback({ ok: false, error });
    if (error.code === 'storage-full') return this.#setDiskFull(true);
    this.#halt(failure);
  }

  #halt(failure: unknown): void {
    this.#end();
    this.#options.listener.failed(failure);
  }

  #setDiskFull(full: boolean): void {
    if (this.#diskFull === full) return;
    this.#diskFull = full;
    this.#options.listener.storageFull?.(full);
  }

  #meta() {
    const meta = this.#options.storage.model.meta();
    if (meta === undefined) throw new Error('the model of a standalone controller is blank');
    return meta;
  }
}
