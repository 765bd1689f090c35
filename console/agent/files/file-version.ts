/** A version of a file that the agent manages: its contents, its mode and its owner. */
import { hash } from 'node:crypto';
import {
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import * as z from 'zod';
import { withDescriptor } from '../../../messaging/files/atomic-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { outputBytesMax } from '../commands/shell.js';

/** An id of -1 stands for the agent's own user or group. A null in place of a version means that the file does not exist. */
export interface FileVersion {
  readonly sha256: string;
  /** Absent if the contents are only in the data directory. */
  readonly bytes?: Buffer | undefined;
  /** Present if the router's stored contents have the bytes under this root. */
  readonly root?: string | undefined;
  /** For a symbolic link, its target. The bytes then only describe the link. */
  readonly link?: string | undefined;
  /** Whether the execute bits come from the data. */
  readonly isExecutable?: true | undefined;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** The versions of files, by path. */
export type FileSet = Readonly<Record<string, FileVersion | null>>;

export const sha256Of = (contents: Buffer | string): string => hash('sha256', contents);

export function linkVersion(link: string, { uid, gid }: Pick<FileVersion, 'uid' | 'gid'>): FileVersion {
  const bytes = Buffer.from(`a link to ${link}\n`);
  return { sha256: sha256Of(bytes), bytes, link, mode: 0o777, uid, gid };
}

const tooLarge = (path: string): Error => new Error(`${path} is larger than ${outputBytesMax / 1024 / 1024} MiB`);

/** @throws Error if something other than a regular file of a supported size is at this path. */
export function refuseUnmanageable(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isFile()) throw new Error(`${path} is not a regular file`);
  if (found.size > outputBytesMax) throw tooLarge(path);
}

/** Opens a file without following a link or blocking, because another user may have swapped it for a link or a pipe. */
export const openUnfollowed = (entry: string): number =>
  openSync(entry, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);

/** Returns null unless the entry is a regular file or a link. @param path the name to show in an error */
export function readEntry(entry: string, path = entry): FileVersion | null {
  const seen = lstatSync(entry, { throwIfNoEntry: false });
  if (seen?.isSymbolicLink()) return linkVersion(readlinkSync(entry), seen);
  if (seen?.isFile() !== true) return null;
  return withDescriptor(openUnfollowed(entry), (file) => {
    const found = fstatSync(file);
    if (!found.isFile()) return null;
    if (found.size > outputBytesMax) throw tooLarge(path);
    const bytes = readFileSync(file);
    return { sha256: sha256Of(bytes), bytes, mode: found.mode & 0o7777, uid: found.uid, gid: found.gid };
  });
}

/** Reads a file that a rule names. If the path is a symbolic link, its target counts. */
export function readNamed(path: string): FileVersion | null {
  refuseUnmanageable(path);
  return existsSync(path) ? readEntry(realpathSync(path), path) : null;
}

export function readSet(paths: Iterable<string>, read: (path: string) => FileVersion | null = readNamed): FileSet {
  return Object.fromEntries(Array.from(paths, (path) => [path, read(path)]));
}

export type Access = Pick<FileVersion, 'mode' | 'uid' | 'gid'>;

/** The target of the link at this path; empty if the path is not a link. */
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

/** Whether `present` has the contents, the permissions and the owner of `wanted`. */
export function isSameVersion(wanted: FileVersion | null = null, present: FileVersion | null = null): boolean {
  if (wanted === null || present === null) return wanted === present;
  if ((wanted.link ?? present.link) !== undefined) return wanted.link === present.link;
  if (wanted.sha256 !== present.sha256 || wanted.mode !== present.mode) return false;
  if (wanted.uid === present.uid && wanted.gid === present.gid) return true;
  const { uid, gid } = permittedOwner(wanted.uid, wanted.gid);
  return [-1, present.uid].includes(uid) && [-1, present.gid].includes(gid);
}

export function differingPaths(wanted: FileSet, present: FileSet): readonly string[] {
  return Object.keys(wanted).filter((path) => !isSameVersion(wanted[path], present[path]));
}

export function hasOtherContents(wanted: FileSet, present: FileSet): boolean {
  return Object.keys(wanted).some((path) => wanted[path]?.sha256 !== present[path]?.sha256);
}

/** A version as a record stores it. */
export const fileVersionSchema = z
  .object({
    sha256: z.hex().optional(),
    base64: z.string().optional(),
    root: z.hex().optional(),
    link: z.string().optional(),
    isExecutable: z.literal(true).optional(),
    mode: z.int(),
    uid: z.int(),
    gid: z.int(),
  })
  .transform(({ sha256, base64, ...access }): FileVersion => {
    const bytes = base64 === undefined ? undefined : Buffer.from(base64, 'base64');
    return { sha256: sha256 ?? (bytes === undefined ? '' : sha256Of(bytes)), bytes, ...access };
  });
