/**
 * raft.db stores the log and the hard state of this member. They share one class with the identity and the marks of an install,
 * because an install changes all of them in one transaction. Every write is durable when the call returns;
 * docs/design/storage.md explains why it runs on the main thread. On a slow disk the member uses `background` instead.
 */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { invariant } from '../../raft/invariant.js';
import type { Entry, HardState, Index, KnownPast, RequiredLogEnd, Term } from '../../raft/types.js';
import { raftSchema } from '../schema.js';
import type { BackgroundSync, CompactionPoint, Identity, PersistBatch, RaftStore, RemovedMark } from '../types.js';
import { damagedEntry } from './entry-codec.js';
import { EntryTable } from './entry-table.js';
import {
  blankCompactionPoint,
  blankHardState,
  checkEntries,
  checkHardState,
  incarnationAfter,
  refuseOther,
  requiredLogEndAfter,
} from './log-rules.js';
import { RaftFile } from './raft-file.js';
import type { Notes, StateRows, StateValue } from './state-rows.js';
import { upgradeRaftFile } from './upgrade.js';
import { damagedEntriesOf, type LogBounds } from './verify-log.js';

export interface RaftStoreOptions {
  /** Whether to preallocate the write-ahead log. See `layOutLog` in database.ts. */
  readonly layOutLog?: boolean;
  /** Returns the time in milliseconds since 1970. Without it, each incarnation is the previous one plus one. */
  readonly now?: () => number;
}

export type PendingInstall = StateValue<'install'>;

/** Everything that one install changes in raft.db. */
export interface InstallCommit extends PersistBatch {
  readonly point: CompactionPoint;
  readonly pending: PendingInstall;
  readonly identity?: Identity;
  /** Clears the mark of an earlier removal. Set when the cluster is recovered from this controller. */
  readonly endsRemoval?: boolean;
}

/** Changes in raft.db when a controller becomes standalone. */
export interface StandaloneCommit {
  readonly identity: Identity;
  readonly pending: PendingInstall;
}

export class SqliteRaftStore implements RaftStore {
  readonly file: RaftFile;
  readonly #state: StateRows;
  readonly #entries: EntryTable;
  #hardState: HardState;
  /** Whether the commit index has moved since the hard state was last written. */
  #commitUnwritten = false;
  #point: CompactionPoint;
  #lastIndex: Index;
  #incarnation: number;
  #incarnationBefore: number;
  #pasts: readonly KnownPast[];
  #pastsUnwritten = false;
  #identity: Identity | null;
  #standalone: boolean;
  #removed: RemovedMark | null;

  readonly background: BackgroundSync = {
    persist: (batch) => (this.#persist(batch) ? this.file.syncInBackground() : undefined),
    probe: () => {
      this.file.commit(() => this.file.database.pragma(`user_version = ${raftSchema.version}`));
      return this.file.syncInBackground('probe');
    },
  };
  #notes: Notes;
  readonly #now: () => number;

  constructor(path: string, options: RaftStoreOptions = {}) {
    this.#now = options.now ?? (() => 0);
    this.file = new RaftFile(path, this.#now, options.layOutLog);
    this.#state = this.file.state;
    this.#entries = new EntryTable(this.file.database);
    this.#hardState = this.#state.get('hardState') ?? blankHardState;
    this.#point = this.#state.get('compactionPoint') ?? blankCompactionPoint;
    this.#identity = this.#state.get('identity') ?? null;
    this.#standalone = this.#state.get('standalone') ?? false;
    this.#removed = this.#state.get('removed') ?? null;
    this.#notes = this.#state.get('notes') ?? {};
    this.#lastIndex = this.#entries.lastIndexAfter(this.#point.index);
    this.file.write(() => upgradeRaftFile(this.file.database, this.#state, this.#bounds()));
    this.#incarnationBefore = this.#state.get('incarnation') ?? 0;
    this.#incarnation = incarnationAfter(this.#incarnationBefore, this.#now());
    this.#pasts = this.#state.get('pasts') ?? [];
    this.beginAfter(this.#incarnation);
  }

  // ------------------------------------------------------------------------------------------------------------- reading

  firstIndex(): Index {
    return this.#point.index + 1;
  }

  lastIndex(): Index {
    return this.#lastIndex;
  }

  term(index: Index): Term | undefined {
    if (index === this.#point.index) return this.#point.term;
    if (index < this.#point.index || index > this.#lastIndex) return undefined;
    return this.#entries.get(index).term;
  }

  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | undefined {
    if (low <= this.#point.index) return undefined;
    return this.#entries.between(low, Math.min(high, this.#lastIndex + 1), bytesMax);
  }

  compactionPoint(): CompactionPoint {
    return this.#point;
  }

  hardState(): HardState {
    return this.#hardState;
  }

  identity(): Identity | null {
    return this.#identity;
  }

  incarnation(): number {
    return this.#incarnation;
  }

  incarnationBefore(): number {
    return this.#incarnationBefore;
  }

  beginAfter(incarnation: number): void {
    const last = Math.max(incarnation, this.#incarnation);
    this.file.write(() => {
      this.#state.put('incarnation', last);
      this.#state.put('pastsKeptBy', last);
      this.#state.put('pasts', [...this.#pasts]);
    });
  }

  renewIncarnation(): void {
    this.#incarnationBefore = this.#incarnation;
    this.#incarnation = incarnationAfter(this.#state.get('incarnation') ?? 0, this.#now());
    this.beginAfter(this.#incarnation);
  }

  pasts(): readonly KnownPast[] {
    return this.#pasts;
  }

  removedMark(): RemovedMark | null {
    return this.#removed;
  }

  standalone(): boolean {
    return this.#standalone;
  }

  pendingInstall(): PendingInstall | undefined {
    return this.#state.get('install');
  }

  requiredLogEnd(): RequiredLogEnd | null {
    return this.#state.get('debt') ?? null;
  }

  firstDamagedAfter(index: Index): Index | undefined {
    return this.#entries.firstDamagedAfter(index, this.#lastIndex);
  }

  damagedEntries(): readonly Index[] {
    return damagedEntriesOf(this.file.database, this.#bounds());
  }

  notes(): Notes {
    return this.#notes;
  }

  note(changes: Notes): void {
    this.#notes = { ...this.#notes, ...changes };
    try {
      this.file.commitMarked(() => this.#state.put('notes', this.#notes));
      this.file.sync();
    } catch (error) {
      // Ignore a full disk. It raises its own alarm, and the notes remain in memory while this process runs.
      if (!(error instanceof QuorateError && error.code === 'storage-full')) throw error;
    }
  }

  sizeBytes(): number {
    return this.file.sizeBytes();
  }

  // ------------------------------------------------------------------------------------------------------------- writing

  persist(batch: PersistBatch): void {
    if (this.#persist(batch)) this.file.sync();
  }

  /** Commits without a sync, and returns whether anything was written. */
  #persist(batch: PersistBatch): boolean {
    const entries = batch.entries ?? [];
    const lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
    checkEntries(entries, { compacted: this.#point.index, lastIndex: this.#lastIndex, commit: this.#hardState.commit });
    if (batch.hardState !== undefined) checkHardState(batch.hardState, this.#hardState, lastIndex);
    const next = batch.hardState ?? this.#hardState;
    const promised = next.term !== this.#hardState.term || next.vote !== this.#hardState.vote;
    const commitUnwritten = this.#commitUnwritten || next.commit !== this.#hardState.commit;
    this.#takePasts(batch);
    if (entries.length === 0 && !promised && batch.requiredLogEnd === undefined) {
      this.#hardState = next;
      this.#commitUnwritten = commitUnwritten;
      return false;
    }
    this.file.commitMarked(() => {
      this.#writeEntries(entries);
      if (promised || commitUnwritten) this.#state.put('hardState', next);
      this.#writePast(batch.requiredLogEnd);
    });
    this.#hardState = next;
    this.#commitUnwritten = false;
    this.#pastsUnwritten = false;
    this.#lastIndex = lastIndex;
    return true;
  }

  dropDamagedFrom(index: Index): void {
    invariant(
      index > this.#hardState.commit && index <= this.#lastIndex,
      () => `entry ${index} is not one that may be dropped (${this.#hardState.commit} to ${this.#lastIndex})`,
    );
    const requiredLogEnd = requiredLogEndAfter(this.requiredLogEnd(), this.#hardState, this.#lastIndex);
    this.file.write(() => {
      this.#entries.deleteFrom(index);
      this.#state.put('debt', requiredLogEnd);
      this.#state.put('hardState', this.#hardState);
    });
    this.#commitUnwritten = false;
    this.#lastIndex = index - 1;
  }

  markDamaged(sentence: string): void {
    this.file.write(() => this.#state.put('damaged', { sentence }));
  }

  setIdentity(identity: Identity): void {
    refuseOther(this.#identity, identity);
    this.file.write(() => this.#state.put('identity', identity));
    this.#identity = identity;
  }

  markRemoved(mark: RemovedMark): void {
    this.#removed = mark;
    this.file.write(() => this.#state.put('removed', mark));
  }

  /** Commits an install. From now on the log begins at the snapshot, and the model must be replaced next. */
  commitInstall(commit: InstallCommit): void {
    const { point, identity, entries = [] } = commit;
    const hardState = commit.hardState ?? { ...this.#hardState, commit: Math.max(this.#hardState.commit, point.index) };
    if (identity !== undefined) refuseOther(this.#identity, identity);
    invariant(
      point.index >= this.#hardState.commit,
      () => `a snapshot at ${point.index} would undo what is committed (up to ${this.#hardState.commit})`,
    );
    checkEntries(entries, { compacted: point.index, lastIndex: point.index, commit: point.index });
    checkHardState(hardState, { ...this.#hardState, commit: point.index }, entries.at(-1)?.index ?? point.index);
    this.#takePasts(commit);
    this.file.write(() => {
      this.#entries.clear();
      this.#entries.append(entries);
      this.#state.put('compactionPoint', point);
      this.#state.put('hardState', hardState);
      this.#state.put('install', commit.pending);
      this.#writePast(commit.requiredLogEnd);
      this.#state.delete('standalone');
      if (commit.endsRemoval === true) this.#state.delete('removed');
      if (identity !== undefined) this.#state.put('identity', identity);
    });
    this.#standalone = false;
    if (commit.endsRemoval === true) this.#removed = null;
    this.#identity = identity ?? this.#identity;
    this.#point = point;
    this.#hardState = hardState;
    this.#commitUnwritten = false;
    this.#lastIndex = entries.at(-1)?.index ?? point.index;
  }

  /**
   * Commits the change to a standalone controller, which deletes the log and the Raft state. The model's meta keeps the
   * term, so that a later log continues with a higher one.
   */
  commitStandalone({ identity, pending }: StandaloneCommit): void {
    refuseOther(this.#identity, identity);
    this.file.write(() => {
      this.#entries.clear();
      this.#state.delete('compactionPoint');
      this.#state.delete('hardState');
      this.#state.delete('pasts');
      this.#state.delete('debt');
      this.#state.put('standalone', true);
      this.#state.put('identity', identity);
      this.#state.put('install', pending);
    });
    this.#identity = identity;
    this.#standalone = true;
    this.#pasts = [];
    this.#point = blankCompactionPoint;
    this.#hardState = blankHardState;
    this.#commitUnwritten = false;
    this.#lastIndex = 0;
  }

  /** Commits a replacement of the model that keeps the log. The model file must be replaced next. */
  commitExchange(pending: PendingInstall): void {
    const { index, term } = pending;
    const held = this.term(index);
    invariant(
      this.#standalone || (held === term && index <= this.#hardState.commit),
      () => `a model at ${index} of term ${term} does not fit the log, which has term ${held ?? 'none'} there`,
    );
    this.file.write(() => {
      this.#state.put('install', pending);
      // Also store the commit index, because the entries that the new model contains must count as committed.
      if (!this.#standalone) this.#state.put('hardState', this.#hardState);
    });
    this.#commitUnwritten = false;
  }

  /** Clears the pending install. Call this after the model file has been replaced. */
  finishInstall(): void {
    this.file.write(() => this.#state.delete('install'));
  }

  /** Drops at most `rowsMax` of the oldest entries, up to `target`; returns the first index that is left. */
  compactSlice(target: CompactionPoint, rowsMax: number): Index {
    const through = Math.min(target.index, this.#point.index + rowsMax);
    if (through <= this.#point.index) return this.firstIndex();
    const term = this.term(through);
    if (term === undefined) throw damagedEntry(through, 'it is missing');
    const point = { index: through, term, timeline: target.timeline };
    // A compaction needs no sync: if a power loss undoes it, the log is merely longer.
    this.file.commit(() => {
      this.#entries.deleteThrough(through);
      this.#state.put('compactionPoint', point);
    });
    this.#point = point;
    return this.firstIndex();
  }

  close(): void {
    try {
      if (this.#commitUnwritten || this.#pastsUnwritten)
        this.file.write(() => {
          this.#state.put('hardState', this.#hardState);
          this.#writePast(undefined);
        });
    } catch {
      // Ignore the failure. The member learns a lost commit index again; storing it at shutdown only saves time.
    }
    this.file.close();
  }

  // ------------------------------------------------------------------------------------------------------------- helpers

  #takePasts({ pasts }: PersistBatch): void {
    if (pasts === undefined) return;
    this.#pasts = pasts;
    this.#pastsUnwritten = true;
  }

  #writePast(requiredLogEnd: RequiredLogEnd | null | undefined): void {
    if (this.#pastsUnwritten) this.#state.put('pasts', [...this.#pasts]);
    if (requiredLogEnd === null) this.#state.delete('debt');
    else if (requiredLogEnd !== undefined) this.#state.put('debt', requiredLogEnd);
  }

  #writeEntries(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first !== undefined && first.index <= this.#lastIndex) this.#entries.deleteFrom(first.index);
    this.#entries.append(entries);
  }

  #bounds(): LogBounds {
    return { compactionPoint: this.#point, lastIndex: this.#lastIndex, currentTerm: this.#hardState.term };
  }
}
