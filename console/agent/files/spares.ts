/**
 * Spares are files in a hidden folder beside a rule's files: each new file until it is renamed into place, and a hard link to
 * each replaced file, so that going back needs no free space. The hidden folder is inside the program's folder, because the
 * service writes there through a separate mount, and neither a hard link nor a rename can cross mounts.
 */

import { closeSync, existsSync, linkSync, mkdirSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { spareFolderOf } from '../../../messaging/contents/file-names.js';
import { ignoringErrors, tryOr } from '../../../messaging/util/try-or.js';
import { type FileSet, type FileVersion, isSameVersion, readEntry, sha256Of } from './file-version.js';
import { entryAt, foldersOf, type Layout, openFolder, pathOfDescriptor, placeOf, reach } from './folder.js';

/** Names begin with a dot and end with a tilde, so that a program that also reads subfolders skips them. */
const ownName = /^\.([0-9a-f]{16})-.+~$/;
const idOf = (path: string, contents = ''): string => sha256Of(`${path}\0${contents}`).slice(0, 16);

/** The id of the spare for a file version or, without `version`, for a folder. */
const spareIdOf = (path: string, version?: FileVersion): string => idOf(path, version?.sha256);

export class Spares {
  readonly #root: string | undefined;
  readonly #path: string;
  #descriptor: number | undefined;
  /** The names in the hidden folder when it was first read, by their id. */
  #found: Map<string | undefined, string[]> | undefined;

  /** @param root as for {@link reach} */
  constructor(root: string | undefined, parent: string, rule: string) {
    this.#root = root;
    // The name includes the user: the agent's user may change during a probation, and cannot enter the previous user's folder.
    const user = process.geteuid?.();
    this.#path = join(parent, spareFolderOf(user ? `${rule}-${user}` : rule));
  }

  /** The kept file that has exactly this version. */
  find(path: string, version: FileVersion): string | undefined {
    this.#found ??= Map.groupBy(this.#names(), (name) => ownName.exec(name)?.[1]);
    const entries = this.#found.get(spareIdOf(path, version))?.map((name) => join(this.#open(), name));
    return entries?.find((entry) =>
      isSameVersion(
        version,
        tryOr(() => readEntry(entry), null),
      ),
    );
  }

  /** An unused path for a file's new contents. `find` never returns it, because a kill may have left the file unsynced. */
  forNew(path: string): string {
    return this.#free(`.${idOf(path, 'new')}-new~`);
  }

  /** An unused path under which `find` looks for this version. */
  forKept(path: string, version: FileVersion): string {
    return this.#free(`.${spareIdOf(path, version)}-${version.mode}-${version.uid}-${version.gid}~`);
  }

  /** Returns false if the file system, or the owner of the file, does not allow a hard link. */
  link(path: string, version: FileVersion): boolean {
    const kept = this.forKept(path, version);
    return tryOr(() => reach(this.#root, path, (entry) => linkSync(entry, kept)) ?? true, false);
  }

  /** The path at which an empty subfolder is kept. Without `creates`, this fails if the hidden folder does not exist. */
  forFolder(path: string, { creates = false } = {}): string {
    return join(this.#open(creates), `.${spareIdOf(path)}-folder~`);
  }

  /** Removes all other spares, and then the hidden folder if it is empty. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const name of this.#names()) {
      const id = ownName.exec(name)?.[1];
      const remove = name.endsWith('-folder~') ? rmdirSync : unlinkSync;
      if (id !== undefined && !ids.has(id)) ignoringErrors(() => remove(join(this.#open(), name)));
    }
    this.close();
    ignoringErrors(() => reach(this.#root, this.#path, rmdirSync));
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #names(): readonly string[] {
    return tryOr(() => readdirSync(this.#open()), []);
  }

  #free(name: string): string {
    const entry = join(this.#open(true), name);
    if (entryAt(entry) !== undefined) unlinkSync(entry);
    return entry;
  }

  /** The hidden folder is private, because it may hold a file that only the mode of its subfolder has protected. */
  #open(creates = false): string {
    this.#descriptor ??= reach(this.#root, this.#path, (entry) => {
      if (creates && !existsSync(entry)) mkdirSync(entry, 0o700);
      return openFolder(entry);
    });
    return this.#root === undefined ? this.#path : pathOfDescriptor(this.#descriptor);
  }
}

/** The hidden folders that one operation has opened. */
export class SpareFolders {
  readonly #rule: string;
  readonly #all = new Map<string, Spares>();

  constructor(rule: string) {
    this.#rule = rule;
  }

  in(root: string | undefined, parent: string): Spares {
    return this.#all.getOrInsertComputed(`${root}\0${parent}`, () => new Spares(root, parent, this.#rule));
  }

  close(): void {
    for (const each of this.#all.values()) each.close();
  }
}

/**
 * Removes the spares beside `paths`, except those that are needed to restore the `kept` sets.
 * @param kept the sets, reduced to the files that differ from those in place
 * @param keptFolders the empty subfolders of those sets
 */
export function removeSpares(
  rule: string,
  layout: Layout,
  paths: Iterable<string>,
  kept: readonly FileSet[],
  keptFolders: readonly string[] = [],
): void {
  const ids = new Set(
    kept.flatMap((files) =>
      Object.entries(files).flatMap(([path, version]) =>
        version
          ? [
              spareIdOf(placeOf(path, layout).target, version),
              ...foldersOf(path, layout).map((each) => spareIdOf(each)),
            ]
          : [],
      ),
    ),
  );
  for (const folder of keptFolders) for (const each of [...foldersOf(folder, layout), folder]) ids.add(spareIdOf(each));
  const folders = new SpareFolders(rule);
  const all = new Set<Spares>();
  for (const path of paths) {
    const { root, target } = placeOf(path, layout);
    for (const folder of [root ?? dirname(target), ...foldersOf(path, layout)]) all.add(folders.in(root, folder));
  }
  for (const spares of all) spares.keepOnly(ids);
}
