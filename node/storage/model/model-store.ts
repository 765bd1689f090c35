/**
 * model.db stores the state machine's data, and writes its position in the same transaction. It uses
 * `synchronous=NORMAL`, so it is synced only at a checkpoint of the write-ahead log, and by `makeDurable`. After a
 * crash it may therefore be behind raft.db, and the missing entries are applied again from the log.
 */

import { promises as fs } from 'node:fs';
import { dirname } from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { HashedModel } from '../../model/hash.js';
import type {
  ChangeRow,
  ChangeSearch,
  EntityReference,
  JournalRow,
  LargeChangesView,
  ListOptions,
  ModelMeta,
  RecordBucket,
  RecordTypes,
} from '../../model/store.js';
import {
  bulkBytesMin,
  type Connection,
  openDatabase,
  paceCheckpoints,
  settingsOf,
  toStorageError,
  translate,
} from '../database.js';
import { sizeOf } from '../directory/files.js';
import type { RecordRow } from '../model-swap/restored-records.js';
import { modelSchema } from '../schema.js';
import { unsealSnapshot } from '../snapshots/backup-messages.js';
import { metaOf } from '../snapshots/inspect.js';
import type { SelfDurableModelStore } from '../types.js';
import { BackgroundCheckpoints } from './background-checkpoints.js';
import { ContentTables } from './content-tables.js';
import { EntityTable } from './entity-table.js';
import { JournalTable } from './journal-table.js';
import { cacheKibibytesFor } from './page-cache.js';
import { parse } from './rows.js';

const modelOptions = { synchronous: 'NORMAL' } as const;

/** Number of journal rows after which the open SQLite transaction is committed automatically. */
const gatheredRowsMax = 500;
const gatheredBytesMax = 2 ** 20;

export class SqliteModelStore implements SelfDurableModelStore {
  /** Called when damage is detected, before the error is thrown. */
  onDamage: ((error: QuorateError) => void) | undefined;
  readonly #path: string;
  #database: Connection;
  #statements: ReturnType<typeof prepare>;
  #checkpoints: BackgroundCheckpoints;
  #meta: ModelMeta | undefined;
  /**
   * Whether `#meta` still has to be written. Every batch changes the meta, but it is written only once, at the commit.
   */
  #isMetaUnwritten = false;
  /** The tables cache what they hold, so `#reload` replaces them after a rollback. */
  #entities!: EntityTable;
  #journal!: JournalTable;
  contents!: ContentTables;
  /** The entity that was written last, and its JSON. It is cached because the journal row needs the same JSON. */
  #lastEntity: Entity | undefined;
  #lastBody = '';
  /** Whether each commit is synced. */
  #syncCommits = false;
  /** Whether the callback of `transaction` is running. */
  #working = false;
  /** Number of journal rows in the open SQLite transaction. */
  #gathered = 0;
  /** Size of the page cache on the open connection; 0 until it is set. */
  #cacheKibibytes = 0;

  constructor(path: string) {
    this.#path = path;
    this.#database = openDatabase(path, modelSchema, modelOptions);
    this.#statements = prepare(this.#database);
    this.#checkpoints = new BackgroundCheckpoints(this.#path);
    this.#reload();
  }

  // ------------------------------------------------------------------------------------------------------------ meta

  meta(): ModelMeta | undefined {
    return this.#meta;
  }

  putMeta(meta: ModelMeta): void {
    this.#meta = meta;
    this.#isMetaUnwritten = true;
  }

  // -------------------------------------------------------------------------------------------------------- entities

  get(kind: string, id: string): Entity | undefined {
    return this.#read(() => this.#entities.get(kind, id));
  }

  idOfName(kind: string, name: string): string | undefined {
    return this.#read(() => this.#entities.idOfName(kind, name));
  }

  insert(entity: Entity, references: readonly EntityReference[]): boolean {
    return this.#entities.insert(entity, this.#bodyOf(entity), references);
  }

  replace(entity: Entity, references: readonly EntityReference[]): void {
    this.#entities.replace(entity, this.#bodyOf(entity), references);
  }

  delete(kind: string, id: string): void {
    this.#entities.delete(kind, id);
  }

  list(kind: string, options: ListOptions): readonly Entity[] {
    return this.#read(() => this.#entities.list(kind, options));
  }

  idFurther(kind: string, after: string, count: number): string | undefined {
    return this.#read(() => this.#entities.idFurther(kind, after, count));
  }

  countsByKind(): Readonly<Record<string, number>> {
    return this.#entities.countsByKind();
  }

  referrers(kind: string, id: string, limit: number): readonly EntityReference[] {
    return this.#read(() => this.#entities.referrers(kind, id, limit));
  }

  // --------------------------------------------------------------------------------------------------------- journal

  appendJournal(row: JournalRow): void {
    this.#journal.append(row);
    this.#gathered += 1;
  }

  largeChanges(): LargeChangesView {
    return this.#journal.largeChanges();
  }

  putTrimmed(row: ChangeRow): void {
    this.#journal.putTrimmed(row);
  }

  outcomeOf(requestId: string): JournalRow | undefined {
    return this.#read(() => this.#journal.outcomeOf(requestId));
  }

  changesAfter(index: number, limit: number, bytesMax?: number): readonly ChangeRow[] {
    return this.#read(() => this.#journal.changesAfter(index, limit, bytesMax));
  }

  changesBefore(search: ChangeSearch): readonly ChangeRow[] {
    return this.#read(() => this.#journal.changesBefore(search));
  }

  journalAfter(index: number, limit: number, bytesMax?: number): readonly JournalRow[] {
    return this.#read(() => this.#journal.rowsAfter(index, limit, bytesMax));
  }

  pruneJournal(throughIndex: number): void {
    this.#journal.prune(throughIndex);
  }

  // --------------------------------------------------------------------------------------------------------- records

  record<Bucket extends RecordBucket>(bucket: Bucket, key: string): RecordTypes[Bucket] | undefined {
    return this.#read(() => {
      const value = this.#statements.record.get(bucket, key);
      return value === undefined ? undefined : parse<RecordTypes[Bucket]>(value);
    });
  }

  putRecord<Bucket extends RecordBucket>(bucket: Bucket, key: string, value: RecordTypes[Bucket]): void {
    this.#statements.putRecord.run(bucket, key, JSON.stringify(value));
  }

  deleteRecord(bucket: RecordBucket, key: string): void {
    this.#statements.deleteRecord.run(bucket, key);
  }

  records<Bucket extends RecordBucket>(
    bucket: Bucket,
  ): readonly { readonly key: string; readonly value: RecordTypes[Bucket] }[] {
    return this.#read(() =>
      this.#statements.records.all(bucket).map(({ key, value }) => ({ key, value: parse<RecordTypes[Bucket]>(value) })),
    );
  }

  recordsBetween<Bucket extends RecordBucket>(
    bucket: Bucket,
    after: string,
    before: string,
    limit: number,
  ): readonly RecordTypes[Bucket][] {
    return this.#read(() =>
      this.#statements.recordsBetween
        .all(bucket, after, before, limit)
        .map((value) => parse<RecordTypes[Bucket]>(value)),
    );
  }

  /** All records, as the rows of their table. */
  recordRows(): readonly RecordRow[] {
    return this.#read(() => this.#statements.recordRows.all());
  }

  // ----------------------------------------------------------------------------------------------------- transactions

  /**
   * Runs `work` in the open SQLite transaction, which spans many batches, so that a page that several batches change is
   * written only once. A crash loses the uncommitted batches, and they are applied again from the log. They are also
   * lost if `work` throws. That is acceptable because it is rare, and a savepoint for each batch would copy every page
   * that the batch touches.
   */
  transaction<Result>(work: () => Result): Result {
    if (this.#working) throw new Error('transactions of the model are not nested');
    this.#working = true;
    try {
      if (!this.#database.inTransaction) this.#statements.begin.run();
      return work();
    } catch (error) {
      this.#rollBack();
      const failure = this.#failure(error);
      this.#reload();
      throw failure;
    } finally {
      this.#lastEntity = undefined;
      this.#working = false;
      const isBusy = this.#gathered >= gatheredRowsMax;
      if (isBusy || this.contents.gatheredBytes >= gatheredBytesMax) this.commit();
      if (isBusy) this.#checkpoints.request();
    }
  }

  /**
   * Commits the collected changes. Throws `storage-full` or another storage error. If SQLite has rolled the changes back, the
   * position of the model is rolled back too.
   */
  commit(): void {
    this.#gathered = 0;
    if (!this.#database.inTransaction) return;
    try {
      paceCheckpoints(this.#database, this.contents.gatheredBytes >= bulkBytesMin);
      this.contents.gatheredBytes = 0;
      if (this.#isMetaUnwritten) this.#statements.putMeta.run(JSON.stringify(this.#meta));
      this.#isMetaUnwritten = false;
      this.#statements.commit.run();
      this.#sizeCache();
    } catch (error) {
      // A standalone controller has no log to replay, and reports the failure to the callers, so the changes must be discarded.
      if (this.#syncCommits) this.#rollBack();
      if (!this.#database.inTransaction) this.#reload();
      throw this.#failure(error);
    }
  }

  syncCommits(on: boolean): void {
    this.commit();
    this.#syncCommits = on;
    this.#applySettings();
  }

  /**
   * Syncs the write-ahead log outside the main thread. After a loss of power, SQLite recovers all transactions in that log.
   * Earlier ones are in the database, which SQLite syncs before it reuses the log.
   */
  async makeDurable(): Promise<ModelMeta | undefined> {
    this.commit();
    const meta = this.#meta;
    // Only the write-ahead log is synced: closing a descriptor of model.db itself would drop SQLite's locks on it.
    await syncInBackground(`${this.#path}-wal`);
    await syncInBackground(dirname(this.#path));
    return meta;
  }

  /** Copies the model through the open connection, which works even if the file was deleted. Blocks until it is done. */
  copyTo(path: string): void {
    this.commit();
    translate(path, () => this.#database.prepare('VACUUM INTO ?').run(path));
  }

  /** The sync settings that SQLite reports for the connection. */
  settings(): ReturnType<typeof settingsOf> {
    return settingsOf(this.#database);
  }

  sizeBytes(): number {
    return sizeOf(this.#path) + sizeOf(`${this.#path}-wal`);
  }

  /** Closes the database, runs `exchange` to replace its file, and opens the new file. */
  exchange(exchange: () => void): void {
    // Discard uncommitted changes, which belong to the old model.
    this.#rollBack();
    this.#checkpoints.stop();
    this.#database.close();
    exchange();
    this.#database = openDatabase(this.#path, modelSchema, modelOptions);
    this.#statements = prepare(this.#database);
    this.#checkpoints = new BackgroundCheckpoints(this.#path);
    this.#cacheKibibytes = 0;
    this.#applySettings();
    this.#reload();
  }

  close(): void {
    try {
      if (this.#database.open) this.commit();
    } catch {
      // Changes that could not be written are applied again from the log.
    }
    this.#checkpoints.stop();
    this.#database.close();
  }

  // ---------------------------------------------------------------------------------------------------------- helpers

  #applySettings(): void {
    this.#database.pragma(`synchronous = ${this.#syncCommits ? 'FULL' : modelOptions.synchronous}`);
  }

  #sizeCache(): void {
    const wanted = cacheKibibytesFor(Object.values(this.countsByKind()).reduce((sum, count) => sum + count, 0));
    if (wanted !== this.#cacheKibibytes) this.#database.pragma(`cache_size = -${wanted}`);
    this.#cacheKibibytes = wanted;
  }

  #rollBack(): void {
    if (this.#database.inTransaction) this.#database.exec('ROLLBACK');
    this.#gathered = 0;
  }

  #reload(): void {
    this.#isMetaUnwritten = false;
    translate(this.#path, () => {
      unsealSnapshot(this.#database);
      this.#meta = metaOf(this.#database);
      this.#entities = new EntityTable(this.#database);
      this.contents = new ContentTables(this.#database);
      this.#sizeCache();
      this.#journal = new JournalTable(this.#database, (entity) => this.#bodyOf(entity));
      this.#journal.buildIndexes();
    });
  }

  #read<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      throw this.#failure(error);
    }
  }

  #failure(error: unknown): unknown {
    const failure = toStorageError(error, this.#path);
    if (failure instanceof QuorateError && failure.code === 'damaged') this.onDamage?.(failure);
    return failure;
  }

  #bodyOf(entity: Entity): string {
    if (this.#lastEntity === entity) return this.#lastBody;
    this.#lastEntity = entity;
    this.#lastBody = JSON.stringify(entity);
    return this.#lastBody;
  }
}

/** Reads the model through a separate connection, as of that connection's transaction. */
export function readerOf(database: Connection): HashedModel {
  const statements = prepare(database);
  const journal = new JournalTable(database, JSON.stringify);
  let table: EntityTable | undefined;
  // The table counts the entities when it is made, which must happen inside the transaction.
  const entities = (): EntityTable => {
    table ??= new EntityTable(database);
    return table;
  };
  return {
    meta: () => {
      const body = statements.meta.get();
      return body === undefined ? undefined : parse<ModelMeta>(body);
    },
    countsByKind: () => entities().countsByKind(),
    list: (kind, page) => entities().list(kind, page),
    journalAfter: (index, limit) => journal.rowsAfter(index, limit),
    records: <Bucket extends RecordBucket>(bucket: Bucket) =>
      statements.records.all(bucket).map(({ key, value }) => ({ key, value: parse<RecordTypes[Bucket]>(value) })),
  };
}

async function syncInBackground(path: string): Promise<void> {
  const file = await fs.open(path, 'r');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

function prepare(database: Connection) {
  return {
    begin: database.prepare('BEGIN IMMEDIATE'),
    commit: database.prepare('COMMIT'),
    meta: database.prepare<[], string>('SELECT body FROM meta').pluck(),
    putMeta: database.prepare<[string]>('INSERT OR REPLACE INTO meta (id, body) VALUES (1, ?)'),
    record: database
      .prepare<[string, string], string>('SELECT value FROM records WHERE bucket = ? AND key = ?')
      .pluck(),
    putRecord: database.prepare<[string, string, string]>(
      'INSERT OR REPLACE INTO records (bucket, key, value) VALUES (?, ?, ?)',
    ),
    deleteRecord: database.prepare<[string, string]>('DELETE FROM records WHERE bucket = ? AND key = ?'),
    recordsBetween: database
      .prepare<[string, string, string, number], string>(
        'SELECT value FROM records WHERE bucket = ? AND key > ? AND key < ? ORDER BY key LIMIT ?',
      )
      .pluck(),
    recordRows: database.prepare<[], RecordRow>('SELECT bucket, key, value FROM records ORDER BY bucket, key'),
    records: database.prepare<[string], { key: string; value: string }>(
      'SELECT key, value FROM records WHERE bucket = ? ORDER BY key',
    ),
  };
}
