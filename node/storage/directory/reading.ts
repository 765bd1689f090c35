/** Reads the databases of a stopped controller without leaving a trace, also on a read-only disk. */

import { chmodSync, copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { type Connection, openReadOnly, rollBackJournal } from '../database.js';
import { isOnReadOnlyDisk, sizeOf } from './files.js';

/** Copies a database with the side files that hold data. */
export function copyDatabase(from: string, to: string): void {
  for (const suffix of ['', '-wal', '-journal'].filter((each) => existsSync(from + each))) {
    mkdirSync(dirname(to), { recursive: true });
    copyFileSync(from + suffix, to + suffix);
    chmodSync(to + suffix, 0o600);
  }
}

/** SQLite needs side files even to read, so it gets a temporary copy of a database on a read-only disk. */
export function withReadable<Result>(path: string, work: (path: string) => Result): Result {
  if (!isOnReadOnlyDisk(dirname(path))) return work(path);
  const folder = mkdtempSync(join(isOnReadOnlyDisk(tmpdir()) ? '/dev/shm' : tmpdir(), 'quorate-'));
  const copy = join(folder, basename(path));
  try {
    copyDatabase(path, copy);
    return work(copy);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Reads a database, and removes the side files that SQLite created only for that. */
export function reading<Result>(original: string, work: (database: Connection) => Result): Result {
  return withReadable(original, (path) => {
    rollBackJournal(path);
    const missing = ['-shm', '-wal'].filter((suffix) => !existsSync(path + suffix));
    const database = openReadOnly(path);
    try {
      return work(database);
    } finally {
      database.close();
      for (const suffix of missing)
        if (suffix === '-shm' || sizeOf(path + suffix) === 0) rmSync(path + suffix, { force: true });
    }
  });
}
