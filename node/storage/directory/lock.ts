/**
 * Locks a data directory, so that one process at a time uses it. The lock is SQLite's own, on an empty file beside the
 * databases. The kernel releases it when the process ends, for whatever reason, so it can never be stale.
 */

import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { type Connection, toStorageError } from '../database.js';
import { Database } from '../sqlite.js';
import { giveToOwner } from './files.js';

export interface DirectoryLock {
  readonly directory: string;
  release(): void;
}

export const lockFileName = 'lock.db';

/**
 * Locks the directory, and creates it if it is missing. Throws `data-dir-locked` immediately if any process, including
 * this one, already holds the lock.
 */
export function lockDirectory(directory: string): DirectoryLock {
  const path = join(directory, lockFileName);
  let database: Connection | undefined;
  try {
    const [made] = makeDirectory(directory, 0o700);
    // A new directory gets the same owner as its parent folder.
    if (made !== undefined) giveToOwner(made, statSync(dirname(made)));
    database = new Database(path, { timeout: 0 });
    takeExclusively(database);
  } catch (error) {
    database?.close();
    if (isBusy(error))
      throw new QuorateError('data-dir-locked', `Another process uses the data directory ${directory}.`);
    if (isFileInTheWay(error))
      throw new QuorateError('invalid-config', `The data directory ${directory} is a file, or one of its parents is.`, {
        remedy: 'Name a directory with --data-dir; a missing one is created.',
      });
    throw toStorageError(error, path);
  }
  const held = database;
  return {
    directory,
    release() {
      held.close();
      if (existsSync(directory)) giveToOwner(directory);
    },
  };
}

/** Whether any process has the lock. Creates no file. */
export function isDirectoryLocked(directory: string): boolean {
  const path = join(directory, lockFileName);
  if (!existsSync(path)) return false;
  const database = new Database(path, { timeout: 0, fileMustExist: true });
  try {
    takeExclusively(database);
    return false;
  } catch (error) {
    if (isBusy(error)) return true;
    throw toStorageError(error, path);
  } finally {
    database.close();
  }
}

/** Takes the lock as an exclusive transaction that stays open and never writes, not even a journal. */
function takeExclusively(database: Connection): void {
  database.pragma('journal_mode = MEMORY');
  database.exec('BEGIN EXCLUSIVE');
}

function isFileInTheWay(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'EEXIST' || error.code === 'ENOTDIR');
}

function isBusy(error: unknown): boolean {
  return error instanceof Database.SqliteError && error.code.startsWith('SQLITE_BUSY');
}
