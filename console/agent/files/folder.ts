/**
 * Safe access to the files below a rule's folder. Their names come from the model, and other users may be able to change the
 * folder meanwhile. Each name is therefore opened relative to its parent's descriptor, and no link is ever followed.
 */

import assert from 'node:assert';
import type { Stats } from 'node:fs';
import { constants, fchmodSync, fchownSync, fstatSync, lstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { StepError } from '../../../messaging/clients/router/config/config-handler.js';
import { isSpareFolder } from '../../../messaging/contents/file-names.js';
import { withDescriptor } from '../../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { type Access, permittedOwner, realPathOf } from './file-version.js';

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;

export interface Layout {
  /** The rule's folder that holds a path; undefined for a file that the rule names. */
  rootOf(path: string): string | undefined;
  /** The subfolders that the agent has created, or is about to create. Each is removed together with its last file. */
  readonly made: readonly string[];
  /** The subfolders that must exist although they have no file. */
  readonly emptyFolders: readonly string[];
  /** The mode and the owner of a new subfolder. */
  readonly folderAccess: Access;
}

export const folderMode = 0o755;
export const defaultFolderAccess: Access = { mode: folderMode, uid: -1, gid: -1 };
export const setgidBit = 0o2000;

export const isBelow = (folder: string, path: string): boolean =>
  path.startsWith(folder) && (path[folder.length] === sep || folder.endsWith(sep));

export const overlaps = (one: string, other: string): boolean =>
  one === other || isBelow(one, other) || isBelow(other, one);

export const entryAt = (path: string) => tryOr(() => lstatSync(path, { throwIfNoEntry: false }), undefined);

/** Node has no `openat`, but Linux resolves this path to the open file itself. */
export const pathOfDescriptor = (descriptor: number): string => `/proc/self/fd/${descriptor}`;

export const openFolder = (entry: string): number => openSync(entry, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);

/** The folders between `root` and `path`, outermost first. */
export function foldersTo(root: string, path: string): readonly string[] {
  const parent = dirname(path);
  return parent !== root && isBelow(root, parent) ? [...foldersTo(root, parent), parent] : [];
}

/**
 * Opens the folders from `root` down to `path` without following links, and calls `use` with a path relative to the last one.
 * @param root undefined for a file that the rule names itself, whose links are followed
 */
export function reach<Result>(root: string | undefined, path: string, use: (entry: string) => Result): Result {
  if (root === undefined) return use(path);
  assert(isBelow(root, path));
  const descend = (parent: number, [name = '', ...rest]: readonly string[]): Result => {
    const entry = `${pathOfDescriptor(parent)}/${name}`;
    return rest.length === 0 ? use(entry) : withDescriptor(openFolder(entry), (folder) => descend(folder, rest));
  };
  const names = path.slice(root.length).split(sep).filter(Boolean);
  try {
    return withDescriptor(openSync(root, O_RDONLY | O_DIRECTORY), (folder) => descend(folder, names));
  } catch (error) {
    throw withPathInError(error, path);
  }
}

/** Puts `path` into a system error, because the path of a descriptor or of a temporary file means nothing to an operator. */
export function withPathInError(error: unknown, path: string): unknown {
  if (error instanceof Error && 'syscall' in error && !('isNamed' in error))
    Object.assign(error, { path, isNamed: true, message: error.message.replace(/'\/.*/s, () => `'${path}'`) });
  return error;
}

/** Whether an error says that a path is missing, or is a link or of another type. */
export const isAbsence = (error: unknown): boolean =>
  ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO'].includes((error as NodeJS.ErrnoException).code ?? '');

/**
 * Makes a new folder readable whatever the agent's umask is, because the program usually runs as another user. A folder that is
 * already readable is left alone: it may have inherited the setgid bit, and the shipped unit forbids setting such a mode.
 */
export function makeReadable(entry: string): void {
  withDescriptor(openFolder(entry), (folder) => {
    const { mode } = fstatSync(folder);
    if ((mode & 0o555) !== 0o555) fchmodSync(folder, folderMode | (mode & setgidBit));
  });
}

/** As in {@link makeReadable}, the mode is set only if it differs. */
export function setFolderAccess(entry: string, { mode, ...owner }: Access): void {
  withDescriptor(openFolder(entry), (folder) => {
    const { uid, gid } = permittedOwner(owner.uid, owner.gid);
    const present = fstatSync(folder).mode;
    if ((present & 0o777) !== mode) fchmodSync(folder, mode | (present & setgidBit));
    if (uid !== -1 || gid !== -1) fchownSync(folder, uid, gid);
  });
}

export function makeReadableFolder(path: string): void {
  for (const created of makeDirectory(path, folderMode)) makeReadable(created);
}

/**
 * Whether a subfolder is missing, or still has the mode and the owner with which the agent creates it. If somebody has changed
 * those, or has mounted something there, the agent does not remove the subfolder.
 */
export function isRemovableFolder(folder: string, access: Access): boolean {
  const own = entryAt(folder);
  if (!own?.isDirectory()) return true;
  const parent = statSync(dirname(folder));
  const has = ({ mode, uid, gid }: Access): boolean =>
    own.uid === (uid === -1 ? process.geteuid?.() : uid) &&
    (gid === -1 ? [parent.gid, process.getegid?.()] : [gid]).includes(own.gid) &&
    (own.mode & 0o7777 & ~(parent.mode & setgidBit)) === mode;
  return own.dev === parent.dev && [access, defaultFolderAccess].some(has);
}

/** The subfolders that must be created for these files and empty folders, outermost first. Links are not followed. */
export function missingFolders(
  root: string,
  paths: readonly string[],
  emptyFolders: readonly string[] = [],
): readonly string[] {
  const empty = emptyFolders.filter((each) => isBelow(root, each)).flatMap((each) => [...foldersTo(root, each), each]);
  const missing = new Set<string>();
  for (const each of new Set([...paths.flatMap((path) => foldersTo(root, path)), ...empty]))
    if (missing.has(dirname(each)) || entryAt(each)?.isDirectory() !== true) missing.add(each);
  return [...missing];
}

/** All entries below a folder except subfolders and the agent's spares. Links are not followed. */
export function filesBelow(folder: string): readonly string[] {
  const entries = tryOr(() => readdirSync(folder, { withFileTypes: true }), []);
  return entries
    .filter(({ name }) => !isSpareFolder(name))
    .flatMap((each) => (each.isDirectory() ? filesBelow(join(folder, each.name)) : join(folder, each.name)));
}

/**
 * Whether the file system ignores case. Tests the name of an existing entry, or of the folder, because a check must not write.
 */
export function ignoresCase(folder: string): boolean {
  const entries = [...tryOr(() => readdirSync(folder), []).map((name) => join(folder, name)), folder];
  const swapped = (name: string) => (name === name.toUpperCase() ? name.toLowerCase() : name.toUpperCase());
  const path = entries.find((each) => /^[\w.-]*[a-z][\w.-]*$/i.test(basename(each)));
  const [own, other] = (path ? [path, join(dirname(path), swapped(basename(path)))] : []).map(entryAt);
  return other !== undefined && other.ino === own?.ino;
}

/** The agent's own files and subfolders, which may be removed to make room. */
export type Leaving = Readonly<Record<'files' | 'folders', ReadonlySet<string>>>;

export interface Arriving {
  readonly path: string;
  readonly type: 'file' | 'link' | 'folder';
}

/**
 * Checks that the arrivals can be written. A link that the agent did not create may be replaced only by another link.
 * @param ruleFiles the files that any rule names
 * @throws StepError if one of the paths meets a link, a file of a rule, or something else that the agent may not replace
 */
export function refuseObstacles(
  root: string,
  arrivals: readonly Arriving[],
  leaving: Leaving,
  ruleFiles: readonly string[] = [],
): void {
  const [real, taken] = [realPathOf(root), ruleFiles.map(realPathOf)];
  const files = new Set(arrivals.flatMap(({ path, type }) => (type === 'folder' ? [] : path)));
  const isLeaving = (path: string): boolean =>
    entryAt(path)?.isDirectory()
      ? leaving.folders.has(path) && readdirSync(path).every((name) => isLeaving(join(path, name)))
      : leaving.files.has(path);
  const obstacleAt = (step: string, type: Arriving['type'], entry: Stats | undefined): string | undefined => {
    const [isFolder, target] = [type === 'folder', join(real, step.slice(root.length))];
    // A restored original may be in the way of a subfolder.
    if (isFolder && files.has(step)) return 'not a folder';
    if (entry?.isSymbolicLink() && type !== 'link' && !isLeaving(step)) return 'a link';
    if (taken.some((each) => each === target || (!isFolder && isBelow(target, each))))
      return 'needed by a file of a rule';
    if (entry === undefined || (isFolder && entry.isDirectory()) || isLeaving(step)) return undefined;
    if (isFolder) return 'not a folder';
    if (entry.isDirectory()) return 'a folder that the agent may not remove';
    return entry.isFile() || entry.isSymbolicLink() ? undefined : 'not a regular file';
  };
  for (const { path, type } of arrivals) {
    let isThere = true;
    for (const step of [...foldersTo(root, path), path]) {
      const entry: Stats | undefined = isThere ? entryAt(step) : undefined;
      const obstacle = obstacleAt(step, step === path ? type : 'folder', entry);
      if (obstacle !== undefined)
        throw new StepError(`cannot write ${path.slice(join(root, sep).length)}: ${step} is ${obstacle}`, 'render');
      isThere = entry?.isDirectory() === true;
    }
  }
}

export interface Place {
  readonly root: string | undefined;
  /** The path, or for a file that the rule names, the target of its links. */
  readonly target: string;
}

export const placeOf = (path: string, { rootOf }: Layout): Place => {
  const root = rootOf(path);
  return { root, target: root === undefined ? realPathOf(path) : path };
};

/** The subfolders between the rule's folder and a file in it. */
export const foldersOf = (path: string, { rootOf }: Layout): readonly string[] => foldersTo(rootOf(path) ?? path, path);
