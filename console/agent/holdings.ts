/**
 * Says which paths belong to a rule, and what each holds under a saved set. The files that a rule names always belong to it. A
 * file of its folder belongs to it from just before it is first written, until a set without it has been loaded. Pure.
 */
import type { FileSet } from './file-version.js';
import type { RuleRecord, SavedSet } from './record.js';

type Files = Pick<SavedSet, 'revision' | 'files'> | undefined;

const none: NonNullable<RuleRecord['folder']> = { held: [], settled: [], made: [] };
const union = (...lists: readonly (readonly string[])[]): string[] => [...new Set(lists.flat())];

export class Holdings {
  readonly #named: readonly string[];
  readonly #isInFolder: (path: string) => boolean;

  constructor(named: readonly string[], isInFolder: (path: string) => boolean = () => false) {
    this.#named = named;
    this.#isInFolder = isInFolder;
  }

  /** The files that the data of a set has put into the folder. A set without a revision has only files that were found. */
  deliveredBy(set: Files): readonly string[] {
    return set?.revision ? Object.keys(set.files).filter((path) => set.files[path] && this.#isInFolder(path)) : [];
  }

  /** The paths that belong to the rule, and those that loading the set would add. */
  paths({ folder = none }: RuleRecord, set?: Files): readonly string[] {
    return union(this.#named, folder.held.filter(this.#isInFolder), this.deliveredBy(set));
  }

  /** A path that the set lacks has its original, unless good data has replaced that. One that the rule has lost is left alone. */
  filesOf(record: RuleRecord, set: Files): FileSet {
    const settled = record.folder?.settled.map((path) => [path, null] as const) ?? [];
    const all: FileSet = { ...record.originals, ...Object.fromEntries(settled), ...set?.files };
    return Object.fromEntries(
      this.paths(record, set).flatMap((path) => (path in all ? [[path, all[path] ?? null]] : [])),
    );
  }

  /** The files that an earlier form of the rule has named, and that are now in its folder, stay its own with their originals. */
  adopt(record: RuleRecord): RuleRecord {
    const { folder = none } = record;
    const known = [...folder.held, ...folder.settled];
    const named = Object.keys(record.originals).filter((path) => this.#isInFolder(path) && !known.includes(path));
    return named.length === 0 ? record : { ...record, folder: { ...folder, held: union(folder.held, named) } };
  }

  /** Call this when the loaded set is known to be good. */
  settle(record: RuleRecord): RuleRecord {
    const { folder, sets, loaded } = record;
    if (folder === undefined) return record;
    return { ...record, folder: { ...folder, settled: union(folder.settled, this.deliveredBy(sets[loaded ?? ''])) } };
  }

  /** The record before the set is written. @param made the folders that the write will create */
  take(record: RuleRecord, set: Files, present: FileSet, made: readonly string[]): RuleRecord {
    const { folder = none } = record;
    const added = this.deliveredBy(set).filter((path) => !folder.held.includes(path));
    const found = added.filter((path) => present[path]);
    const originals = {
      ...present,
      ...record.originals,
      ...Object.fromEntries(found.map((path) => [path, present[path] ?? null])),
    };
    if (added.length === 0) return { ...record, originals };
    const settled = folder.settled.filter((path) => !found.includes(path));
    return {
      ...record,
      originals,
      folder: { held: union(folder.held, added), settled, made: union(folder.made, made) },
    };
  }

  /** The originals that loading the set deletes from the folder for good. */
  displacedBy(record: RuleRecord, set: Files): FileSet {
    const files = this.filesOf(record, set);
    const gone = Object.keys(files).filter((path) => files[path] === null && this.#isInFolder(path));
    return Object.fromEntries(gone.map((path) => [path, record.originals[path] ?? null]));
  }

  /** The record after the set was loaded. An original stays for as long as going back could deliver its path again. */
  release(record: RuleRecord, set: Files, exists: (folder: string) => boolean): RuleRecord {
    const { folder, sets } = record;
    if (folder === undefined) return record;
    const held = union(
      this.deliveredBy(set),
      folder.held.filter((path) => !this.#isInFolder(path)),
    );
    const mayReturn = new Set(Object.values(sets).flatMap((each) => this.deliveredBy(each)));
    const settled = folder.settled.filter((path) => held.includes(path) || mayReturn.has(path));
    const kept = new Set([...held, ...settled]);
    const originals = Object.entries(record.originals).filter(([path]) => kept.has(path) || !this.#isInFolder(path));
    return {
      ...record,
      originals: Object.fromEntries(originals),
      folder: { held, settled, made: folder.made.filter(exists) },
    };
  }
}
