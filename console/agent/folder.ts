/**
 * Reaches the files below a rule's folder. Their names come from the model, and other users may be able to change the folder
 * meanwhile. Each name is therefore opened relative to its parent's descriptor, and no link is ever followed.
 */
import assert from 'node:assert';
import { constants, fchmodSync, fstatSync, lstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { StepError } from '../../messaging/clients/router/config/config-handler.js';
import { withDescriptor } from '../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { isSpareFolder } from '../model-files/formats/file-names.js';
import { realPathOf } from './file-version.js';

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;

export interface Layout {
  /** The rule's folder that holds a path; undefined for a file that the rule names. */
  rootOf(path: string): string | undefined;
  /** The subfolders that the agent has created, or is about to. They go with their last file. */
  readonly made: readonly string[];
}

export const folderMode = 0o755;
export const setgidBit = 0o2000;

export const isBelow = (folder: string, path: string): boolean =>
  path.startsWith(folder) && (path[folder.length] === sep || folder.endsWith(sep));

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
 * Calls `use` with a path whose last name is the only one that is still looked up.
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
    throw namingFile(error, path);
  }
}

/** The path of a descriptor or of a temporary file means nothing to an operator, so the error names the file instead. */
export function namingFile(error: unknown, path: string): unknown {
  if (error instanceof Error && 'syscall' in error && !('isNamed' in error))
    Object.assign(error, { path, isNamed: true, message: error.message.replace(/'\/.*/s, () => `'${path}'`) });
  return error;
}

/** Whether an error says that a path is missing, or is a link or of another type. */
export const isAbsence = (error: unknown): boolean =>
  ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO'].includes((error as NodeJS.ErrnoException).code ?? '');

/**
 * The program usually runs as another user, so the agent's umask must not close a new folder to it. A folder that is open
 * already is left alone, because the shipped unit forbids every mode with the setgid bit, which the folder may have inherited.
 */
export function openToProgram(entry: string): void {
  withDescriptor(openFolder(entry), (folder) => {
    const { mode } = fstatSync(folder);
    if ((mode & 0o555) !== 0o555) fchmodSync(folder, folderMode | (mode & setgidBit));
  });
}

export function makeReadableFolder(path: string): void {
  for (const created of makeDirectory(path, folderMode)) openToProgram(created);
}

/** Whether a subfolder is missing, or as the agent makes it. One that somebody has protected or mounted is theirs, and stays. */
export function isAsMade(folder: string): boolean {
  const own = entryAt(folder);
  if (!own?.isDirectory()) return true;
  const parent = statSync(dirname(folder));
  const inherited = parent.mode & setgidBit;
  const hasOwner = own.uid === process.geteuid?.() && [parent.gid, process.getegid?.()].includes(own.gid);
  return own.dev === parent.dev && hasOwner && (own.mode & 0o7777 & ~inherited) === folderMode;
}

/** The subfolders that writing these files would create, outermost first. */
export function missingFolders(root: string, paths: readonly string[]): readonly string[] {
  const all = new Set(paths.flatMap((path) => foldersTo(root, path)));
  return [...all].filter((each) => entryAt(each)?.isDirectory() !== true);
}

/** All that is not a folder, without the agent's spares. Links are not followed. */
export function filesBelow(folder: string): readonly string[] {
  const entries = tryOr(() => readdirSync(folder, { withFileTypes: true }), []);
  return entries
    .filter(({ name }) => !isSpareFolder(name))
    .flatMap((each) => (each.isDirectory() ? filesBelow(join(folder, each.name)) : join(folder, each.name)));
}

/** The files and the subfolders of the agent, which make room. */
export type Leaving = Readonly<Record<'files' | 'folders', ReadonlySet<string>>>;

/**
 * @param ruleFiles the files that any rule names
 * @throws StepError if one of the paths meets a link, a file of a rule, or something else that the agent may not replace
 */
export function refuseObstacles(
  root: string,
  paths: readonly string[],
  leaving: Leaving,
  ruleFiles: readonly string[] = [],
): void {
  const [real, taken] = [realPathOf(root), ruleFiles.map(realPathOf)];
  const isLeaving = (path: string): boolean =>
    entryAt(path)?.isDirectory()
      ? leaving.folders.has(path) && readdirSync(path).every((name) => isLeaving(join(path, name)))
      : leaving.files.has(path);
  const obstacleAt = (step: string, isFile: boolean): string | undefined => {
    const [entry, target] = [entryAt(step), join(real, step.slice(root.length))];
    if (entry?.isSymbolicLink()) return 'a link';
    if (taken.some((each) => each === target || (isFile && isBelow(target, each)))) return 'needed by a file of a rule';
    if (entry === undefined || (isFile ? entry.isFile() : entry.isDirectory()) || isLeaving(step)) return undefined;
    return isFile ? 'not a regular file' : 'not a folder';
  };
  for (const path of paths)
    for (const step of [...foldersTo(root, path), path]) {
      const obstacle = obstacleAt(step, step === path);
      if (obstacle !== undefined)
        throw new StepError(`cannot write ${path.slice(join(root, sep).length)}: ${step} is ${obstacle}`, 'render');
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

/** The subfolders that lead to a file of a folder. */
export const foldersOf = (path: string, { rootOf }: Layout): readonly string[] => foldersTo(rootOf(path) ?? path, path);
