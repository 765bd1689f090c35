/**
 * model.db stores the state machine's data, and writes its position in the same transaction. It uses
 * `synchronous=NORMAL`, so it is synced only at a checkpoint of the write-ahead log, and by `makeDurable`. After a
 * crash it may therefore be behind raft.db, and the missing entries are applied again from the log.
 */

import { promises as fs } from 'node:fs';
import { dirname } from 'node:path';
import { boundedCache } from '../../../messaging/util/caches.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity, EntityPatch } from '../../../messaging/wire/schemas/model.js';
import type { HashedModel } from '../../model/hash.js';
import { LargeChanges, smallChangeBytesMax } from '../../model/large-changes.js';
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
import { asciiLowerCase } from '../../model/store.js';
import { type Connection, openDatabase, settingsOf, toStorageError, translate, upTo } from '../database.js';
import { sizeOf } from '../directory/files.js';
import type { RecordRow } from '../model-swap/restored-records.js';
import { modelSchema } from '../schema.js';
import { metaOf } from '../snapshots/inspect.js';
import type { SelfDurableModelStore } from '../types.js';
import { cacheKibibytesFor } from './page-cache.js';
import { RequestIndex } from './request-index.js';

const modelOptions = { synchronous: 'NORMAL' } as const;

/** Number of journal rows after which the open SQLite transaction is committed automatically. */
const gatheredRowsMax = 2_000;
const cachedTypesMax = 64;

interface JournalColumns {
  readonly idx: number;
  readonly request_id: string;
  readonly type: JournalRow['type'];
  readonly previous_index: number | null;
  readonly entity: string | null;
  readonly asked_by: string | null;
  readonly asked_at: number | null;
  readonly refusal: string | null;
  readonly part_of: string | null;
}

/** Parses a stored text. `JSON.stringify` wrote it, so a syntax error means damage. */
function parse<Value>(text: string): Value {
  try {
    return JSON.parse(text) as Value;
  } catch (error) {
    throw new QuorateError('damaged', 'A row of model.db is damaged: it is not valid JSON.', { cause: error });
  }
}

const parseEntity = (body: string) => parse<Entity>(body);

export class SqliteModelStore implements SelfDurableModelStore {
  /** Called when damage is detected, before the error is thrown. */
  onDamage: ((error: QuorateError) => void) | undefined;
  readonly #path: string;
  #database: Connection;
  #statements: ReturnType<typeof prepare>;
  #meta: ModelMeta | undefined;
  /**
   * Whether `#meta` still has to be written. Every batch changes the meta, but it is written only once, at the commit.
   */
  #isMetaUnwritten = false;
  #counts: Map<string, number>;
  #requests = new RequestIndex([]);
  #large = new LargeChanges();
  /** Kinds whose entities have ever had references. For all other kinds, the table of references is not searched. */
  #referring: Set<string>;
  /** The entity that was written last, and its JSON. It is cached because the journal row needs the same JSON. */
  #lastEntity: Entity | undefined;
  #lastBody = '';
  /** Config types by id. Each write of a config reads its type several times, and a schema can have 64 KiB. */
  readonly #types = boundedCache<string, Entity>(cachedTypesMax);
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
    this.#counts = new Map();
    this.#referring = new Set();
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
    if (kind !== 'configType') return this.#stored(kind, id);
    const type = this.#types.get(id) ?? this.#stored(kind, id);
    if (type !== undefined && !this.#types.has(id)) this.#types.set(id, type);
    return type;
  }

  #stored(kind: string, id: string): Entity | undefined {
    return this.#read(() => {
      const body = this.#statements.get.get(kind, id);
      return body === undefined ? undefined : parseEntity(body);
    });
  }

  idOfName(kind: string, name: string): string | undefined {
    return this.#read(() => this.#statements.idOfName.get(kind, name));
  }

  insert(entity: Entity, references: readonly EntityReference[]): boolean {
    const { kind, id, name } = entity;
    if (this.#statements.insert.run(kind, id, name, this.#bodyOf(entity)).changes === 0) return false;
    this.#count(kind, 1);
    this.#putReferences(kind, id, references);
    return true;
  }

  replace(entity: Entity, references: readonly EntityReference[]): void {
    const { kind, id, name } = entity;
    const body = this.#bodyOf(entity);
    if (kind === 'configType') this.#types.delete(id);
    // Most changes keep the name. Updating only the body then leaves the indexes untouched.
    const kept = this.#statements.replaceBody.run(body, kind, id, name).changes;
    if (kept === 0 && this.#statements.replace.run(name, body, kind, id).changes === 0) {
      throw new Error(`there is no ${kind} ${id} to replace`);
    }
    if (this.#hasReferences(kind, id, references)) return;
    this.#dropReferences(entity.kind, entity.id);
    this.#putReferences(entity.kind, entity.id, references);
  }

  delete(kind: string, id: string): void {
    if (this.#statements.delete.run(kind, id).changes !== 1) throw new Error(`there is no ${kind} ${id} to delete`);
    if (kind === 'configType') this.#types.delete(id);
    this.#count(kind, -1);
    this.#dropReferences(kind, id);
  }

  list(kind: string, options: ListOptions): readonly Entity[] {
    const { after = '', through = lastId, limit, bytesMax, filter = '' } = options;
    const { list, listFiltered } = this.#statements;
    return this.#read(() => {
      const wanted = { kind, after, through, limit, filter: asciiLowerCase(filter) };
      const statement = filter === '' ? list : listFiltered;
      const bodies =
        bytesMax === undefined ? statement.all(wanted) : upTo(bytesMax, statement.iterate(wanted), lengthOf);
      return bodies.map(parseEntity);
    });
  }

  idFurther(kind: string, after: string, count: number): string | undefined {
    return this.#read(() => this.#statements.idFurther.get(kind, after, count - 1));
  }

  countsByKind(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }

  referrers(kind: string, id: string, limit: number): readonly EntityReference[] {
    return this.#read(() => this.#statements.referrers.all(kind, id, limit));
  }

  // --------------------------------------------------------------------------------------------------------- journal

  appendJournal(row: JournalRow): void {
    if (this.outcomeOf(row.requestId) !== undefined)
      throw new Error(`the journal already contains the request ${row.requestId}`);
    this.#gathered += 1;
    this.#requests.add(row.requestId, row.index);
    if (row.type === 'refused') {
      const refusal = JSON.stringify({ code: row.code, message: row.message });
      this.#statements.appendJournal.run(row.index, row.requestId, row.type, null, null, null, null, refusal, null);
    } else {
      this.#large.add(row, this.#insertChange(row), row.trimmed !== undefined);
    }
  }

  /** Returns the size of the row's values in bytes. */
  #insertChange({
    index,
    requestId,
    type,
    previousIndex,
    entity,
    by,
    at,
    partOf,
    replaced,
    trimmed,
  }: ChangeRow): number {
    const body = this.#bodyOf(entity);
    const detail = trimmed === undefined ? replaced : { trimmed };
    const text = detail === undefined ? null : JSON.stringify(detail);
    this.#statements.appendJournal.run(index, requestId, type, previousIndex, body, by, at, text, partOf ?? null);
    return Buffer.byteLength(body) + Buffer.byteLength(text ?? '');
  }

  largeChanges(): LargeChangesView {
    return this.#large;
  }

  putTrimmed(row: ChangeRow): void {
    // SQLite merges nearly empty pages after a DELETE, but not after an UPDATE.
    this.#statements.deleteJournalRow.run(row.index);
    this.#insertChange(row);
    this.#large.trimmed(row);
  }

  outcomeOf(requestId: string): JournalRow | undefined {
    return this.#requests.find(requestId, (index) =>
      this.journalAfter(index - 1, 1).find((row) => row.requestId === requestId),
    );
  }

  changesAfter(index: number, limit: number, bytesMax?: number): readonly ChangeRow[] {
    const { changesAfter } = this.#statements;
    const after = Math.max(index, this.#large.trimmedThrough);
    const rows = this.#read(() =>
      (bytesMax === undefined
        ? changesAfter.all(after, limit)
        : upTo(bytesMax, changesAfter.iterate(after, limit), ({ entity }) => lengthOf(entity ?? ''))
      ).map(toJournalRow),
    );
    return rows.filter((row) => row.type !== 'refused');
  }

  changesBefore({
    before,
    after,
    limit,
    bytesMax = Infinity,
    entityText = '',
    requestText = '',
  }: ChangeSearch): readonly ChangeRow[] {
    const wanted = { before, after, limit, entityText, requestText };
    const bytesOf = ({ entity, refusal }: JournalColumns): number => lengthOf(entity ?? '') + lengthOf(refusal ?? '');
    const rows = this.#read(() =>
      upTo(bytesMax, this.#statements.changesBefore.iterate(wanted), bytesOf).map(toJournalRow),
    );
    return rows.filter((row) => row.type !== 'refused');
  }

  journalAfter(index: number, limit: number): readonly JournalRow[] {
    return this.#read(() => this.#statements.journalAfter.all(index, limit).map(toJournalRow));
  }

  pruneJournal(throughIndex: number): void {
    this.#statements.pruneJournal.run(throughIndex);
    this.#requests.forgetThrough(throughIndex);
    this.#large.pruned(throughIndex);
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
      if (this.#gathered >= gatheredRowsMax) this.commit();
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
    this.#database.close();
    exchange();
    this.#database = openDatabase(this.#path, modelSchema, modelOptions);
    this.#statements = prepare(this.#database);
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
    this.#database.close();
  }

  // ---------------------------------------------------------------------------------------------------------- helpers

  #applySettings(): void {
    this.#database.pragma(`synchronous = ${this.#syncCommits ? 'FULL' : modelOptions.synchronous}`);
  }

  #sizeCache(): void {
    const wanted = cacheKibibytesFor([...this.#counts.values()].reduce((sum, count) => sum + count, 0));
    if (wanted !== this.#cacheKibibytes) this.#database.pragma(`cache_size = -${wanted}`);
    this.#cacheKibibytes = wanted;
  }

  #rollBack(): void {
    if (this.#database.inTransaction) this.#database.exec('ROLLBACK');
    this.#gathered = 0;
  }

  #reload(): void {
    this.#types.clear();
    this.#isMetaUnwritten = false;
    translate(this.#path, () => {
      // An installed snapshot still contains its manifest, which becomes outdated as soon as the model changes.
      this.#database.exec('DROP TABLE IF EXISTS manifest');
      this.#meta = metaOf(this.#database);
      this.#counts = new Map(this.#statements.counts.all());
      this.#sizeCache();
      this.#referring = new Set(this.#statements.referring.all());
      this.#requests = new RequestIndex(this.#statements.requests.iterate());
      this.#large = new LargeChanges();
      for (const [index, requestId, partOf, bytes, isTrimmed] of this.#statements.changeSizes.iterate())
        this.#large.add({ index, requestId, partOf: partOf ?? undefined }, bytes, isTrimmed === 1);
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

  #count(kind: string, change: number): void {
    const count = (this.#counts.get(kind) ?? 0) + change;
    if (count === 0) this.#counts.delete(kind);
    else this.#counts.set(kind, count);
  }

  #putReferences(kind: string, id: string, references: readonly EntityReference[]): void {
    for (const reference of references) this.#statements.putReference.run(reference.kind, reference.id, kind, id);
    if (references.length > 0) this.#referring.add(kind);
  }

  /** Whether exactly these references are stored. Most changes keep them, and reading is cheaper than rewriting. */
  #hasReferences(kind: string, id: string, references: readonly EntityReference[]): boolean {
    const stored = this.#referring.has(kind) ? this.#statements.references.all(kind, id) : [];
    const wanted = new Set(references.map(entityKey));
    return stored.length === wanted.size && stored.every((key) => wanted.has(key));
  }

  #dropReferences(kind: string, id: string): void {
    if (this.#referring.has(kind)) this.#statements.dropReferences.run(kind, id);
  }
}

/** Sorts after every id, because ids are ASCII. */
const lastId = '\u{10FFFF}';
const lengthOf = (body: string): number => Buffer.byteLength(body);

/** Reads the model through a separate connection, as of that connection's transaction. */
export function readerOf(database: Connection): HashedModel {
  const statements = prepare(database);
  return {
    meta: () => {
      const body = statements.meta.get();
      return body === undefined ? undefined : parse<ModelMeta>(body);
    },
    countsByKind: () => Object.fromEntries(statements.counts.all()),
    list: (kind, { after = '', limit }) =>
      statements.list.all({ kind, after, through: lastId, limit, filter: '' }).map(parseEntity),
    journalAfter: (index, limit) => statements.journalAfter.all(index, limit).map(toJournalRow),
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

function toJournalRow(row: JournalColumns): JournalRow {
  const common = { index: row.idx, requestId: row.request_id };
  if (row.type === 'refused')
    return { ...common, type: row.type, ...parse<{ code: string; message: string }>(row.refusal ?? '') };
  return {
    ...common,
    type: row.type,
    previousIndex: row.previous_index ?? 0,
    entity: parseEntity(row.entity ?? ''),
    by: row.asked_by ?? '',
    at: row.asked_at ?? 0,
    ...(row.part_of === null ? {} : { partOf: row.part_of }),
    ...(row.refusal === null ? {} : detailOf(row.refusal)),
  };
}

/** The column `refusal` of a trimmed change begins with this text, which no patch does. */
const trimmedPrefix = '{"trimmed":';

function detailOf(text: string): Pick<ChangeRow, 'replaced' | 'trimmed'> {
  return text.startsWith(trimmedPrefix) ? parse(text) : { replaced: parse<EntityPatch>(text) };
}

interface Listed {
  readonly kind: string;
  readonly after: string;
  readonly through: string;
  readonly limit: number;
  readonly filter: string;
}

function prepare(database: Connection) {
  const journal = 'idx, request_id, type, previous_index, entity, asked_by, asked_at, refusal, part_of';
  // `octet_length` does not read the value, so neither expression reads large values.
  const bytes = 'octet_length(entity) + ifnull(octet_length(refusal), 0)';
  const isTrimmed = `CASE WHEN octet_length(refusal) < 100 THEN instr(refusal, '${trimmedPrefix}') = 1 ELSE 0 END`;
  return {
    begin: database.prepare('BEGIN IMMEDIATE'),
    commit: database.prepare('COMMIT'),
    meta: database.prepare<[], string>('SELECT body FROM meta').pluck(),
    putMeta: database.prepare<[string]>('INSERT OR REPLACE INTO meta (id, body) VALUES (1, ?)'),
    counts: database.prepare<[], [string, number]>('SELECT kind, count(*) FROM entities GROUP BY kind').raw(),
    requests: database.prepare<[], [string, number]>('SELECT request_id, idx FROM journal ORDER BY idx').raw(),
    referring: database.prepare<[], string>('SELECT DISTINCT kind FROM entity_references').pluck(),

    get: database.prepare<[string, string], string>('SELECT body FROM entities WHERE kind = ? AND id = ?').pluck(),
    idOfName: database.prepare<[string, string], string>('SELECT id FROM entities WHERE kind = ? AND name = ?').pluck(),
    insert: database.prepare<[string, string, string, string]>(
      'INSERT OR IGNORE INTO entities (kind, id, name, body) VALUES (?, ?, ?, ?)',
    ),
    replaceBody: database.prepare<[string, string, string, string]>(
      'UPDATE entities SET body = ? WHERE kind = ? AND id = ? AND name = ?',
    ),
    replace: database.prepare<[string, string, string, string]>(
      'UPDATE entities SET name = ?, body = ? WHERE kind = ? AND id = ?',
    ),
    delete: database.prepare<[string, string]>('DELETE FROM entities WHERE kind = ? AND id = ?'),
    list: database
      .prepare<[Listed], string>(
        'SELECT body FROM entities WHERE kind = $kind AND id > $after AND id <= $through ORDER BY id LIMIT $limit',
      )
      .pluck(),
    idFurther: database
      .prepare<[string, string, number], string>(
        'SELECT id FROM entities WHERE kind = ? AND id > ? ORDER BY id LIMIT 1 OFFSET ?',
      )
      .pluck(),
    listFiltered: database
      .prepare<[Listed], string>(
        `SELECT body FROM entities WHERE kind = $kind AND id > $after AND id <= $through AND (instr(lower(id), $filter) > 0 OR instr(lower(name), $filter) > 0)
         ORDER BY id LIMIT $limit`,
      )
      .pluck(),
    putReference: database.prepare<[string, string, string, string]>(
      'INSERT OR IGNORE INTO entity_references (target_kind, target_id, kind, id) VALUES (?, ?, ?, ?)',
    ),
    references: database
      .prepare<[string, string], string>(
        "SELECT target_kind || '/' || target_id FROM entity_references WHERE kind = ? AND id = ?",
      )
      .pluck(),
    dropReferences: database.prepare<[string, string]>('DELETE FROM entity_references WHERE kind = ? AND id = ?'),
    referrers: database.prepare<[string, string, number], EntityReference>(
      'SELECT kind, id FROM entity_references WHERE target_kind = ? AND target_id = ? ORDER BY kind, id LIMIT ?',
    ),

    appendJournal: database.prepare<(string | number | null)[]>(
      `INSERT INTO journal (${journal}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
    ),
    changesAfter: database.prepare<[number, number], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx > ? AND entity IS NOT NULL ORDER BY idx LIMIT ?`,
    ),
    changesBefore: database.prepare<[Required<Omit<ChangeSearch, 'bytesMax'>>], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx < $before AND idx > $after AND entity IS NOT NULL
         AND substr(request_id, 1, length($requestText)) = $requestText AND instr(entity, $entityText) > 0
       ORDER BY idx DESC LIMIT $limit`,
    ),
    journalAfter: database.prepare<[number, number], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx > ? ORDER BY idx LIMIT ?`,
    ),
    changeSizes: database
      .prepare<[], [number, string, string | null, number, number]>(
        `SELECT idx, request_id, part_of, ${bytes}, ${isTrimmed} FROM journal WHERE entity IS NOT NULL
           AND idx >= (SELECT min(idx) FROM journal WHERE ${bytes} > ${smallChangeBytesMax} OR ${isTrimmed})
         ORDER BY idx`,
      )
      .raw(),
    deleteJournalRow: database.prepare<[number]>('DELETE FROM journal WHERE idx = ?'),
    pruneJournal: database.prepare<[number]>('DELETE FROM journal WHERE idx <= ?'),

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
