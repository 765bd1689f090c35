/**
 * Identifies a database file by its file system metadata, in order to detect copies. A copy, or a file restored from a
 * backup, has a different creation time. The creation time does not change when a file is moved within a file system,
 * or when its volume is attached to another machine.
 */

import { statSync, utimesSync } from 'node:fs';
import { dirname } from 'node:path';
import { tryOr } from '../../../messaging/util/try-or.js';
import { type StoredMark, WriteMark } from './write-mark.js';

export interface Origin {
  readonly inode: string;
  /** Creation time of the file, in nanoseconds since 1970. */
  readonly bornAt: string;
}

/** Returns the file's inode and creation time, or null if the file system does not store creation times. */
export function originOf(path: string): Origin | null {
  const { atime, mtime } = statSync(path);
  // If the file system has no creation time, Node returns the change time in its place. Updating the change time reveals that
  // case, because the two times then remain equal. Only the file's owner may do this, and the file of another user has been
  // changed since its creation anyway.
  tryOr(() => utimesSync(path, atime, mtime), undefined);
  const { ino, birthtimeNs, ctimeNs } = statSync(path, { bigint: true });
  return birthtimeNs === 0n || birthtimeNs === ctimeNs ? null : { inode: String(ino), bornAt: String(birthtimeNs) };
}

/**
 * Whether raft.db is a copy, or was overwritten with one. `noted` and `mark` are the values stored in raft.db. This
 * function modifies nothing.
 *
 * The inode is stored only for earlier versions, and is not compared. Some file systems renumber their files at each
 * mount, and others reuse the inode of a deleted file for its copy.
 */
export function isCopied(path: string, noted: Origin | undefined, mark: StoredMark | undefined): boolean {
  if (new WriteMark(dirname(path)).showsCopy(mark)) return true;
  const { birthtimeNs } = statSync(path, { bigint: true });
  return noted !== undefined && birthtimeNs !== 0n && String(birthtimeNs) !== noted.bornAt;
}
