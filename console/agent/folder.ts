/**
 * Reads and writes the files below a rule's folder. Their names come from the model, and other users may be able to change the
 * folder meanwhile. Each name is therefore opened relative to its parent's descriptor, and no link is ever followed.
 */
import assert from 'node:assert';
import { constants, lstatSync, promises, readdirSync, realpathSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { StepError } from '../../messaging/clients/router/config/config-handler.js';
import { replaceFile, syncFolder } from '../../messaging/files/atomic-file.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { temporaryName } from '../model-files/formats/file-names.js';
import {
  type FileSet,
  type FileVersion,
  folderMode,
  type Inherit,
  makeReadableFolder,
  openedMode,
  overwrite,
  permittedOwner,
  realPathOf,
  sha256Of,
} from './file-version.js';
import { outputBytesMax } from './shell.js';

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK } = constants;

export const isBelow = (folder: string, path: string): boolean => path.startsWith(join(folder, sep));

/** Node has no `openat`, but Linux resolves this path to the open file itself. It is valid in a child process too. */
const pathOf = ({ fd }: promises.FileHandle): string => `${realpathSync('/proc/self')}/fd/${fd}`;

async function withOpen<Result>(path: string, flags: number, use: (file: promises.FileHandle) => Promise<Result>) {
  const file = await promises.open(path, O_RDONLY | flags);
  return use(file).finally(() => file.close());
}

const entryAt = (path: string) => tryOr(() => lstatSync(path), undefined);

/** For a path that is missing, or is a link or of another type. */
function ignoreAbsence(error: unknown): undefined {
  if (!['ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}

/** A path from {@link pathOf} means nothing to an operator, so the error names the file instead. */
function rethrowAbout(path: string, error: NodeJS.ErrnoException): never {
  if (error.path?.startsWith('/proc/'))
    Object.assign(error, { path, message: error.message.replace(/'\/proc\/.*/s, () => `'${path}'`) });
  throw error;
}

export class RuleFolder {
  readonly path: string;
  readonly #ownFiles: readonly string[];
  readonly #ruleFiles: readonly string[];

  /** @param ownFiles the files that the same rule names, and `ruleFiles` those that any rule names */
  constructor(path: string, ownFiles: readonly string[], ruleFiles: readonly string[]) {
    this.path = path;
    this.#ownFiles = ownFiles;
    this.#ruleFiles = [...ownFiles, ...ruleFiles];
  }

  /** Whether this is a path that the data may name. */
  readonly has = (path: string): boolean => isBelow(this.path, path) && !this.#ownFiles.includes(path);

  /** Null for all but a regular file. */
  read(path: string): Promise<FileVersion | null> {
    const readOpen = async (file: promises.FileHandle): Promise<FileVersion | null> => {
      const found = await file.stat();
      if (!found.isFile()) return null;
      if (found.size > outputBytesMax) throw new Error(`${path} is larger than ${outputBytesMax / 1024 / 1024} MiB`);
      const bytes = await file.readFile();
      return { sha256: sha256Of(bytes), bytes, mode: found.mode & 0o777, uid: found.uid, gid: found.gid };
    };
    return this.#at(path, async (entry) => {
      return entryAt(entry)?.isFile() ? withOpen(entry, O_NOFOLLOW | O_NONBLOCK, readOpen) : null;
    }).catch((error: unknown) => ignoreAbsence(error) ?? null);
  }

  /** Replaces or removes the file atomically. */
  async write(path: string, version: FileVersion | null, inherit: Inherit): Promise<void> {
    if (version === null) {
      const remove = (entry: string) => promises.unlink(entry).then(() => syncFolder(dirname(entry)));
      return this.#at(path, remove).catch(ignoreAbsence);
    }
    const { bytes, mode, uid, gid } = version;
    assert(bytes !== undefined);
    makeReadableFolder(this.path);
    const replace = async (entry: string): Promise<void> => {
      const found = entryAt(entry);
      if (found?.isFile() === false) throw new Error(`${path} is not a regular file`);
      const options = { mode, owner: permittedOwner(uid, gid), temporaryName };
      if (found === undefined) return replaceFile(entry, [bytes], options);
      return withOpen(entry, O_NOFOLLOW | O_NONBLOCK, (old) =>
        replaceFile(entry, [bytes], {
          ...options,
          prepare: (descriptor) => inherit(pathOf(old), descriptor, path),
        }).catch((error: NodeJS.ErrnoException) => {
          if (error.code !== 'EBUSY') throw error;
          return overwrite(pathOf(old), bytes, { mode, ...options.owner });
        }),
      );
    };
    await this.#at(path, replace, { creates: true });
  }

  /** The subfolders that writing these files would create. */
  missingFolders(paths: readonly string[]): readonly string[] {
    const all = new Set(paths.flatMap((path) => this.#stepsTo(path).slice(0, -1)));
    return [...all].filter((each) => entryAt(each)?.isDirectory() !== true);
  }

  /** Removes what an interrupted write has left beside `files`, and then those of the folders that are empty and not needed. */
  async tidy(files: FileSet, made: readonly string[]): Promise<void> {
    const paths = Object.keys(files).filter(this.has);
    for (const folder of new Set(paths.map(dirname)))
      await this.#at(join(folder, temporaryName), promises.unlink).catch(() => undefined);
    const unused = made.filter((folder) => !paths.some((path) => files[path] && isBelow(folder, path)));
    for (const folder of unused.toSorted().reverse()) await this.#at(folder, promises.rmdir).catch(() => undefined);
  }

  /**
   * @param leaving the files and folders of the agent, which make room
   * @throws StepError if one of the paths meets a link, a file of a rule, or something else that the agent may not replace
   */
  refuseObstacles(paths: readonly string[], leaving: readonly string[]): void {
    const [real, taken] = [realPathOf(this.path), this.#ruleFiles.map(realPathOf)];
    const isLeaving = (path: string): boolean =>
      leaving.includes(path) &&
      (!entryAt(path)?.isDirectory() || readdirSync(path).every((name) => isLeaving(join(path, name))));
    const obstacleAt = (step: string, isFile: boolean): string | undefined => {
      const [entry, target] = [entryAt(step), join(real, relative(this.path, step))];
      if (entry?.isSymbolicLink()) return 'a link';
      if (taken.some((each) => each === target || (isFile && isBelow(target, each))))
        return 'needed by a file of a rule';
      if (entry === undefined || (isFile ? entry.isFile() : entry.isDirectory()) || isLeaving(step)) return undefined;
      return isFile ? 'not a regular file' : 'not a folder';
    };
    for (const path of paths)
      for (const step of this.#stepsTo(path)) {
        const obstacle = obstacleAt(step, step === path);
        if (obstacle !== undefined)
          throw new StepError(`cannot write ${relative(this.path, path)}: ${step} is ${obstacle}`, 'render');
      }
  }

  /** All that is not a folder. Links are not followed. */
  list(folder = this.path): readonly string[] {
    const entries = tryOr(() => readdirSync(folder, { withFileTypes: true }), []);
    return entries.flatMap((each) =>
      each.isDirectory() ? this.list(join(folder, each.name)) : join(folder, each.name),
    );
  }

  #stepsTo(path: string): readonly string[] {
    const names = relative(this.path, path).split(sep);
    return names.map((_name, at) => join(this.path, ...names.slice(0, at + 1)));
  }

  /** Calls `use` with a path whose last name is the only one that is still looked up. */
  async #at<Result>(path: string, use: (entry: string) => Promise<Result>, { creates = false } = {}): Promise<Result> {
    assert(isBelow(this.path, path));
    const descend = async (parent: promises.FileHandle, [name = '', ...rest]: readonly string[]): Promise<Result> => {
      const entry = `${pathOf(parent)}/${name}`;
      if (rest.length === 0) return use(entry);
      const isMissing = creates && entryAt(entry) === undefined;
      if (isMissing) await promises.mkdir(entry, folderMode).then(() => parent.sync());
      return withOpen(entry, O_DIRECTORY | O_NOFOLLOW, async (folder) => {
        if (isMissing) await folder.chmod(openedMode(pathOf(folder)));
        return descend(folder, rest);
      });
    };
    const names = relative(this.path, path).split(sep);
    return withOpen(this.path, O_DIRECTORY, (folder) => descend(folder, names)).catch((error) =>
      rethrowAbout(path, error),
    );
  }
}
