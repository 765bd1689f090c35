/** Reads and writes the file that the agent manages, with its mode and owner. */
import assert from 'node:assert';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, lstatSync, promises, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import * as z from 'zod';
import { replaceFile, syncFolder } from '../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { mountPoints } from '../../messaging/files/mounts.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { outputBytesMax } from './shell.js';

/** An id of -1 stands for the agent's own. Where a version can be null, null means that the file does not exist. */
export interface FileVersion {
  readonly sha256: string;
  /** Absent if the contents are only in the data directory. */
  readonly bytes?: Buffer | undefined;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

export const sha256Of = (contents: Buffer | string): string => createHash('sha256').update(contents).digest('hex');

export const folderMode = 0o755;

/** The mode for a folder that was just created. It keeps an inherited setgid bit, so that its files get the group too. */
export const openedMode = (path: string): number => folderMode | (statSync(path).mode & 0o2000);

/** Carries the attributes of the file `from` over to the open file that replaces `path`. */
export type Inherit = (from: string, descriptor: number, path: string) => void;

/** The program usually runs as another user, so the agent's umask must not close a new folder to it. */
export function makeReadableFolder(path: string): void {
  for (const created of makeDirectory(path)) chmodSync(created, openedMode(created));
}

/** @throws Error if something other than a regular file of a supported size is at this path. */
export function refuseUnmanageable(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isFile()) throw new Error(`${path} is not a regular file`);
  if (found.size > outputBytesMax) throw new Error(`${path} is larger than ${outputBytesMax / 1024 / 1024} MiB`);
}

async function readVersion(path: string): Promise<FileVersion | null> {
  refuseUnmanageable(path);
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return null;
  const bytes = await promises.readFile(path);
  return { sha256: sha256Of(bytes), bytes, mode: found.mode & 0o777, uid: found.uid, gid: found.gid };
}

/** Replaces or removes the file atomically. If the path is a symbolic link, the link stays, and its target changes. */
export async function writeVersion(path: string, version: FileVersion | null, inherit?: Inherit): Promise<void> {
  const target = targetOf(path);
  if (version === null) {
    await promises.rm(target, { force: true });
    return syncFolder(dirname(target));
  }
  makeReadableFolder(dirname(target));
  const { bytes, mode, uid, gid } = version;
  assert(bytes !== undefined);
  const owner = permittedOwner(uid, gid);
  const prepare = existsSync(target) ? (descriptor: number) => inherit?.(target, descriptor, target) : undefined;
  try {
    await replaceFile(target, [bytes], { mode, owner, prepare });
  } catch (error) {
    if (!mountPoints().includes(target)) throw error;
    await overwrite(target, bytes, { mode, ...owner });
  }
}

/** A mount point cannot be replaced. If this write is interrupted, the agent repairs the file from its saved copy. */
export async function overwrite(
  path: string,
  bytes: Buffer,
  { mode, uid, gid }: Omit<FileVersion, 'sha256'>,
): Promise<void> {
  const file = await promises.open(path, 'r+');
  try {
    const held = await file.stat();
    if (![-1, held.uid].includes(uid) || ![-1, held.gid].includes(gid)) await file.chown(uid, gid);
    if ((held.mode & 0o777) !== mode) await file.chmod(mode);
    // Truncating last keeps the blocks, which the earlier text needs again if the disk is full.
    await file.writeFile(bytes);
    await file.truncate(bytes.length);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Where the path points; empty if it is no link. */
export const linkAt = (path: string): string => tryOr(() => readlinkSync(path), '');

/** Follows symbolic links, even to a file that does not exist yet. */
export function targetOf(path: string): string {
  if (statSync(path, { throwIfNoEntry: false }) !== undefined) return realpathSync(path);
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? targetOf(resolve(realpathSync(dirname(path)), readlinkSync(path))) : path;
}

/** Like {@link targetOf}, but it also follows the links among the folders of a path that does not exist. */
export function realPathOf(path: string): string {
  const target = tryOr(() => targetOf(path), path);
  return existsSync(target) ? target : join(realPathOf(dirname(target)), basename(target));
}

/** Replaces each id that this process may not give to a file with -1. */
export function permittedOwner(uid: number, gid: number): { readonly uid: number; readonly gid: number } {
  const own = process.geteuid?.();
  if (own === 0) return { uid, gid };
  return { uid: uid === own ? uid : -1, gid: process.getgroups?.().includes(gid) === true ? gid : -1 };
}

/** The versions of files, by path. */
export type FileSet = Readonly<Record<string, FileVersion | null>>;

/** @param folder reads the paths that it has */
export async function readSet(
  paths: readonly string[],
  folder?: { has(path: string): boolean; read(path: string): Promise<FileVersion | null> },
): Promise<FileSet> {
  const files: Record<string, FileVersion | null> = {};
  // One by one, because a folder may have more files than a process may open.
  for (const path of paths) files[path] = await (folder?.has(path) ? folder.read(path) : readVersion(path));
  return files;
}

/** The paths at which `present` has other contents, permissions or owners than `wanted`. */
export function differingPaths(wanted: FileSet, present: FileSet): readonly string[] {
  const isSame = (one: FileVersion | null = null, other: FileVersion | null = null): boolean => {
    if (one === null || other === null) return one === other;
    const { uid, gid } = permittedOwner(one.uid, one.gid);
    const hasOwner = [-1, other.uid].includes(uid) && [-1, other.gid].includes(gid);
    return one.sha256 === other.sha256 && one.mode === other.mode && hasOwner;
  };
  return Object.keys(wanted).filter((path) => !isSame(wanted[path], present[path]));
}

export function hasOtherContents(wanted: FileSet, present: FileSet): boolean {
  return Object.keys(wanted).some((path) => wanted[path]?.sha256 !== present[path]?.sha256);
}

/** A version as a record stores it. */
export const fileVersionSchema = z
  .object({ sha256: z.hex().optional(), base64: z.string().optional(), mode: z.int(), uid: z.int(), gid: z.int() })
  .transform(({ sha256, base64, ...access }): FileVersion => {
    const bytes = base64 === undefined ? undefined : Buffer.from(base64, 'base64');
    return { sha256: sha256 ?? (bytes === undefined ? '' : sha256Of(bytes)), bytes, ...access };
  });
