/**
 * Opens SQLite databases: pragmas, schema version, missing tables, migrations, and the translation of SQLite's errors. A
 * database is returned only when all of its tables exist and its schema is the one of this build.
 */
import { accessSync, constants, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { withDescriptor } from '../../messaging/files/atomic-file.js';
import { freeBytesAt } from '../../messaging/files/free-space.js';
import { shellWord } from '../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import { makePrivateDatabase, sideFiles, sizeOf, trialWrite } from './directory/files.js';
import { type Connection, Database } from './sqlite.js';

export type { Connection };

export interface Table {
  readonly name: string;
  /** Statements that create the table with its indexes, each with `IF NOT EXISTS`. */
  readonly sql: string;
  /**
   * Columns that were added within a schema version, by name. Earlier builds ignore them, so they can still read the file
   * during a rolling upgrade. Such a column must stay null until a feature gate shows that all members know it.
   */
  readonly addedColumns?: Readonly<Record<string, 'TEXT' | 'INTEGER'>>;
}

/** Migrates a database from version `to - 1` to version `to`. Runs inside the transaction that opens the database. */
export interface Migration {
  readonly to: number;
  readonly up: (database: Connection) => void;
}

export interface Schema {
  readonly name: 'raft' | 'model' | 'history';
  /** SQLite's `application_id`, which distinguishes our files from any other database. */
  readonly applicationId: number;
  /** SQLite's `user_version`; 0 for a database without tables. */
  readonly version: number;
  readonly tables: readonly Table[];
  readonly migrations: readonly Migration[];
  /**
   * Whether the existing tables hold data of a cluster. If so, a missing table means damage, and recreating it would
   * hide the loss. If not, missing tables are created.
   */
  readonly holdsData: (database: Connection, present: ReadonlySet<string>) => boolean;
}

export interface OpenOptions {
  readonly synchronous: 'FULL' | 'NORMAL';
  readonly journalMode?: 'WAL' | 'DELETE';
  /** Size of the page cache. Defaults to SQLite's own setting (16 MiB). */
  readonly cacheKibibytes?: number;
  /** Whether to preallocate the write-ahead log. See {@link layOutLog}. */
  readonly layOutLog?: boolean;
}

/** How long to wait for a database lock. Only readers of snapshots hold such a lock, and only briefly. */
const busyTimeoutMs = 5_000;
/** Size of the write-ahead log, in pages of 4 KiB, at which SQLite checkpoints it into the database. */
const checkpointPages = 2_000;
/** Full size of the write-ahead log: the file header, plus a frame header and a page for each frame. */
const logBytes = 32 + checkpointPages * (24 + 4_096);
/** With less free space than this, no space is reserved for the write-ahead log, because that could fill the disk. */
const freeBytesForLayoutMin = 256 << 20;
/**
 * A long read transaction can make the write-ahead log grow. SQLite truncates it to this size when it next resets it.
 */
const walBytesMax = 64 << 20;

/**
 * Opens a database for writing, creates missing tables and migrates older schemas. Throws `newer-schema` or `damaged`
 * without modifying the database.
 */
export function openDatabase(path: string, schema: Schema, options: OpenOptions): Connection {
  const database = translate(path, () => {
    makePrivateDatabase(path);
    return new Database(path, { timeout: busyTimeoutMs });
  });
  try {
    return translate(path, () => {
      // On macOS a plain fsync leaves the data in the drive's cache. Other systems ignore this.
      database.pragma('fullfsync = ON');
      refuseForeign(database, path, schema);
      setJournalMode(database, path, options.journalMode ?? 'WAL');
      database.pragma(`synchronous = ${options.synchronous}`);
      if (options.cacheKibibytes !== undefined) database.pragma(`cache_size = -${options.cacheKibibytes}`);
      database.pragma(`wal_autocheckpoint = ${checkpointPages}`);
      database.pragma(`journal_size_limit = ${walBytesMax}`);
      database.transaction(() => bringUpToDate(database, path, schema)).immediate();
      if (options.layOutLog === true) layOutLog(path);
      return database;
    });
  } catch (error) {
    database.close();
    throw error;
  }
}

/** A transaction with this many bytes of files, or of one entry, counts as bulk data. */
export const bulkBytesMin = 128 * 1024;

/**
 * Makes checkpoints smaller during bulk writes; call it before a commit. Small writes rewrite the same few pages, but every
 * page of bulk data is new, so a checkpoint of the usual size would block the member for 100 ms.
 */
export function paceCheckpoints(database: Connection, isBulk: boolean): void {
  if (bulkWriters.has(database) === isBulk) return;
  database.pragma(`wal_autocheckpoint = ${isBulk ? checkpointPages / 5 : checkpointPages}`);
  bulkWriters[isBulk ? 'add' : 'delete'](database);
}
const bulkWriters = new WeakSet<Connection>();

/**
 * Preallocates the write-ahead log to its full size. Syncing a growing file also writes file system metadata, which
 * roughly doubles the time of a sync. SQLite overwrites the zeros and never mistakes them for
 * data, because each valid frame carries the salt of the log.
 */
function layOutLog(path: string): void {
  const log = `${path}-wal`;
  const begins = sizeOf(log);
  if (begins >= logBytes || freeBytesAt(dirname(path)) < freeBytesForLayoutMin) return;
  withDescriptor(openSync(log, 'r+'), (file) => {
    writeSync(file, Buffer.alloc(logBytes - begins), 0, logBytes - begins, begins);
    fdatasyncSync(file);
  });
}

/**
 * Sets the journal mode and verifies it. SQLite silently keeps another mode if the file system does not support the
 * requested one, as on most network file systems.
 */
function setJournalMode(database: Connection, path: string, mode: 'WAL' | 'DELETE'): void {
  const found = database.pragma(`journal_mode = ${mode}`, { simple: true });
  if (String(found).toUpperCase() === mode) return;
  throw new QuorateError(
    'invalid-config',
    `The file system of ${path} cannot store a database safely (journal mode ${found}).`,
    'Give the controller a data directory on a local disk with --data-dir.',
  );
}

/** The settings that SQLite reports for this connection. */
export function settingsOf(database: Connection): { readonly journalMode: string; readonly synchronous: string } {
  const levels = ['OFF', 'NORMAL', 'FULL', 'EXTRA'];
  return {
    journalMode: String(database.pragma('journal_mode', { simple: true })).toUpperCase(),
    synchronous: levels[Number(database.pragma('synchronous', { simple: true }))] ?? 'unknown',
  };
}

/** Opens for reading, without checks or changes. */
export function openReadOnly(path: string): Connection {
  // The driver trims the path, and would open another file. SQLite ignores a final slash.
  const exact = path === path.trimEnd() ? path : `${path}/`;
  return translate(path, () => new Database(exact, { timeout: busyTimeoutMs, readonly: true, fileMustExist: true }));
}

/**
 * Lets SQLite roll back a rollback journal that a killed process left behind. SQLite uses such a journal while it
 * switches a new or installed database to WAL mode. The journal contains no application data, but a read-only
 * connection cannot read the database until it is rolled back.
 */
export function rollBackJournal(path: string): void {
  if (sizeOf(`${path}-journal`) === 0) return;
  translate(path, () => {
    withDatabase(new Database(path, { timeout: busyTimeoutMs, fileMustExist: true }), (database) =>
      schemaVersionOf(database),
    );
  });
}

export function schemaVersionOf(database: Connection): number {
  return Number(database.pragma('user_version', { simple: true }));
}

export function applicationIdOf(database: Connection): number {
  return Number(database.pragma('application_id', { simple: true }));
}

export function tableNames(database: Connection): ReadonlySet<string> {
  const names = database.prepare<[], { name: string }>("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
  return new Set(names.map((row) => row.name));
}

export function hasColumn(database: Connection, table: string, column: string): boolean {
  return database.prepare('SELECT 1 FROM pragma_table_info(?) WHERE name = ?').get(table, column) !== undefined;
}

function refuseForeign(database: Connection, path: string, schema: Schema): void {
  const version = schemaVersionOf(database);
  if (version === 0 && tableNames(database).size > 0) {
    throw new QuorateError('damaged', `${path} is not a ${schema.name} database of a controller.`);
  }
  if (version > schema.version) {
    throw new QuorateError(
      'newer-schema',
      `${path} has schema version ${version}; this version supports up to ${schema.version}.`,
    );
  }
  if (version > 0 && applicationIdOf(database) !== schema.applicationId) {
    throw new QuorateError('damaged', `${path} is not a ${schema.name} database of a controller.`);
  }
}

function bringUpToDate(database: Connection, path: string, schema: Schema): void {
  refuseForeign(database, path, schema);
  const found = schemaVersionOf(database);
  for (let version = found + 1; found > 0 && version <= schema.version; version++) {
    const migration = schema.migrations.find((candidate) => candidate.to === version);
    if (migration === undefined) throw new Error(`no migration of ${schema.name} to schema version ${version}`);
    migration.up(database);
  }
  if (found > 0) refuseLoss(database, path, schema);
  for (const { name, sql, addedColumns = {} } of schema.tables) {
    database.exec(sql);
    for (const [column, type] of Object.entries(addedColumns))
      if (!hasColumn(database, name, column)) database.exec(`ALTER TABLE ${name} ADD COLUMN ${column} ${type}`);
  }
  if (found !== schema.version) {
    database.pragma(`application_id = ${schema.applicationId}`);
    database.pragma(`user_version = ${schema.version}`);
  }
}

export function missingTables(database: Connection, schema: Schema): readonly string[] {
  const present = tableNames(database);
  return schema.tables.filter((table) => !present.has(table.name)).map((table) => table.name);
}

function refuseLoss(database: Connection, path: string, schema: Schema): void {
  const missing = missingTables(database, schema);
  if (missing.length > 0 && schema.holdsData(database, tableNames(database))) {
    throw new QuorateError(
      'damaged',
      `${path} has lost its ${missing.length === 1 ? 'table' : 'tables'} ${missing.join(', ')}.`,
      { details: { missing } },
    );
  }
}

/**
 * Whether the error is caused by missing file permissions. SQLite reports that case only as a read-only database, or as
 * one that cannot be opened.
 */
function isForbidden(error: unknown, path: string): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === 'EACCES' || code === 'EPERM') return true;
  if (!/^SQLITE_(READONLY|CANTOPEN|PERM)/.test(code)) return false;
  // Check the file, its side files, and the folder in which SQLite creates them.
  return [dirname(path), path, ...sideFiles.map((suffix) => path + suffix)].some((each) => {
    try {
      accessSync(each, constants.R_OK | constants.W_OK);
      return false;
    } catch (problem) {
      return toQuorateError(problem).code === 'permission-denied';
    }
  });
}

/**
 * Translates an SQLite error for the caller: the disk is full, the file is damaged or belongs to another user, or the disk
 * failed.
 */
export function toStorageError(error: unknown, path: string, tryToWrite = trialWrite): unknown {
  if (isForbidden(error, path)) {
    const user = process.geteuid?.() ?? 'USER';
    const directory = dirname(path);
    return new QuorateError('not-writable', `This process (user ${user}) may not write ${path}.`, {
      remedy: `Make the user that runs the controller the owner of the directory: \`chown -R ${user} ${shellWord(directory)}\`.`,
      cause: error,
    });
  }
  if (!(error instanceof Database.SqliteError)) return error;
  const because = { cause: error };
  // The index of a write-ahead log (`-shm`) grows too, and has its own error code for a full disk.
  if (error.code === 'SQLITE_FULL' || error.code === 'SQLITE_IOERR_SHMSIZE')
    return new QuorateError('storage-full', `No room is left to write ${path}.`, because);
  if (error.code === 'SQLITE_NOMEM') return new QuorateError('out-of-memory', undefined, because);
  // SQLite reports only generic codes for an exceeded quota, a read-only disk, and a lack of inodes or descriptors.
  const found = /^SQLITE_(IOERR|CANTOPEN|READONLY)/.test(error.code) ? tryToWrite(dirname(path)) : undefined;
  if (found !== undefined) return toQuorateError(found);
  if (error.code.startsWith('SQLITE_IOERR'))
    return new QuorateError('disk-failed', `${path}: ${error.message} (${error.code}).`, because);
  if (error.code.startsWith('SQLITE_CANTOPEN'))
    return new QuorateError('invalid-path', `${path} cannot be opened as a database.`, because);
  if (error.code.startsWith('SQLITE_CORRUPT') || error.code === 'SQLITE_NOTADB') {
    return new QuorateError('damaged', `${path} is damaged: ${error.message}.`, because);
  }
  return new QuorateError('internal', `${path}: ${error.message} (${error.code}).`, because);
}

export function translate<Result>(path: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw toStorageError(error, path);
  }
}

/** Runs synchronous `work` on an open database, and closes the database, also after an error. */
export function withDatabase<Result>(database: Connection, work: (database: Connection) => Result): Result {
  try {
    return work(database);
  } finally {
    database.close();
  }
}
