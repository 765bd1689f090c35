/**
 * Makes the disk equal to a set of files, in two phases. `stage` does all that needs space, and changes nothing that the program
 * reads. `commit` then only renames and unlinks, so that the files are mixed for milliseconds. This part decides nothing.
 */
import assert from 'node:assert';
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  promises,
  readdirSync,
  renameSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { syncEntry, withDescriptor } from '../../messaging/files/atomic-file.js';
import { mountPoints } from '../../messaging/files/mounts.js';
import { cached } from '../../messaging/util/memoize.js';
import { ignoringErrors, tryOr } from '../../messaging/util/try-or.js';
import { copyAttributes, type Heir } from './attributes.js';
import type { FilesContext } from './commands.js';
import { FileNotes } from './file-notes.js';
import {
  differingPaths,
  type FileSet,
  type FileVersion,
  isSameVersion,
  openUnfollowed,
  permittedOwner,
  realPathOf,
} from './file-version.js';
import {
  entryAt,
  folderMode,
  foldersTo,
  type Layout,
  makeReadableFolder,
  missingFolders,
  namingFile,
  openToProgram,
  reach,
  refuseObstacles,
} from './folder.js';
import { SpareFolders, type Spares, spareIdOf } from './spares.js';

/** Whether the replaced files are kept for going back. With `optional`, a full disk does not prevent the write. */
export type WayBack = 'required' | 'optional' | 'none';

/** What is kept of the files that a write replaces. */
export interface Keeping {
  readonly wayBack: WayBack;
  /** The files to which going back would lead, where they differ from the wanted ones. */
  readonly previous: FileSet;
  /** The paths whose present files become originals. */
  readonly takenOver: readonly string[];
}

interface Place {
  readonly root: string | undefined;
  /** The path, or for a file that the rule names, the target of its links. */
  readonly target: string;
}

interface Move extends Place {
  /** The path as the rule has it. */
  readonly path: string;
  readonly wanted: FileVersion | null;
  readonly present: FileVersion | null;
}

type Arrival = Move & { readonly wanted: FileVersion };

/** Each file of a batch takes two descriptors. */
const batchFilesMax = 200;

const placeOf = (path: string, { rootOf }: Layout): Place => {
  const root = rootOf(path);
  return { root, target: root === undefined ? realPathOf(path) : path };
};

const batchesOf = <Item>(all: readonly Item[]): readonly (readonly Item[])[] =>
  Array.from({ length: Math.ceil(all.length / batchFilesMax) }, (_, at) =>
    all.slice(at * batchFilesMax, (at + 1) * batchFilesMax),
  );

/** One change of the disk. */
export class Installation {
  readonly #context: FilesContext;
  readonly #layout: Layout;
  readonly #present: FileSet;
  readonly #deleted: FileNotes;
  readonly #originals: FileNotes;
  readonly #spares: SpareFolders;
  readonly #made: ReadonlySet<string>;
  readonly #homes = new Map<string, string>();
  readonly #moves: readonly Move[];
  readonly #inPlace: readonly Arrival[];
  readonly #newFolders: readonly Place[];
  readonly #unusedFolders: readonly Place[];
  /** The spare that takes the place of each target. */
  readonly #staged = new Map<Move, string>();

  /** @param wanted with their bytes. @throws StepError if something that is not the agent's is in the way */
  constructor(context: FilesContext, layout: Layout, wanted: FileSet, present: FileSet) {
    this.#context = context;
    this.#layout = layout;
    this.#present = present;
    this.#deleted = new FileNotes(context.folder, 'deleted');
    this.#originals = new FileNotes(context.folder, 'originals');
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
    const mounts = new Set(moves.length > 0 ? mountPoints() : []);
    const realRoots = new Map<string, string>();
    const isMount = ({ root, target }: Place): boolean =>
      mounts.has(
        root === undefined
          ? target
          : join(
              cached(realRoots, root, () => realPathOf(root)),
              target.slice(root.length),
            ),
      );
    const isInPlace = (move: Move): move is Arrival => move.wanted !== null && move.present !== null && isMount(move);
    this.#inPlace = moves.filter(isInPlace);
    this.#moves = moves.filter((move) => !isInPlace(move));
    const leaving = { files: new Set(moves.flatMap((move) => (move.wanted ? [] : move.path))), folders: this.#made };
    this.#newFolders = [...Map.groupBy(this.#arrivals, ({ root }) => root)].flatMap(([root, arrivals]) => {
      if (root === undefined) return [];
      const paths = arrivals.map(({ path }) => path);
      refuseObstacles(root, paths, leaving);
      return missingFolders(root, paths).map((target) => ({ root, target }));
    });
    const used = new Set(Object.keys(wanted).flatMap((path) => (wanted[path] ? foldersOf(path, layout) : [])));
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
    for (const folder of new Set(this.#arrivals.map(({ root, target }) => root ?? dirname(target))))
      makeReadableFolder(folder);
    const missing = this.#arrivals.filter((move) => {
      const spare = this.#sparesOf(move).find(move.target, move.wanted);
      if (spare !== undefined) this.#staged.set(move, spare);
      return spare === undefined;
    });
    await this.#write(missing, (move) => {
      const entry = this.#sparesOf(move).forNew(move.target);
      this.#staged.set(move, entry);
      return entry;
    });
    for (const folder of this.#newFolders) about(folder.target, () => this.#stageFolder(folder));
    this.#note(takenOver, this.#originals);
    if (wayBack === 'none') return;
    await this.#keep(previous).catch((error: unknown) => {
      if (wayBack === 'required') throw error;
    });
    this.#note(
      this.#moves.flatMap(({ path, wanted }) => (wanted ? [] : path)),
      this.#deleted,
    );
  }

  /** A file may take the place of a folder, and a folder that of a file, so those that leave go first. */
  commit(): void {
    for (const move of this.#inPlace) overwrite(move);
    for (const { root, target, wanted } of this.#moves) if (wanted === null) reach(root, target, unlinkSync);
    const emptied = this.#unusedFolders.filter((folder) => this.#setAside(folder));
    for (const folder of this.#newFolders)
      reach(folder.root, folder.target, (entry) => renameSync(this.#sparesOf(folder).forFolder(folder.target), entry));
    for (const [{ root, target }, spare] of this.#staged)
      about(target, () => reach(root, target, (entry) => renameSync(spare, entry)));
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
    mkdirSync(entry, folderMode);
    openToProgram(entry);
  }

  /** Returns whether the folder was empty. It is kept, because making it again would need space. */
  #setAside(folder: Place): boolean {
    const remove = (entry: string): boolean => {
      if (!entryAt(entry)?.isDirectory() || readdirSync(entry).length > 0) return false;
      const isKept = tryOr(() => renameSync(entry, this.#sparesOf(folder).forFolder(folder.target)) ?? true, false);
      if (!isKept) rmdirSync(entry);
      return true;
    };
    return tryOr(() => reach(folder.root, folder.target, remove), false);
  }

  /** A file that has drifted, or that cannot be linked, is written from its record. */
  async #keep(previous: FileSet): Promise<void> {
    const inPlace = new Set(this.#inPlace.map(({ path }) => path));
    const unlinked = Object.entries(previous).flatMap(([path, wanted]): Arrival | [] => {
      if (wanted?.bytes === undefined || inPlace.has(path)) return [];
      const move = { path, ...placeOf(path, this.#layout), wanted, present: this.#present[path] ?? null };
      const link = () => this.#sparesOf(move).link(move.target, wanted);
      return isSameVersion(wanted, move.present) && about(move.target, link) ? [] : move;
    });
    await this.#write(unlinked, (move) => this.#sparesOf(move).forKept(move.target, move.wanted));
  }

  #note(paths: readonly string[], notes: FileNotes): void {
    for (const batch of batchesOf(paths)) {
      const open: number[] = [];
      const opened = (descriptor: number): number => {
        open.push(descriptor);
        return descriptor;
      };
      const heirOf = (path: string): Heir => {
        const [{ root, target }, present] = [placeOf(path, this.#layout), this.#present[path]];
        assert(present);
        return [opened(reach(root, target, openUnfollowed)), opened(notes.note(path, present))];
      };
      ignoringErrors(() => {
        const heirs = batch.map(heirOf);
        this.#inherit(heirs, batch);
        for (const [, note] of heirs) fchmodSync(note, 0o600);
        notes.forgetOldest();
      });
      for (const each of open) closeSync(each);
    }
  }

  /** Opens the file whose attributes a new one gets. An original has its own, whatever has taken its place since. */
  #openFormer({ root, path, target, wanted, present }: Arrival): number | undefined {
    const isOriginal = isSameVersion(wanted, this.#originals.versionOf(path));
    if (isOriginal && wanted.sha256 !== present?.sha256) return this.#originals.open(path);
    return present ? reach(root, target, openUnfollowed) : (this.#deleted.open(path) ?? this.#originals.open(path));
  }

  /** The shipped unit forbids the setuid and setgid bits, which must not keep an original from returning. */
  #setMode(descriptor: number, { path, wanted: { mode } }: Arrival): void {
    fchmodSync(descriptor, mode & 0o777);
    if (mode <= 0o777 || tryOr(() => fchmodSync(descriptor, mode) ?? true, false)) return;
    const { log, name } = this.#context;
    const code = 'router.file.attributes' satisfies RouterLogCodeName;
    log('warn', `the agent may not give ${path} its mode ${mode.toString(8)} again; run chmod`, { code, type: name });
  }

  /** The files of a batch share one run of `cp`, and are synced together. */
  async #write(moves: readonly Arrival[], entryOf: (move: Arrival) => string): Promise<void> {
    for (const batch of batchesOf(moves)) {
      const files: (readonly [Arrival, promises.FileHandle])[] = [];
      const heirs: Heir[] = [];
      try {
        for (const move of batch) {
          const { target, wanted } = move;
          assert(wanted.bytes !== undefined);
          try {
            const file = await promises.open(entryOf(move), 'wx', 0o600);
            files.push([move, file]);
            writeFileSync(file.fd, wanted.bytes);
            const { uid, gid } = permittedOwner(wanted.uid, wanted.gid);
            fchownSync(file.fd, uid, gid);
            const former = this.#openFormer(move);
            if (former !== undefined) heirs.push([former, file.fd]);
          } catch (error) {
            throw namingFile(error, target);
          }
        }
        this.#inherit(
          heirs,
          batch.map(({ path }) => path),
        );
        for (const [move, file] of files) this.#setMode(file.fd, move);
        await Promise.all(files.map(([, file]) => file.sync()));
      } finally {
        for (const [former] of heirs) closeSync(former);
        await Promise.all(files.map(([, file]) => file.close()));
      }
    }
  }

  #inherit(heirs: readonly Heir[], [first, ...others]: readonly string[]): void {
    const { shell, log, name } = this.#context;
    // An agent with a shell of its own starts no real programs.
    const problem = shell === undefined ? copyAttributes(heirs) : undefined;
    const code = 'router.file.attributes' satisfies RouterLogCodeName;
    const files = `${first}${others.length > 0 ? ', or another file of the rule,' : ''}`;
    if (problem !== undefined)
      log('warn', `${files} may have lost its ACL or extended attributes: ${problem}`, { code, type: name });
  }

  #sparesOf({ root, target }: Place): Spares {
    return this.#spares.in(root, this.#homeOf(dirname(target)));
  }

  /** The spares of a subfolder that may come and go lie above it. */
  #homeOf(folder: string): string {
    return cached(this.#homes, folder, () => (this.#made.has(folder) ? this.#homeOf(dirname(folder)) : folder));
  }
}

const foldersOf = (path: string, { rootOf }: Layout): readonly string[] => foldersTo(rootOf(path) ?? path, path);

function about<Result>(path: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw namingFile(error, path);
  }
}

/** A mount point cannot be replaced. If this write is interrupted, the agent repairs the file from its saved copy. */
function overwrite({ root, target, wanted }: Arrival): void {
  const { uid, gid } = permittedOwner(wanted.uid, wanted.gid);
  const open = (entry: string): number => openSync(entry, constants.O_RDWR | constants.O_NOFOLLOW);
  withDescriptor(reach(root, target, open), (file) => {
    assert(wanted.bytes !== undefined);
    const held = fstatSync(file);
    if (![-1, held.uid].includes(uid) || ![-1, held.gid].includes(gid)) fchownSync(file, uid, gid);
    if ((held.mode & 0o7777) !== wanted.mode) fchmodSync(file, wanted.mode);
    // Truncating last keeps the blocks, which the earlier text needs again if the disk is full.
    writeFileSync(file, wanted.bytes);
    ftruncateSync(file, wanted.bytes.length);
    fsyncSync(file);
  });
}

/**
 * Removes the spares beside `paths`, except those from which `kept` could return.
 * @param kept only the files that differ from those in place
 */
export function removeSpares(rule: string, layout: Layout, paths: Iterable<string>, kept: readonly FileSet[]): void {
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
  const folders = new SpareFolders(rule);
  const all = new Set<Spares>();
  for (const path of paths) {
    const { root, target } = placeOf(path, layout);
    for (const folder of [root ?? dirname(target), ...foldersOf(path, layout)]) all.add(folders.in(root, folder));
  }
  for (const spares of all) spares.keepOnly(ids);
}
