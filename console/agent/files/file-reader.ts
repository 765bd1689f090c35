/** Reads the files of a rule. A folder may have thousands, so a file is read again only if its metadata has changed. */
import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { type FileSet, type FileVersion, readEntry, refuseUnmanageable } from './file-version.js';
import { isAbsence, type Layout, reach, withPathInError } from './folder.js';

/** File systems round timestamps, so a file younger than this is not cached: it could change again with the same timestamp. */
const settledAfterMs = 2_000;

export class FileReader {
  readonly #known = new Map<string, { readonly stamp: string; readonly version: FileVersion | null }>();

  /** Below a rule's folder, an entry that is neither a regular file nor a link counts as absent. */
  read(paths: ReadonlySet<string>, rootOf: Layout['rootOf']): FileSet {
    const files: Record<string, FileVersion | null> = Object.fromEntries(Array.from(paths, (path) => [path, null]));
    for (const path of this.#known.keys()) if (!paths.has(path)) this.#known.delete(path);
    const groups = Map.groupBy(paths, (path) => (rootOf(path) === undefined ? path : `${dirname(path)}/`));
    for (const siblings of groups.values()) {
      const [first = ''] = siblings;
      const root = rootOf(first);
      if (root === undefined) {
        refuseUnmanageable(first);
        if (existsSync(first)) files[first] = this.#readOne(realpathSync(first), first);
        continue;
      }
      try {
        reach(root, first, (entry) => {
          const folder = dirname(entry);
          for (const path of siblings) files[path] = this.#readOne(`${folder}/${basename(path)}`, path);
        });
      } catch (error) {
        if (!isAbsence(error)) throw error;
      }
    }
    return files;
  }

  /** Call this after a write. */
  forget(paths: readonly string[]): void {
    for (const path of paths) this.#known.delete(path);
  }

  #readOne(entry: string, path: string): FileVersion | null {
    try {
      const found = lstatSync(entry, { throwIfNoEntry: false });
      if (found === undefined) return null;
      const stamp = `${found.dev} ${found.ino} ${found.size} ${found.ctimeMs}`;
      const known = this.#known.get(path);
      if (known?.stamp === stamp) return known.version;
      const version = readEntry(entry, path);
      if (Math.abs(Date.now() - found.ctimeMs) > settledAfterMs) this.#known.set(path, { stamp, version });
      return version;
    } catch (error) {
      if (isAbsence(error)) return null;
      throw withPathInError(error, path);
    }
  }
}
