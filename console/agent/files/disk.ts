import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncEntry } from '../../../messaging/files/atomic-file.js';
import { mountPoints } from '../../../messaging/files/mounts.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { FilesContext } from '../commands/commands.js';
import { differingPaths, type FileSet, isSameVersion, realPathOf } from './file-version.js';
import { type Arrival, FileWriter, type Move, overwrite } from './file-writer.js';
import {
  type Arriving,
  entryAt,
  foldersOf,
  type Layout,
  makeReadableFolder,
  missingFolders,
  type Place,
  placeOf,
  reach,
  refuseObstacles,
  setFolderAccess,
  withPathInError,
} from './folder.js';
import { SpareFolders, type Spares } from './spares.js';

/** Whether the replaced files are kept for going back. With `optional`, a full disk does not prevent the write. */
export type WayBack = 'required' | 'optional' | 'none';

/** Says which of the files that a write replaces are kept. */
export interface Keeping {
  readonly wayBack: WayBack;
  /** The files that going back would restore, as far as they differ from the wanted ones. */
  readonly previous: FileSet;
  /** The paths whose present files become originals. */
  readonly takenOver: readonly string[];
}

/** One change of the files on the disk. `stage` prepares the new files, and `commit` moves them into place. */
export class Installation {
  readonly #layout: Layout;
  readonly #present: FileSet;
  readonly #writer: FileWriter;
  readonly #spares: SpareFolders;
  readonly #made: ReadonlySet<string>;
  readonly #homes = new Map<string, string>();
  readonly #moves: readonly Move[];
  readonly #inPlace: readonly Arrival[];
  readonly #newFolders: readonly Place[];
  readonly #unusedFolders: readonly Place[];
  /** For each move, the spare file that is renamed to its target. */
  readonly #staged = new Map<Move, string>();

  /**
   * @param wanted the files, including their bytes
   * @throws StepError if an entry that does not belong to the agent is in the way
   */
  constructor(context: FilesContext, layout: Layout, wanted: FileSet, present: FileSet) {
    this.#layout = layout;
    this.#present = present;
    this.#writer = new FileWriter(context, layout, present);
    this.#spares = new SpareFolders(context.name);
    this.#made = new Set(layout.made);
    const moves = differingPaths(wanted, present).map(
      (path): Move => ({
        path,
        ...placeOf(path, layout),
        wanted: wanted[path] ?? null,
        present: present[path] ?? null,
      }),
    );
    const isMount = mountPointTester();
    const isInPlace = (move: Move): move is Arrival =>
      move.wanted !== null && move.wanted.link === undefined && move.present !== null && isMount(move);
    this.#inPlace = moves.filter(isInPlace);
    this.#moves = moves.filter((move) => !isInPlace(move));
    // Every link counts as replaceable here, so that a link cannot prevent going back. For a new change, the draft has already
    // refused links that the agent did not create.
    const isLeaving = ({ wanted, present }: Move): boolean => wanted === null || present?.link !== undefined;
    const leaving = { files: new Set(moves.filter(isLeaving).map(({ path }) => path)), folders: this.#made };
    const arrivals = [
      ...this.#arrivals.map(
        ({ path, wanted }): Arriving => ({ path, type: wanted.link === undefined ? 'file' : 'link' }),
      ),
      ...layout.emptyFolders.map((path): Arriving => ({ path, type: 'folder' })),
    ];
    this.#newFolders = [...Map.groupBy(arrivals, ({ path }) => layout.rootOf(path))].flatMap(([root, below]) => {
      if (root === undefined) return [];
      refuseObstacles(root, below, leaving);
      const paths = below.map(({ path }) => path);
      return missingFolders(root, paths, layout.emptyFolders).map((target) => ({ root, target }));
    });
    const needed = [...Object.keys(wanted).filter((path) => wanted[path]), ...layout.emptyFolders];
    const used = new Set([...needed.flatMap((path) => foldersOf(path, layout)), ...layout.emptyFolders]);
    this.#unusedFolders = layout.made
      .filter((folder) => !used.has(folder) && layout.rootOf(folder) !== undefined)
      .toSorted()
      .reverse()
      .map((target) => ({ root: layout.rootOf(target), target }));
  }

  get #arrivals(): readonly Arrival[] {
    return this.#moves.filter((move): move is Arrival => move.wanted !== null);
  }

  async stage({ wayBack, previous, takenOver }: Keeping): Promise<void> {
    for (const folder of new Set(
      [...this.#arrivals, ...this.#newFolders].map(({ root, target }) => root ?? dirname(target)),
    ))
      makeReadableFolder(folder);
    const missing = this.#arrivals.filter((move) => {
      const spare = this.#sparesOf(move).find(move.target, move.wanted);
      if (spare !== undefined) this.#staged.set(move, spare);
      return spare === undefined;
    });
    await this.#writer.write(missing, (move) => {
      const entry = this.#sparesOf(move).forNew(move.target);
      this.#staged.set(move, entry);
      return entry;
    });
    for (const folder of this.#newFolders) withNamedErrors(folder.target, () => this.#stageFolder(folder));
    this.#writer.note(takenOver, 'originals');
    if (wayBack === 'none') return;
    await this.#keep(previous).catch((error: unknown) => {
      if (wayBack === 'required') throw error;
    });
    this.#writer.note(
      this.#moves.flatMap(({ path, wanted }) => (wanted ? [] : path)),
      'deleted',
    );
  }

  /** Removals come first, because a file may take the place of a folder, and a folder the place of a file. */
  commit(): void {
    for (const move of this.#inPlace) overwrite(move);
    for (const { root, target, wanted } of this.#moves) if (wanted === null) reach(root, target, unlinkSync);
    const emptied = this.#unusedFolders.filter((folder) => this.#setAside(folder));
    for (const folder of this.#newFolders)
      reach(folder.root, folder.target, (entry) => renameSync(this.#sparesOf(folder).forFolder(folder.target), entry));
    for (const [{ root, target }, spare] of this.#staged)
      withNamedErrors(target, () => reach(root, target, (entry) => renameSync(spare, entry)));
    const changed = new Map(
      [...this.#moves, ...emptied, ...this.#newFolders].map((each) => [dirname(each.target), each]),
    );
    for (const { target } of emptied) changed.delete(target);
    for (const { root, target } of changed.values()) reach(root, target, syncEntry);
  }

  close(): void {
    this.#spares.close();
  }

  #stageFolder(folder: Place): void {
    const entry = this.#sparesOf(folder).forFolder(folder.target, { creates: true });
    if (existsSync(entry)) return;
    mkdirSync(entry, this.#layout.folderAccess.mode);
    setFolderAccess(entry, this.#layout.folderAccess);
  }

  /** Moves an empty subfolder to the spares, because creating it again would need free space. Returns whether it was empty. */
  #setAside(folder: Place): boolean {
    const remove = (entry: string): boolean => {
      if (!entryAt(entry)?.isDirectory() || readdirSync(entry).length > 0) return false;
      const isKept = tryOr(() => renameSync(entry, this.#sparesOf(folder).forFolder(folder.target)) ?? true, false);
      if (!isKept) rmdirSync(entry);
      return true;
    };
    return tryOr(() => reach(folder.root, folder.target, remove), false);
  }

  /** Keeps the previous files as hard links. A file that has drifted, or cannot be linked, is written from the record instead. */
  async #keep(previous: FileSet): Promise<void> {
    const inPlace = new Set(this.#inPlace.map(({ path }) => path));
    const unlinked = Object.entries(previous).flatMap(([path, wanted]): Arrival | [] => {
      if (wanted?.bytes === undefined || inPlace.has(path)) return [];
      const move = { path, ...placeOf(path, this.#layout), wanted, present: this.#present[path] ?? null };
      const link = () => this.#sparesOf(move).link(move.target, wanted);
      return isSameVersion(wanted, move.present) && withNamedErrors(move.target, link) ? [] : move;
    });
    await this.#writer.write(unlinked, (move) => this.#sparesOf(move).forKept(move.target, move.wanted));
  }

  #sparesOf({ root, target }: Place): Spares {
    return this.#spares.in(root, this.#homeOf(dirname(target)));
  }

  /**
   * The folder that holds the spares of `folder`. A subfolder that the agent has created may be removed, so its parent is used.
   */
  #homeOf(folder: string): string {
    return this.#homes.getOrInsertComputed(folder, () =>
      this.#made.has(folder) ? this.#homeOf(dirname(folder)) : folder,
    );
  }
}

/** Returns a test of whether a file is a mount point. */
function mountPointTester(): (place: Place) => boolean {
  const mounts = new Set(mountPoints());
  const realRoots = new Map<string, string>();
  const realOf = (root: string): string => realRoots.getOrInsertComputed(root, () => realPathOf(root));
  return ({ root, target }) => mounts.has(root === undefined ? target : join(realOf(root), target.slice(root.length)));
}

function withNamedErrors<Result>(path: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw withPathInError(error, path);
  }
}
