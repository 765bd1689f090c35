/**
 * raft.db stores the log and the hard state of this member. Every write is one transaction with one sync
 * (`synchronous=FULL`), and is durable when the call returns. docs/design/storage.md explains why it
 * runs on the main thread. On a slow disk the member uses `background` instead, which leaves the sync to another
 * thread.
 */

import { closeSync, fdatasync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { invariant } from '../../raft/invariant.js';
import type { Entry, HardState, Index, KnownPast, RequiredLogEnd, Term } from '../../raft/types.js';
import { type Connection, openDatabase, settingsOf, toStorageError, translate } from '../database.js';
import { sizeOf } from '../directory/files.js';
import { isCopied, originOf } from '../directory/origin.js';
import { type StoredMark, WriteMark } from '../directory/write-mark.js';
import { raftSchema } from '../schema.js';
import type { BackgroundSync, CompactionPoint, Identity, PersistBatch, RaftStore, RemovedMark } from '../types.js';
import { damagedEntry, type EntryRow, fromRow, toRow } from './entry-codec.js';
import {
  blankCompactionPoint,
  blankHardState,
  checkEntries,
  checkHardState,
  incarnationAfter,
  pastsAtStart,
  refuseOther,
  requiredLogEndAfter,
} from './log-rules.js';
import { type Notes, StateRows, type StateValue } from './state-rows.js';
import { damagedEntriesOf, type LogBounds, repairEmptyEntries } from './verify-log.js';

export interface RaftStoreOptions {
  /** Whether to preallocate the write-ahead log. See `layOutLog` in database.ts. */
  readonly layOutLog?: boolean;
  /** Returns the time in milliseconds since 1970. Without it, each incarnation is the previous one plus one. */
  readonly now?: () => number;
}

/** A small cache is enough: the log is mostly appended to, and old entries are read only for a lagging follower. */
const cacheKibibytes = 2_048;
/**
 * Interval at which the write mark advances while the log is written. A copy that was made within this time before the last
 * write is not detected.
 */
const markEveryMs = 250;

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
  readonly #path: string;
  readonly #database: Connection;
  readonly #state: StateRows;
  readonly #statements;
  readonly #inTransaction;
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
  /** Descriptor of the write-ahead log. SQLite's locks are on other files, so closing it drops none of them. */
  readonly #logFile: number;

  readonly background: BackgroundSync = {
    persist: (batch) => (this.#withoutSync(() => this.#persist(batch)) ? this.#syncLog() : undefined),
    probe: () => {
      this.#withoutSync(() => this.#write(() => this.#database.pragma(`user_version = ${raftSchema.version}`)));
      return this.#syncLog();
    },
  };
  #notes: Notes;
  readonly #now: () => number;
  /** The current write mark. Undefined until `noteOrigin` is called. */
  #mark: { readonly file: WriteMark; readonly stored: StoredMark; readonly at: number } | undefined;

  constructor(path: string, options: RaftStoreOptions = {}) {
    this.#path = path;
    this.#database = openDatabase(path, raftSchema, {
      synchronous: 'FULL',
      cacheKibibytes,
      layOutLog: options.layOutLog,
    });
    this.#state = new StateRows(this.#database);
    this.#statements = prepare(this.#database);
    this.#inTransaction = this.#database.transaction((work: () => void) => work()).immediate;
    this.#hardState = this.#state.get('hardState') ?? blankHardState;
    this.#point = this.#state.get('compactionPoint') ?? blankCompactionPoint;
    this.#identity = this.#state.get('identity') ?? null;
    this.#standalone = this.#state.get('standalone') ?? false;
    this.#removed = this.#state.get('removed') ?? null;
    this.#notes = this.#state.get('notes') ?? {};
    this.#now = options.now ?? (() => 0);
    this.#lastIndex = this.#readLastIndex();
    this.#write(() => repairEmptyEntries(this.#database, this.#state, this.#bounds()));
    this.#incarnationBefore = this.#state.get('incarnation') ?? 0;
    this.#incarnation = incarnationAfter(this.#incarnationBefore, this.#now());
    this.#pasts = pastsAtStart({
      pasts: this.#state.get('pasts') ?? [],
      pastsKeptBy: this.#state.get('pastsKeptBy'),
      incarnation: this.#incarnationBefore,
      identity: this.#identity,
    });
    this.beginAfter(this.#incarnation);
    this.#logFile = translate(path, () => openSync(`${path}-wal`, 'r+'));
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
    return this.#read(index).term;
  }

  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | undefined {
    if (low <= this.#point.index) return undefined;
    const end = Math.min(high, this.#lastIndex + 1);
    return translate(this.#path, () => {
      const found: Entry[] = [];
      let bytes = 0;
      for (const row of this.#statements.between.iterate(low, end)) {
        bytes += row[3].length;
        if (found.length > 0 && bytes > bytesMax) return found;
        const expected = low + found.length;
        if (row[0] !== expected) throw damagedEntry(expected, 'it is missing');
        found.push(fromRow(row));
      }
      if (found.length < end - low) throw damagedEntry(low + found.length, 'it is missing');
      return found;
    });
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
    this.#write(() => {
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
    let expected = index + 1;
    try {
      for (const row of this.#statements.between.iterate(expected, this.#lastIndex + 1)) {
        if (row[0] !== expected) return expected;
        fromRow(row);
        expected += 1;
      }
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'damaged') return expected;
      throw toStorageError(error, this.#path);
    }
    return expected <= this.#lastIndex ? expected : undefined;
  }

  damagedEntries(): readonly Index[] {
    return damagedEntriesOf(this.#database, this.#bounds());
  }

  /** Whether the directory was copied or restored from a backup since it was last opened. */
  isCopy(): boolean {
    return isCopied(this.#path, this.#state.get('origin'), this.#state.get('writeMark'));
  }

  writeCount(): number | undefined {
    return this.#state.get('writeMark')?.count;
  }

  /** Stores the identity of this file and a new write mark, so that `isCopy` can detect a copy at the next start. */
  noteOrigin(): void {
    const origin = originOf(this.#path);
    const file = new WriteMark(dirname(this.#path));
    const stored = file.open(this.#state.get('writeMark'), origin !== null);
    this.#write(() => {
      if (origin === null) this.#state.delete('origin');
      else this.#state.put('origin', origin);
      this.#state.put('writeMark', stored);
    });
    file.follow(stored);
    this.#mark = { file, stored, at: Number.NEGATIVE_INFINITY };
  }

  notes(): Notes {
    return this.#notes;
  }

  note(changes: Notes): void {
    this.#notes = { ...this.#notes, ...changes };
    try {
      this.#writeMarked(() => this.#state.put('notes', this.#notes));
      this.#mark?.file.follow(this.#mark.stored);
    } catch (error) {
      // Ignore a full disk. It raises its own alarm, and the notes remain in memory while this process runs.
      if (!(error instanceof QuorateError && error.code === 'storage-full')) throw error;
    }
  }

  /** The sync settings that SQLite reports for the connection. */
  settings(): ReturnType<typeof settingsOf> {
    return settingsOf(this.#database);
  }

  sizeBytes(): number {
    return sizeOf(this.#path) + sizeOf(`${this.#path}-wal`);
  }

  // ------------------------------------------------------------------------------------------------------------- writing

  persist(batch: PersistBatch): void {
    if (this.#persist(batch)) this.#mark?.file.follow(this.#mark.stored);
  }

  /** Returns whether anything was written. */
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
    this.#writeMarked(() => {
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
    this.#write(() => {
      this.#statements.deleteFrom.run(index);
      this.#state.put('debt', requiredLogEnd);
      this.#state.put('hardState', this.#hardState);
    });
    this.#commitUnwritten = false;
    this.#lastIndex = index - 1;
  }

  markDamaged(sentence: string): void {
    this.#write(() => this.#state.put('damaged', { sentence }));
  }

  setIdentity(identity: Identity): void {
    refuseOther(this.#identity, identity);
    this.#write(() => this.#state.put('identity', identity));
    this.#identity = identity;
  }

  markRemoved(mark: RemovedMark): void {
    this.#removed = mark;
    this.#write(() => this.#state.put('removed', mark));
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
    this.#write(() => {
      this.#statements.deleteAll.run();
      for (const entry of entries) this.#statements.insert.run(...toRow(entry));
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
    this.#write(() => {
      this.#statements.deleteAll.run();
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
    this.#write(() => {
      this.#state.put('install', pending);
      // Also store the commit index, because the entries that the new model contains must count as committed.
      if (!this.#standalone) this.#state.put('hardState', this.#hardState);
    });
    this.#commitUnwritten = false;
  }

  /** Clears the pending install. Call this after the model file has been replaced. */
  finishInstall(): void {
    this.#write(() => this.#state.delete('install'));
  }

  /** Drops at most `rowsMax` of the oldest entries, up to `target`; returns the first index that is left. */
  compactSlice(target: CompactionPoint, rowsMax: number): Index {
    const through = Math.min(target.index, this.#point.index + rowsMax);
    if (through <= this.#point.index) return this.firstIndex();
    const term = this.term(through);
    if (term === undefined) throw damagedEntry(through, 'it is missing');
    const point = { index: through, term, timeline: target.timeline };
    // A compaction needs no sync: if a power loss undoes it, the log is merely longer.
    this.#withoutSync(() =>
      this.#write(() => {
        this.#statements.deleteThrough.run(through);
        this.#state.put('compactionPoint', point);
      }),
    );
    this.#point = point;
    return this.firstIndex();
  }

  close(): void {
    try {
      if (this.#commitUnwritten || this.#pastsUnwritten)
        this.#write(() => {
          this.#state.put('hardState', this.#hardState);
          this.#writePast(undefined);
        });
    } catch {
      // Ignore the failure. The member learns a lost commit index again; storing it at shutdown only saves time.
    }
    if (this.#database.open) closeSync(this.#logFile);
    this.#database.close();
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
    if (first !== undefined && first.index <= this.#lastIndex) this.#statements.deleteFrom.run(first.index);
    for (const entry of entries) this.#statements.insert.run(...toRow(entry));
  }

  /**
   * Runs `work` without syncing its commits. In WAL mode, `NORMAL` differs from `FULL` only in that it does not sync
   * the write-ahead log after each commit.
   */
  #withoutSync<Result>(work: () => Result): Result {
    this.#database.pragma('synchronous = NORMAL');
    try {
      return work();
    } finally {
      this.#database.pragma('synchronous = FULL');
    }
  }

  async #syncLog(): Promise<void> {
    const mark = this.#mark;
    try {
      await promisify(fdatasync)(this.#logFile);
    } catch (cause) {
      // Do not report `storage-full`, because the caller would retry the write. A retry is unsafe: after a failed sync,
      // the kernel may have discarded the dirty pages.
      throw new QuorateError('disk-failed', `${this.#path} could not be synced: ${String(cause)}.`, { cause });
    }
    if (this.#database.open) mark?.file.follow(mark.stored);
  }

  #write(work: () => void): void {
    try {
      this.#inTransaction(work);
    } catch (error) {
      throw toStorageError(error, this.#path);
    }
  }

  /**
   * Runs `work` in a transaction, which also increments the write mark if `markEveryMs` has passed. The mark file is
   * renamed later, after the sync.
   */
  #writeMarked(work: () => void): void {
    const mark = this.#mark;
    const at = this.#now();
    if (mark === undefined || Math.abs(at - mark.at) < markEveryMs) return this.#write(work);
    const stored = { ...mark.stored, count: mark.stored.count + 1 };
    this.#write(() => {
      work();
      this.#state.put('writeMark', stored);
    });
    this.#mark = { file: mark.file, stored, at };
  }

  #bounds(): LogBounds {
    return { compactionPoint: this.#point, lastIndex: this.#lastIndex, currentTerm: this.#hardState.term };
  }

  #readLastIndex(): Index {
    const { first, last } = this.#statements.range.get() ?? { first: null, last: null };
    if (first === null || last === null) return this.#point.index;
    if (first !== this.#point.index + 1) throw damagedEntry(this.#point.index + 1, 'it is missing');
    return last;
  }

  #read(index: Index): Entry {
    const row = translate(this.#path, () => this.#statements.one.get(index));
    if (row === undefined) throw damagedEntry(index, 'it is missing');
    return fromRow(row);
  }
}

function prepare(database: Connection) {
  const columns = 'idx, term, type, data, crc';
  return {
    insert: database.prepare<EntryRow>(`INSERT INTO entries (${columns}) VALUES (?, ?, ?, ?, ?)`),
    deleteFrom: database.prepare<[number]>('DELETE FROM entries WHERE idx >= ?'),
    deleteThrough: database.prepare<[number]>('DELETE FROM entries WHERE idx <= ?'),
    deleteAll: database.prepare<[]>('DELETE FROM entries'),
    one: database.prepare<[number], EntryRow>(`SELECT ${columns} FROM entries WHERE idx = ?`).raw(),
    between: database
      .prepare<[number, number], EntryRow>(`SELECT ${columns} FROM entries WHERE idx >= ? AND idx < ? ORDER BY idx`)
      .raw(),
    range: database.prepare<[], { first: number | null; last: number | null }>(
      'SELECT (SELECT idx FROM entries ORDER BY idx LIMIT 1) AS first, (SELECT idx FROM entries ORDER BY idx DESC LIMIT 1) AS last',
    ),
  };
}
