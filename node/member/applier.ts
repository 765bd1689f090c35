/**
 * Applies committed entries to the model in order, and reports each entry exactly once. Three things interrupt this: a
 * restore swaps the model, a snapshot replaces it, and a full disk rolls back the changes that were not yet written.
 */
import { QuorateError } from '../../messaging/wire/errors.js';
import type { VersionRange } from '../../messaging/wire/protocol.js';
import { applyBatch, judgeRestore, type Outcome, refuseGatesBeyond, restoreIn } from '../model/index.js';
import {
  type Entry,
  emptyConfiguration,
  type Index,
  membersOf,
  type NodeId,
  type Raft,
  type Ready,
} from '../raft/index.js';
import type { Identity, StagedSnapshot, Storage } from '../storage/index.js';
import type { Clock, Scheduler } from './clock.js';
import { Compaction, type CompactionLimits } from './disk/compaction.js';
import { type FullDisk, isStorageFull } from './disk/full-disk.js';
import { type AppliedEntry, IndexWatchers } from './replica.js';
import { RestoreSwitch, type SwitchOutcome } from './restore-switch.js';
import type { SnapshotFetcher } from './snapshot-transfer.js';

export interface ApplierOptions {
  readonly nodeId: NodeId;
  readonly identity: () => Identity;
  readonly storage: Storage;
  readonly snapshots: SnapshotFetcher;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly compaction?: CompactionLimits;
  readonly protocol: VersionRange;
  readonly fullDisk: FullDisk;
  readonly core: () => Raft;
  /**
   * Offers a snapshot to the core. Returns true if the core accepts it, because the log does not cover the snapshot.
   */
  readonly offer: (snapshot: StagedSnapshot['snapshot']) => boolean;
  readonly counters: { committed: number; snapshotsInstalled: number };
  /** Called with the entries that were applied for the first time. */
  readonly applied: (entries: readonly AppliedEntry[]) => void;
  /** Called when a snapshot at `index` has replaced the model. */
  readonly replaced: (index: Index) => void;
  readonly compacted: (firstIndex: Index) => void;
  readonly answerReads: () => void;
  /**
   * Runs work, and stops the member if the work throws. `guard` does the same, and then schedules a turn if one is
   * needed.
   */
  readonly attempt: (work: () => void) => void;
  readonly guard: (work: () => void) => void;
  readonly failed: (error: unknown) => void;
}

/** Maximum size of the entries that are read from the log at a time during a replay. */
const replayBytesMax = 1 << 20;

export class Applier {
  readonly #options: ApplierOptions;
  readonly #fullDisk: FullDisk;
  readonly #watchers = new IndexWatchers();
  readonly #compaction: Compaction;
  /** The last committed index received from the core, and (`#told`) the last index that was applied and reported. */
  #committed: Index;
  #told: Index;
  /** A restore in progress. Entries after it are applied when it has finished. */
  readonly #switch: RestoreSwitch;
  /** Whether the entries that were committed during a restore are being applied from the log. */
  #catchingUp = false;
  #staged: StagedSnapshot | undefined;

  constructor(options: ApplierOptions) {
    this.#options = options;
    const { storage, clock, snapshots, failed, guard, compacted } = options;
    this.#fullDisk = options.fullDisk;
    this.#committed = this.#told = this.appliedIndex;
    this.#switch = new RestoreSwitch({
      storage,
      clock,
      snapshots,
      others: () => this.#othersLeaderFirst(),
      offer: ({ snapshot }) => options.offer(snapshot),
      isLogFull: () => this.#fullDisk.isLogFull,
      committed: () => this.#committed,
      done: (outcome, isLast) => guard(() => this.#onSwitched(outcome, isLast)),
      failed,
    });
    this.#compaction = new Compaction({
      storage,
      policy: options.compaction,
      compacted,
      failed,
      applied: () => this.#told,
      followers: () => options.core().status().progress,
      modelFellBack: () => options.attempt(() => this.#noticeFallBack()),
    });
  }

  /** The index of the model itself. It moves back if the model's transaction could not be written. */
  get appliedIndex(): Index {
    return this.#options.storage.model.meta()?.position.index ?? 0;
  }

  /** The last index that was applied and reported. */
  get toldIndex(): Index {
    return this.#told;
  }

  /**
   * The highest index that can be applied now: the commit index or, during a restore, the index before the restore
   * entry.
   */
  get reachableIndex(): Index {
    return this.#switch.standsAt ?? this.#committed;
  }

  whenApplied(index: Index, callback: () => void): () => void {
    return this.#watchers.add(index, callback);
  }

  compact(): Promise<Index> {
    return this.#compaction.compact();
  }

  stop(): void {
    this.#switch.stop();
  }

  apply(ready: Ready): void {
    const last = ready.committedEntries.at(-1);
    if (last !== undefined) this.#committed = last.index;
    this.#noticeFallBack();
    // During a restore, newly committed entries stay in the log and are applied later.
    if (this.#switch.standsAt === undefined && !this.#catchingUp)
      this.#applyInOrder(ready.committedEntries, (part) => this.#applyParts(part));
    this.#fullDisk.gather();
    if (ready.snapshot !== undefined && !this.#fullDisk.isLogFull) this.#options.core().applied(this.#told);
  }

  /**
   * Applies entries until it reaches a restore entry, which takes longer than a turn. Returns false if it stopped at a
   * restore. The remaining entries are applied when the restore has finished.
   */
  #applyInOrder(entries: readonly Entry[], apply: (part: readonly Entry[]) => void): boolean {
    let from = 0;
    for (const [at, entry] of entries.entries()) {
      if (restoreIn(entry) === undefined) continue;
      apply(entries.slice(from, at));
      if (this.#isInTheWay(entry)) return false;
      from = at;
    }
    apply(from === 0 ? entries : entries.slice(from));
    return true;
  }

  #applyParts(entries: readonly Entry[]): void {
    for (const part of this.#watchers.partsOf(entries)) {
      if (this.#fullDisk.isModelFull) return;
      this.#tryToApply(part);
    }
  }

  #tryToApply(entries: readonly Entry[]): void {
    try {
      this.#applyEntries(entries);
    } catch (error) {
      if (!isStorageFull(error)) throw error;
      this.#fullDisk.modelFellBack();
    }
  }

  #applyEntries(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const outcomes = applyBatch(this.#options.storage.model, entries, this.#options.protocol);
    // Entries that the model had already applied before a restart come first, and have no outcome.
    const skipped = entries.length - outcomes.length;
    const applied = outcomes.map((outcome, place) => ({
      index: outcome.index,
      term: entries[skipped + place]?.term ?? 0,
      outcome,
    }));
    // Report each entry only once, even if the model had to apply it again after a rollback.
    const news = applied.filter(({ index }) => index > this.#told);
    if (last.index > this.#told) {
      this.#options.counters.committed += last.index - this.#told;
      this.#told = last.index;
      this.#options.core().applied(last.index);
    }
    if (news.length > 0) this.#options.applied(news);
    if (!this.#fullDisk.isModelFull) this.#compaction.compactWhenDue(entries);
    this.#watchers.reached(last.index);
  }

  /**
   * Whether applying must stop at this restore entry. Starts the restore if it is valid and the model is at the
   * preceding index.
   */
  #isInTheWay(entry: Entry): boolean {
    const command = restoreIn(entry);
    const { model } = this.#options.storage;
    const before = model.meta();
    if (command === undefined || before === undefined) return false;
    const { index } = before.position;
    // Either the restore was completed before a restart, or the disk is full and the model has not reached the entry
    // yet.
    if (index !== entry.index - 1) return index < entry.index;
    // A rejected restore is applied like any other entry.
    if (!judgeRestore(model, before, command).ok) return false;
    this.#switch.begin(entry, command, before);
    return true;
  }

  #othersLeaderFirst(): readonly NodeId[] {
    const { nodeId, storage } = this.#options;
    const members = membersOf(storage.model.meta()?.configuration ?? emptyConfiguration);
    const { leader } = this.#options.core();
    return members.filter((id) => id !== nodeId).sort((a, b) => Number(b === leader) - Number(a === leader));
  }

  #onSwitched({ type, index, entry, command }: SwitchOutcome, isLast: boolean): void {
    const { storage, counters, protocol, core, applied, replaced } = this.#options;
    this.#told = index;
    this.#fullDisk.modelReplaced();
    core().applied(index);
    if (type === 'restored') {
      const outcome: Outcome = { type: 'restored', index, timeline: command.timeline };
      counters.committed += 1;
      applied([{ index, term: entry.term, outcome }]);
    } else {
      refuseGatesBeyond(storage.model, protocol);
      counters.snapshotsInstalled += 1;
      replaced(index);
    }
    this.#watchers.reached(index);
    if (isLast) this.#catchUp();
  }

  /** Applies the entries that were committed during a restore. They are read from the log, one batch per turn. */
  #catchUp(): void {
    const { storage, scheduler, guard, answerReads } = this.#options;
    const from = this.appliedIndex + 1;
    this.#catchingUp = from <= this.#committed && !this.#fullDisk.isModelFull;
    if (!this.#catchingUp) return answerReads();
    const entries = storage.raft.entries(from, this.#committed + 1, replayBytesMax) ?? [];
    if (entries.length === 0)
      throw new QuorateError('damaged', `The model is at index ${from - 1}, but the next entry is not in the log.`);
    this.#catchingUp = this.#applyInOrder(entries, (part) => this.#applyParts(part));
    if (this.#catchingUp) scheduler.turn(() => guard(() => this.#catchUp()));
  }

  /** Installs the snapshot of a Ready. This is the only asynchronous part of a turn, and the next turn waits for it. */
  async install(ready: Ready, index: Index): Promise<void> {
    const { storage, snapshots, identity, protocol, counters, replaced } = this.#options;
    await this.#switch.abandon();
    this.#staged ??= snapshots.take(index);
    await storage.install({
      staged: this.#staged,
      entries: ready.entries,
      hardState: ready.hardState,
      requiredLogEnd: ready.requiredLogEnd,
      pasts: ready.pasts,
      identity: identity(),
    });
    refuseGatesBeyond(storage.model, protocol);
    this.#staged = undefined;
    this.#committed = this.#told = index;
    this.#fullDisk.modelReplaced();
    this.#compaction.restartAt(index);
    counters.snapshotsInstalled += 1;
    replaced(index);
  }

  /** Commits the model's open transaction to its file. */
  commitModel(): void {
    if (this.#fullDisk.isModelFull) return;
    try {
      this.#options.storage.model.commit();
    } catch (error) {
      if (!isStorageFull(error)) throw error;
    }
    // Check for a rollback even without an error here: creating a snapshot also commits the model, and that may have
    // failed.
    this.#noticeFallBack();
  }

  #noticeFallBack(): void {
    if (this.appliedIndex < this.#told && !this.#fullDisk.isModelFull) this.#fullDisk.modelFellBack();
  }

  /**
   * Applies entries from the log up to `through`: first those that the model rolled back, then those committed since.
   */
  replay(through: Index): void {
    for (let from = this.appliedIndex + 1; from <= through; from = this.appliedIndex + 1) {
      const entries = this.#options.storage.raft.entries(from, through + 1, replayBytesMax);
      if (entries === undefined || entries.length === 0)
        throw new QuorateError('damaged', `The model is at index ${from - 1}, but the next entry is not in the log.`);
      if (!this.#applyInOrder(entries, (part) => this.#applyEntries(part))) break;
    }
    this.#options.answerReads();
  }
}
