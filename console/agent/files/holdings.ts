/**
 * Decides which paths belong to a rule, and which contents each has under a saved set. The files that a rule names always belong
 * to it. Any other file belongs to it from just before its first write until a set without that file has been loaded. Pure.
 */
import { byText } from '../../../messaging/util/words.js';
import type { RuleRecord, SavedSet, Scope } from '../record/record.js';
import { type FileSet, type FileVersion, sha256Of } from './file-version.js';
import { isBelow } from './folder.js';

type Files = Pick<SavedSet, 'revision' | 'files' | 'deletedEarly'> | undefined;

const union = (...lists: readonly (readonly string[])[]): string[] => [...new Set(([] as string[]).concat(...lists))];
const filtered = <Value>(all: Readonly<Record<string, Value>>, isKept: (path: string) => boolean) =>
  Object.fromEntries(Object.entries(all).filter(([path]) => isKept(path)));

/** The paths of the files that were rendered from data. A set without a revision has only files that were found on the disk. */
const renderedIn = (set: Files): readonly string[] =>
  set?.revision ? Object.keys(set.files).filter((path) => set.files[path]) : [];

export class Holdings {
  readonly #scope: Scope;
  readonly #named: ReadonlySet<string>;
  readonly #ruleFiles: ReadonlySet<string>;

  /** @param ruleFiles the files that any rule names */
  constructor(scope: Scope, ruleFiles: readonly string[] = []) {
    this.#scope = scope;
    this.#named = new Set(scope.files);
    this.#ruleFiles = new Set([...scope.files, ...ruleFiles]);
  }

  /** Whether the data may name this path. */
  isInFolder(path: string): boolean {
    return this.#scope.folder !== undefined && isBelow(this.#scope.folder, path) && !this.#ruleFiles.has(path);
  }

  /** The folder through which a file or a subfolder is reached; undefined for a file that the rule names, or has named. */
  rootOf({ dropped = {} }: RuleRecord, path: string): string | undefined {
    if (this.isInFolder(path)) return this.#scope.folder;
    if (this.#named.has(path)) return undefined;
    return (dropped[path] ?? Object.values(dropped).find((root) => root !== '' && isBelow(root, path))) || undefined;
  }

  /** The files of a set that belong to the rule only because the set has them. */
  deliveredBy(record: RuleRecord, set: Files): readonly string[] {
    return renderedIn(set).filter((path) => this.#mayHold(record, path));
  }

  /** The paths that belong to the rule, and those that loading the set would add. */
  paths(record: RuleRecord, set?: Files): readonly string[] {
    const held = record.held.filter((path) => this.#mayHold(record, path));
    return union(this.#scope.files, held, this.deliveredBy(record, set));
  }

  /** The version of each path under a set. A path that the set lacks gets its original. */
  filesOf(record: RuleRecord, set: Files): FileSet {
    const known: Record<string, FileVersion | null> = {};
    for (const path of this.paths(record, set)) {
      const version = set?.files[path] === undefined ? record.originals[path] : set.files[path];
      if (version !== undefined || !this.#named.has(path)) known[path] = version ?? null;
    }
    return known;
  }

  /**
   * Adapts the record to the current definition of the rule. A file that the rule has dropped since the last start still belongs
   * to the rule until a set without that file is loaded. A record without a scope does not say when a file was dropped, so such
   * files are left alone.
   * @param staysAsItIs whether a path that the rule has dropped now belongs to somebody else
   */
  adopt(record: RuleRecord, staysAsItIs: (path: string) => boolean): RuleRecord {
    const { scope, sets, originals } = record;
    const loaded = sets[record.loaded ?? ''];
    const earlier = scope && new Holdings(scope);
    const mayReturn = union(record.held, ...Object.values(sets).map(renderedIn));
    const dropped = mayReturn.flatMap((path) => {
      if (earlier === undefined || this.#named.has(path)) return [];
      // A file in the folder that the rule used to name counts as dropped until the folder's data delivers it.
      if (this.isInFolder(path))
        return earlier.#named.has(path) || record.dropped?.[path] === '' ? [[path, ''] as const] : [];
      const isKnown = earlier.#named.has(path) || earlier.#mayHold(record, path);
      return isKnown && !staysAsItIs(path) ? [[path, earlier.rootOf(record, path) ?? ''] as const] : [];
    });
    const adopted = { ...record, scope: this.#scope, dropped: Object.fromEntries(dropped) };
    // A file that the rule has named until now is not yet listed as held.
    const wasNamed = (path: string): boolean => (earlier ? earlier.#named.has(path) : loaded?.files[path] !== null);
    const named = Object.keys(originals).filter((path) => wasNamed(path) && this.#mayHold(adopted, path));
    return { ...adopted, held: union(record.held, named) };
  }

  /**
   * Decides what happens to the files that the agent has taken over, and that `files` lacks:
   * - `deleted`: good data has had the file.
   * - `undecided`: the same, but the folder returns to its contents from before that file, as it does in an undo.
   * - `early`: only `stable` data on probation has had the file, and the folder does not return to those contents.
   *
   * All other files get their originals back.
   */
  takenOver(record: RuleRecord, files: FileSet, good: Files, stable: Files) {
    const held = new Set(record.held);
    const goodFiles = good?.revision ? good.files : {};
    const isFolders = (path: string): boolean => this.isInFolder(path) && record.dropped?.[path] === undefined;
    const left = Object.keys(record.originals).filter(
      (path) => record.originals[path] && isFolders(path) && !files[path],
    );
    const { settled = [], young = [] } = Object.groupBy(left, (path) =>
      !held.has(path) || path in goodFiles ? 'settled' : 'young',
    );
    const digest = left.length > 0 ? this.#digestOf(files) : '';
    const stableFiles = stable?.revision ? stable.files : {};
    const early = young.filter((path) =>
      stableFiles[path] ? record.takenFrom?.[path] !== digest : path in stableFiles,
    );
    const { deleted = [], undecided = [] } = Object.groupBy(settled, (path) =>
      held.has(path) && goodFiles[path] && record.takenFrom?.[path] === digest ? 'undecided' : 'deleted',
    );
    return { deleted, undecided, early };
  }

  /** Returns the record to store before the set is written. `made` lists the folders that the write will create. */
  take(record: RuleRecord, set: Files, now: { present: FileSet; made: readonly string[]; loaded: Files }): RuleRecord {
    const { present, made, loaded } = now;
    const held = new Set(record.held);
    const added = this.deliveredBy(record, set).filter((path) => !held.has(path));
    const found = filtered(present, (path) => !held.has(path) && !this.#named.has(path) && present[path] !== null);
    // Going back to a set that did not deliver a found file must restore that file, so drop the set's older entry for the path.
    const withoutFound = (each: SavedSet): SavedSet => {
      const isOutdated = (path: string): boolean => path in found && !(each.revision && each.files[path]);
      return Object.keys(found).length === 0
        ? each
        : { ...each, files: filtered(each.files, (path) => !isOutdated(path)) };
    };
    const digest = Object.keys(found).length > 0 ? this.#digestOf(loaded?.revision ? loaded.files : {}) : '';
    return {
      ...record,
      takenFrom: { ...record.takenFrom, ...Object.fromEntries(Object.keys(found).map((path) => [path, digest])) },
      originals: { ...filtered(present, (path) => set?.files[path] !== undefined), ...record.originals, ...found },
      sets: Object.fromEntries(Object.entries(record.sets).map(([key, each]) => [key, withoutFound(each)])),
      held: union(record.held, added),
      made: union(record.made, made),
    };
  }

  /** The dropped files, without those that this new set delivers through the folder. */
  stillDropped({ dropped = {} }: RuleRecord, set: SavedSet) {
    return filtered(dropped, (path) => !set.files[path]);
  }

  /** The originals that loading the set deletes for good. */
  displacedBy(record: RuleRecord, set: Files): FileSet {
    const held = new Set(record.held);
    return filtered(record.originals, (path) => held.has(path) && set?.files[path] === null && this.isInFolder(path));
  }

  /**
   * Returns the record to store after the set was loaded. A displaced original is kept while a saved set still delivers its path.
   */
  release(record: RuleRecord, set: Files, exists: (folder: string) => boolean): RuleRecord {
    const held = union(
      this.deliveredBy(record, set),
      record.held.filter((path) => !this.#mayHold(record, path) && !this.#named.has(path)),
      set?.deletedEarly?.filter((path) => record.originals[path]) ?? [],
    );
    const [own, mayReturn] = [new Set(held), new Set(Object.values(record.sets).flatMap(renderedIn))];
    const isKept = (path: string): boolean =>
      own.has(path) || !this.#mayHold(record, path) || (set?.files[path] === null && mayReturn.has(path));
    return {
      ...record,
      originals: filtered(record.originals, isKept),
      takenFrom: filtered(record.takenFrom ?? {}, isKept),
      dropped: filtered(record.dropped ?? {}, (path) => mayReturn.has(path)),
      held,
      made: record.made.filter(exists),
    };
  }

  #digestOf(files: FileSet): string {
    const paths = Object.keys(files).filter((path) => files[path] && this.isInFolder(path));
    return sha256Of(JSON.stringify(paths.sort(byText).map((path) => [path, files[path]?.sha256]))).slice(0, 16);
  }

  #mayHold({ dropped = {} }: RuleRecord, path: string): boolean {
    return this.isInFolder(path) || Object.hasOwn(dropped, path);
  }
}
