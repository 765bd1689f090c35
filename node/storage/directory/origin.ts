/**
 * Identifies a database file by the file system's own data. A copy, or a file restored from a backup, has another time of
 * creation. A file moved within a file system, or a volume attached elsewhere, keeps it.
 */
import { statSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import { type StoredMark, WriteMark } from './write-mark.js';

export interface Origin {
  readonly inode: string;
  /** Nanoseconds since 1970. */
  readonly bornAt: string;
}

/** Null if the file system does not store the time of creation. */
export function originOf(path: string): Origin | null {
  const { atime, mtime } = statSync(path);
  // If the file system has no creation time, Node returns the change time in its place. Updating the change time reveals that
  // case, because the two times then remain equal.
  utimesSync(path, atime, mtime);
  const { ino, birthtimeNs, ctimeNs } = statSync(path, { bigint: true });
  return birthtimeNs === 0n || birthtimeNs === ctimeNs ? null : { inode: String(ino), bornAt: String(birthtimeNs) };
}

/**
 * Whether raft.db is a copy, or was overwritten with one. `noted` and `mark` are the values that raft.db stores. Changes
 * nothing. The inode is not compared, because some file systems renumber their files at each mount, and others give the number
 * of a deleted file to its copy. It is stored only for earlier versions.
 */
export function isCopied(path: string, noted: Origin | undefined, mark: StoredMark | undefined): boolean {
  if (new WriteMark(dirname(path)).showsCopy(mark)) return true;
  const { birthtimeNs } = statSync(path, { bigint: true });
  return noted !== undefined && birthtimeNs !== 0n && String(birthtimeNs) !== noted.bornAt;
}
