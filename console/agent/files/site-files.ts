/**
 * The files of one rule, and the record of the sets that can be restored. Each set is recorded before it is installed, so that
 * going back does not depend on `render`, on `check` or on the contents of the program's folder. The caller chooses the set.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { noConfig } from '../../../messaging/clients/router/config/guard-state.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { type FilesContext, succeeds } from '../commands/commands.js';
import { inheritedOriginals } from '../delivered/handover.js';
import {
  emptyRecord,
  hasRendered,
  lostPath,
  type RuleRecord,
  readRecord,
  type SavedSet,
  type Scope,
  withContents,
  writeRecord,
} from '../record/record.js';
import { legacyKeyOf } from '../record/upgrade-record.js';
import { Installation, type Keeping, type WayBack } from './disk.js';
import { EditKeeper } from './edit-keeper.js';
import { FileReader } from './file-reader.js';
import type { FileVersion } from './file-version.js';
import { differingPaths, type FileSet, hasOtherContents, readSet, realPathOf } from './file-version.js';
import {
  defaultFolderAccess,
  filesBelow,
  foldersTo,
  isBelow,
  isRemovableFolder,
  type Layout,
  missingFolders,
} from './folder.js';
import { Holdings } from './holdings.js';
import { followLinks, hasSamePlaces, leadsElsewhere, placesOf, type Surroundings, withPresentPaths } from './links.js';
import { removeSpares } from './spares.js';

const pick = (files: FileSet, paths: readonly string[]): FileSet => readSet(paths, (path) => files[path] ?? null);

const keepingNothing: Keeping = { wayBack: 'none', previous: {}, takenOver: [] };

type RuleAccess = Pick<Surroundings, 'accessOf'> & Pick<Layout, 'folderAccess'>;
const keepingAccess: RuleAccess = { accessOf: (_path, present) => present, folderAccess: defaultFolderAccess };

export class SiteFiles {
  readonly holdings: Holdings;
  readonly keeper: EditKeeper;
  readonly #scope: Scope;
  readonly #context: FilesContext;
  readonly #access: RuleAccess;
  readonly #reader = new FileReader();
  #record = emptyRecord;

  /** @param access needed only by a caller that writes files */
  constructor(scope: Scope, context: FilesContext, access = keepingAccess) {
    this.#access = access;
    this.#scope = scope;
    this.#context = context;
    this.holdings = new Holdings(scope, context.ruleFiles);
    this.keeper = new EditKeeper(context);
  }

  get record(): RuleRecord {
    return this.#record;
  }

  /** The set that the program has loaded last. */
  get loaded(): SavedSet | undefined {
    return this.#record.sets[this.#record.loaded ?? ''];
  }

  get paths(): readonly string[] {
    return this.holdings.paths(this.#record);
  }

  get names(): string {
    return [...this.#scope.files, this.#scope.folder ?? []].flat().join(', ');
  }

  /** Reads the record, and writes nothing to the disk. */
  async readRecord(): Promise<void> {
    const stored = withPresentPaths(await readRecord(this.#context.folder, this.#scope.files), this.#scope);
    const isClaimed = this.#claims();
    this.#record = this.holdings.adopt(stored, (path) => leadsElsewhere(stored, path) || isClaimed(realPathOf(path)));
  }

  /** Returns a function that tests whether any rule manages a real path, under whatever name. */
  #claims(): Surroundings['isClaimed'] {
    const { ruleFiles = [], ruleFolders = [] } = this.#context;
    const folders = [this.#scope.folder ?? [], ruleFolders].flat().map(realPathOf);
    const files = new Set([...this.#scope.files, ...ruleFiles].map(realPathOf));
    return (real) => files.has(real) || folders.some((each) => isBelow(each, real));
  }

  /** Returns a function that tests whether a path of the rule has been pointed elsewhere since this call. */
  watchPlaces(): () => boolean {
    const now = placesOf(emptyRecord, this.#scope);
    return () => !hasSamePlaces(now, this.#scope);
  }

  /** If the previous process was killed before the end of a reload, restores the set that was loaded last. */
  async finishInterrupted(): Promise<void> {
    const due = this.#record.isReloadDue ? this.#complete(this.loaded) : undefined;
    if (due !== undefined) await this.write(due);
  }

  filesOf(set: Pick<SavedSet, 'revision' | 'files'> | undefined): FileSet {
    return this.holdings.filesOf(this.#record, set);
  }

  read(more: readonly string[] = []): FileSet {
    return this.#reader.read(new Set([...this.paths, ...more]), (path) => this.holdings.rootOf(this.#record, path));
  }

  /** The recorded set for this data; undefined if there is none, or if the copy of one of its files is lost. */
  saved(key: string, data: unknown): SavedSet | undefined {
    const set = this.#complete(this.#record.sets[key] ?? this.#record.sets[legacyKeyOf(data)]);
    return set && { ...set, data };
  }

  /** Whether the program must load this set, because it differs from the disk or from the loaded set. */
  needsLoading(set: SavedSet): boolean {
    const files = this.filesOf(set);
    if (hasOtherContents(files, this.filesOf(this.loaded ?? set)) || this.hasOtherFolders(set)) return true;
    return differingPaths(files, this.read(Object.keys(files))).length > 0;
  }

  /** Whether this set has other empty subfolders than the loaded set, or one of them is missing on the disk. */
  hasOtherFolders(set: SavedSet | undefined): boolean {
    const [wanted, loaded] = [set, this.loaded].map((each) => each?.emptyFolders?.join('\0') ?? '');
    return wanted !== loaded || this.#missingEmptyFolders(set).length > 0;
  }

  #emptyFoldersOf(set: SavedSet | undefined): readonly string[] {
    const { folder } = this.#scope;
    return (folder !== undefined && set?.emptyFolders?.map((name) => join(folder, name))) || [];
  }

  #missingEmptyFolders(set: SavedSet | undefined): readonly string[] {
    return missingFolders(this.#scope.folder ?? '', [], this.#emptyFoldersOf(set));
  }

  /** Whether the agent has put a link at this path, as part of a set or as a restored original. */
  hasWrittenLink(path: string): boolean {
    const { sets, originals } = this.#record;
    return [originals, ...Object.values(sets).map(({ files }) => files)].some(
      (files) => files[path]?.link !== undefined,
    );
  }

  /**
   * Records and installs a new set. The previous one stays the loaded one until {@link markLoaded}.
   * @param passed the keys of the sets that the guard may return to
   * @returns the key of the previous set
   */
  async begin(key: string, given: SavedSet, passed: readonly string[], fields: Partial<RuleRecord>, wayBack: WayBack) {
    const set = await this.#atPresentPlaces(given, key);
    const record = this.#record;
    const present = this.read(this.holdings.deliveredBy(record, set));
    // A first config goes back to the files that it found.
    const isFirst = isFirstConfig(passed) && record.sets[noConfig.key] === undefined;
    const previousKey = isFirst ? noConfig.key : (record.loaded ?? noConfig.key);
    const { loaded } = this;
    const added = this.#scope.files.filter((path) => record.originals[path] === undefined);
    const inherited = await inheritedOriginals(this.#context.folder, pick(present, added));
    const found = pick(present, loaded ? Object.keys(inherited) : this.#scope.files);
    const earlier = loaded ? this.#withContents(loaded, ({ root }) => root === undefined) : { revision: '', files: {} };
    const previous = { ...earlier, files: { ...earlier.files, ...found } };
    const originals = { ...inherited, ...record.originals };
    const sets = { ...setsToKeep(record, passed), [previousKey]: previous, [key]: set };
    const next = { ...record, ...fields, ...placesOf(record, this.#scope), originals, sets, loaded: previousKey };
    await this.#switch(set, present, { ...next, dropped: this.holdings.stillDropped(record, set) }, wayBack);
    return previousKey;
  }

  /** Installs a recorded set, even if the record cannot be written. */
  async returnTo(key: string, given: SavedSet, isReloadDue: boolean, wayBack: Exclude<WayBack, 'required'>) {
    const set = await this.#atPresentPlaces(given, key);
    const record = this.#record;
    const next = { ...record, sets: { ...record.sets, [key]: set }, loaded: key };
    const present = this.read(this.holdings.deliveredBy(record, set));
    return this.#switch(set, present, { ...next, isReloadDue: record.isReloadDue || isReloadDue }, wayBack);
  }

  /** Installs a recorded set without marking it as loaded. */
  async write(given: SavedSet | undefined): Promise<void> {
    const set = given && (await this.#atPresentPlaces(given, given.revision ? '' : noConfig.key));
    return this.#switch(set, this.read(this.holdings.deliveredBy(this.#record, set)), this.#record, 'none');
  }

  /** Call this when the program has loaded the files of this set. */
  async markLoaded(key: string): Promise<void> {
    const set = this.#record.sets[key];
    this.#removeLeftSpares();
    // If an original cannot be copied, it must stay in the record.
    const isKept = await succeeds(this.keeper.keepOriginals(this.holdings.displacedBy(this.#record, set)));
    const record = isKept ? this.holdings.release(this.#record, set, existsSync) : this.#record;
    await this.save({ ...record, loaded: key, isReloadDue: false });
  }

  /**
   * Removes the spares of former link targets, which the record is about to forget. The spares of the rule's other files in the
   * same folders are kept.
   */
  #removeLeftSpares(): void {
    const [sets, { dropped = {} }] = [Object.values(this.#record.sets), this.#record];
    const left = Object.keys(dropped).filter((path) => sets.every(({ files }) => !files[path]));
    if (left.length === 0) return;
    const homes = [...new Set(left.map((path) => realPathOf(dropped[path] || dirname(path))))];
    const isBeside = (path: string): boolean => homes.some((home) => isBelow(home, realPathOf(path)));
    const kept = sets.map((set) => this.filesOf(set)).map((files) => pick(files, Object.keys(files).filter(isBeside)));
    removeSpares(this.#context.name, this.layout, left, kept);
  }

  /**
   * The files as they were before the agent, or before a first config that has failed. Undefined if the agent manages no file.
   */
  async originals(hasFailed: boolean): Promise<SavedSet | undefined> {
    const { originals, sets, loaded } = this.#record;
    if (Object.keys(originals).length === 0 && (loaded === null || this.#scope.folder === undefined)) return undefined;
    const paths = new Set(this.paths);
    await this.keeper.keepOriginals(
      pick(
        originals,
        Object.keys(originals).filter((path) => !paths.has(path)),
      ),
    );
    return (hasFailed ? sets[noConfig.key] : undefined) ?? { revision: '', files: {} };
  }

  /**
   * If somebody has pointed a path elsewhere, updates the record, so that the next write takes over the new target and restores
   * the old one.
   */
  async followLinks() {
    if (this.#record.loaded === null || hasSamePlaces(this.#record, this.#scope)) return undefined;
    const followed = followLinks(this.#record, this.#scope, {
      isClaimed: this.#claims(),
      accessOf: (path, present) => this.#access.accessOf(path, present),
    });
    await this.keeper.keepOriginals(followed.replaced, { onlyNew: true });
    await this.save(followed.record);
    return followed;
  }

  /** Call this before each write, because a link may have been switched while a command ran. */
  async #atPresentPlaces(set: SavedSet, key: string): Promise<SavedSet> {
    const followed = await this.followLinks();
    return followed ? { ...set, files: followed.adapted(key, set.files) } : set;
  }

  /**
   * Clears the record once the originals are restored. The sets that have passed are kept, because the guard may return to them.
   */
  async forget(passed: readonly string[]): Promise<void> {
    const { suspects, scope, dropped } = this.#record;
    const { [noConfig.key]: _released, ...sets } = setsToKeep(this.#record, passed);
    this.keepSpares([]);
    await this.save({ ...emptyRecord, sets, suspects, scope, dropped });
  }

  /** Removes the hard links and temporary files that going back to these sets does not need. */
  keepSpares(keys: readonly string[]): void {
    const { sets, originals } = this.#record;
    const inPlace = this.filesOf(this.loaded);
    const kept = keys.map((key) => this.filesOf(sets[key])).map((each) => pick(each, differingPaths(each, inPlace)));
    const paths = [originals, ...Object.values(sets).map(({ files }) => files)].flatMap(Object.keys);
    const empty = Object.values(sets).flatMap((set) => this.#emptyFoldersOf(set));
    const keptFolders = keys.flatMap((key) => this.#emptyFoldersOf(sets[key]));
    removeSpares(this.#context.name, this.layout, new Set([...this.paths, ...paths, ...empty]), kept, keptFolders);
  }

  /** The files that differ from the loaded set. */
  drift(): readonly string[] {
    const { loaded, isReloadDue } = this.#record;
    if (loaded === null || isReloadDue) return [];
    // The read fails if a file was replaced by something unreadable. All paths then count as drifted.
    const files = tryOr(() => differingPaths(this.filesOf(this.loaded), this.read()), undefined) ?? this.paths;
    return [...files, ...this.#missingEmptyFolders(this.loaded)];
  }

  /** Only logs a failure: a full disk must neither prevent the return to good files, nor reject files that are already loaded. */
  async save(record: RuleRecord): Promise<void> {
    const { folder, name, log } = this.#context;
    this.#record = await writeRecord(folder, record).catch((error: unknown) => {
      log('info', `cannot write to ${folder}: ${reasonOf(error)}`, { type: name });
      return record;
    });
  }

  /** Installs a set and stores the record. If that fails, both the disk and the record are put back as they were. */
  async #switch(set: SavedSet | undefined, present: FileSet, next: RuleRecord, wayBack: WayBack): Promise<void> {
    const before = this.#record;
    const delivered = Map.groupBy(this.holdings.deliveredBy(before, set), (path) => this.holdings.rootOf(before, path));
    const made = [...delivered].flatMap(([root, paths]) => (root === undefined ? [] : missingFolders(root, paths)));
    const taken = this.holdings.take(next, set, {
      present,
      made: [...made, ...this.#missingEmptyFolders(set)],
      loaded: this.loaded,
    });
    const takenOver = Object.keys(present).filter(
      (path) => present[path] && taken.originals[path] !== before.originals[path],
    );
    const files = this.holdings.filesOf(taken, set);
    const wanted = { ...files, ...withContents(this.#context, pick(files, differingPaths(files, present))) };
    const lost = lostPath(pick(wanted, differingPaths(wanted, present)));
    if (lost !== undefined) throw new Error(`the saved copy of ${lost} is missing or damaged`);
    const { loaded } = this;
    const running = wayBack === 'none' ? {} : { ...present, ...this.filesOf(this.loaded) };
    const previous = withContents(this.#context, pick(running, differingPaths(running, wanted)));
    if (wayBack === 'required') this.#record = await writeRecord(this.#context.folder, taken);
    else await this.save(taken);
    try {
      await this.#install(
        this.layoutFor(set),
        wanted,
        present,
        { wayBack, previous, takenOver },
        editsIn(pick(present, Object.keys(wanted)), [wanted, pick(present, takenOver)], [before, taken]),
      );
    } catch (error) {
      // If the earlier files cannot be restored either, keep the new record, which says that the change is unfinished.
      const undo = async () => this.#install(this.layoutFor(loaded), present, this.read(Object.keys(present)));
      if (await succeeds(undo())) await this.save({ ...before, sets: taken.sets });
      throw error;
    }
  }

  async #install(
    layout: Layout,
    wanted: FileSet,
    present: FileSet,
    keeping = keepingNothing,
    edits: FileSet = {},
  ): Promise<void> {
    const installation = new Installation(this.#context, layout, wanted, present);
    try {
      await installation.stage(keeping);
      await this.keeper.keepEdits(edits);
      installation.commit();
    } finally {
      installation.close();
      this.#reader.forget(differingPaths(wanted, present));
    }
  }

  get layout(): Layout {
    return this.layoutFor(undefined);
  }

  layoutFor(set: SavedSet | undefined): Layout {
    const [record, { folderAccess }] = [this.#record, this.#access];
    return {
      rootOf: (path) => this.holdings.rootOf(record, path),
      made: [...record.made, ...this.#emptiedBy(set)].filter((folder) => isRemovableFolder(folder, folderAccess)),
      emptyFolders: this.#emptyFoldersOf(set),
      folderAccess,
    };
  }

  /**
   * The subfolders that were taken over with their files, and that this set leaves empty. They are removed like the agent's own.
   */
  #emptiedBy(set: SavedSet | undefined): readonly string[] {
    const folders = this.#foldersOf(this.holdings.displacedBy(this.#record, set));
    if (folders.size === 0) return [];
    const files = this.filesOf(set);
    const used = this.#foldersOf(files);
    return [...folders].filter((each) => !used.has(each) && filesBelow(each).every((path) => files[path] === null));
  }

  /** The subfolders that a change may remove, if it takes all their files away. */
  get removableFolders(): ReadonlySet<string> {
    const all = [...this.#record.made, ...this.#foldersOf(this.#record.originals)];
    return new Set(all.filter((folder) => isRemovableFolder(folder, this.#access.folderAccess)));
  }

  #foldersOf(files: FileSet): ReadonlySet<string> {
    const { folder } = this.#scope;
    return new Set(Object.keys(files).flatMap((path) => (folder && files[path] ? foldersTo(folder, path) : [])));
  }

  #withContents(set: SavedSet, isNeeded: (version: FileVersion) => boolean = () => true): SavedSet {
    const paths = Object.entries(set.files).flatMap(([path, version]) => (version && isNeeded(version) ? path : []));
    return { ...set, files: { ...set.files, ...withContents(this.#context, pick(set.files, paths)) } };
  }

  #complete(set: SavedSet | undefined): SavedSet | undefined {
    const found = set && this.#withContents(set);
    return found && !lostPath(found.files) ? found : undefined;
  }
}

export const isFirstConfig = (passed: readonly string[]): boolean => passed.every((each) => each === noConfig.key);

/** Finds the hand edits: the files to be replaced whose contents are neither recorded nor among the `known` ones. */
function editsIn(present: FileSet, known: readonly FileSet[], records: readonly RuleRecord[]): FileSet {
  const all = [...known, ...records.map(({ originals }) => originals)];
  const isLeft = (path: string): boolean => records.some(({ dropped = {} }) => path in dropped);
  // The contents of a link's former target are recorded under the link's path, so compare them by hash alone.
  const rendered = new Set(Object.keys(present).some(isLeft) ? records.flatMap(renderedHashes) : []);
  const isEdit = (path: string): boolean =>
    Boolean(present[path]) &&
    all.every((files) => files[path]?.sha256 !== present[path]?.sha256) &&
    !records.some((record) => hasRendered(record, path, present[path])) &&
    !(isLeft(path) && rendered.has(present[path]?.sha256));
  return pick(present, Object.keys(present).filter(isEdit));
}

const renderedHashes = ({ sets }: RuleRecord) =>
  Object.values(sets).flatMap(({ revision, files }) =>
    revision ? Object.values(files).map((each) => each?.sha256) : [],
  );

/**
 * The sets that have passed. Sets from an upgraded record have no revision and other keys, so they are all kept as long as some
 * data that has passed lacks a set of its own.
 */
function setsToKeep({ sets }: RuleRecord, passed: readonly string[]): RuleRecord['sets'] {
  const isMissing = passed.some((key) => key !== noConfig.key && sets[key] === undefined);
  return Object.fromEntries(
    Object.entries(sets).filter(([key, { revision }]) => passed.includes(key) || (isMissing && revision === '')),
  );
}
