/** File operations on a data directory. */

import { createHash } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  closeSync,
  existsSync,
  constants as fileConstants,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmdirSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { basename, join } from 'node:path';
import { withDescriptor } from '../../../messaging/files/atomic-file.js';
import { ignoringErrors } from '../../../messaging/util/try-or.js';
import { transferFolderName } from './names.js';

/** Whether the file system is full, or the quota of the user or project is used up. */
export function isNoRoom(error: unknown): boolean {
  const { code, errno } = error as NodeJS.ErrnoException;
  // Node has no error code for an exhausted quota, so compare the errno.
  return code === 'ENOSPC' || errno === -constants.errno.EDQUOT;
}

export function isOnReadOnlyDisk(path: string): boolean {
  try {
    accessSync(path, fileConstants.W_OK);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS';
  }
}

const trialBytes = 64 << 10;

/**
 * Writes a small file into the folder and removes it. Returns the error, if any. This is needed because SQLite does not
 * report why a system call failed, and only a write reveals an exhausted quota.
 */
export function trialWrite(folder: string): NodeJS.ErrnoException | undefined {
  const path = join(folder, `.room-${process.pid}`);
  const descriptors: number[] = [];
  try {
    try {
      writeFileSync(path, Buffer.alloc(trialBytes));
      // Also check that enough file descriptors are available: a database needs one for each of its files.
      while (descriptors.length < sideFiles.length) descriptors.push(openSync(path, 'r'));
    } finally {
      for (const descriptor of descriptors) closeSync(descriptor);
      if (existsSync(path)) rmSync(path, { force: true });
    }
    return undefined;
  } catch (error) {
    return Object.assign(error as NodeJS.ErrnoException, { path: folder });
  }
}

export function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

/**
 * Transfers the ownership of files that root has created to the owner of the directory. An operator may run a command as root
 * on the directory of a controller that runs as another user, and the controller could not open root's files.
 */
export function giveToOwner(directory: string, { uid, gid }: Pick<Stats, 'uid' | 'gid'> = statSync(directory)): void {
  if (process.geteuid?.() !== 0 || uid === 0 || isOnReadOnlyDisk(directory)) return;
  const inside = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
  for (const path of [directory, ...inside]) if (lstatSync(path).uid === 0) lchownSync(path, uid, gid);
}

const readBytes = 1 << 20;

/**
 * Returns the file's SHA-256 in hexadecimal. Never call this on an SQLite file that this process has open, because
 * closing the file would drop SQLite's locks.
 */
export function sha256OfFile(path: string): string {
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(readBytes);
  return withDescriptor(openSync(path, 'r'), (file) => {
    for (;;) {
      const count = readSync(file, buffer, 0, readBytes, null);
      if (count === 0) return hash.digest('hex');
      hash.update(buffer.subarray(0, count));
    }
  });
}

/** The files that SQLite keeps beside a database. */
export const sideFiles = ['-wal', '-shm', '-journal'] as const;

/** Removes all permissions of the group and of others. Only the owner may do that, so another user's file is left unchanged. */
function makePrivate(path: string): void {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  if ((mode & 0o077) !== 0) ignoringErrors(() => chmodSync(path, mode & 0o7700));
}

/** Creates a database file if it is missing, and makes it private. SQLite creates its side files with the same mode. */
export function makePrivateDatabase(path: string): void {
  // If the file cannot be created, SQLite reports the cause.
  ignoringErrors(() => closeSync(openSync(path, 'wx', 0o600)));
  for (const suffix of ['', ...sideFiles]) makePrivate(path + suffix);
}

/** Creates a private folder. SQLite creates copies of the model in it with the default mode, so only the folder protects them. */
export function makeWorkFolder(folder: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  makePrivate(folder);
}

export function removeDatabase(path: string): void {
  for (const suffix of sideFiles) rmSync(path + suffix, { force: true });
  rmSync(path, { force: true });
}

const withSideFiles = (names: RegExp) =>
  new RegExp(`^\\.?(${names.source})(\\.[\\w.-]*unfinished)?(-wal|-shm|-journal)?$`);
const stagedName = withSideFiles(/incoming\.json|(incoming|initial|mode|recovered|restored)\.db/);
const transferName = withSideFiles(/(\d+|download-\d+|scheduled)\.snapshot/);

/** Deletes what a controller puts into `staging`, `transfer` or `restore`. An operator's folder may have one of these names. */
export function removeWorkFiles(folder: string, kept: ReadonlySet<string> = new Set()): void {
  const workFileName = basename(folder) === transferFolderName ? transferName : stagedName;
  for (const entry of existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []) {
    const path = join(folder, entry.name);
    if (workFileName.test(entry.name)) rmSync(path, { force: true, recursive: true });
    else if (entry.isDirectory() && entry.name.startsWith('file-') && !kept.has(path)) removeWorkFolder(path);
  }
}

/** The folder stays if it holds other files. */
export function removeWorkFolder(folder: string): void {
  removeWorkFiles(folder);
  ignoringErrors(() => rmdirSync(folder));
}
