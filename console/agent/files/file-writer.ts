/** Writes files with their mode, their owner and the attributes of those that they replace. */

import assert from 'node:assert';
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lchownSync,
  openSync,
  promises,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import type { RouterLogCodeName } from '../../../messaging/clients/router/log-codes.js';
import { withDescriptor } from '../../../messaging/files/atomic-file.js';
import { ignoringErrors, tryOr } from '../../../messaging/util/try-or.js';
import type { FilesContext } from '../commands/commands.js';
import { type AttributePair, copyAttributes } from './attributes.js';
import { FileNotes } from './file-notes.js';
import { type FileSet, type FileVersion, isSameVersion, openUnfollowed, permittedOwner } from './file-version.js';
import { type Layout, type Place, placeOf, reach, withPathInError } from './folder.js';

export interface Move extends Place {
  /** The path as the rule names it, with links unresolved. */
  readonly path: string;
  readonly wanted: FileVersion | null;
  readonly present: FileVersion | null;
}

export type Arrival = Move & { readonly wanted: FileVersion };

/** Each file of a batch takes two descriptors. */
const batchFilesMax = 200;

const batchesOf = <Item>(all: readonly Item[]): readonly (readonly Item[])[] =>
  Array.from({ length: Math.ceil(all.length / batchFilesMax) }, (_, at) =>
    all.slice(at * batchFilesMax, (at + 1) * batchFilesMax),
  );

export class FileWriter {
  readonly #context: FilesContext;
  readonly #layout: Layout;
  readonly #present: FileSet;
  readonly #deleted: FileNotes;
  readonly #originals: FileNotes;

  constructor(context: FilesContext, layout: Layout, present: FileSet) {
    this.#context = context;
    this.#layout = layout;
    this.#present = present;
    this.#deleted = new FileNotes(context.folder, 'deleted');
    this.#originals = new FileNotes(context.folder, 'originals');
  }

  /** Records the metadata of the present files at these paths. Errors, such as a full disk, are ignored. */
  note(paths: readonly string[], of: 'deleted' | 'originals'): void {
    const notes = of === 'deleted' ? this.#deleted : this.#originals;
    for (const batch of batchesOf(paths.filter((path) => this.#present[path]?.link === undefined))) {
      const open: number[] = [];
      const opened = (descriptor: number): number => {
        open.push(descriptor);
        return descriptor;
      };
      const pairOf = (path: string): AttributePair => {
        const [{ root, target }, present] = [placeOf(path, this.#layout), this.#present[path]];
        assert(present);
        return [opened(reach(root, target, openUnfollowed)), opened(notes.note(path, present))];
      };
      ignoringErrors(() => {
        const pairs = batch.map(pairOf);
        this.#inherit(pairs, batch);
        for (const [, note] of pairs) fchmodSync(note, 0o600);
        notes.forgetOldest();
      });
      for (const each of open) closeSync(each);
    }
  }

  /** Opens the file from which a new file inherits its attributes. A restored original gets its own attributes from its note. */
  #openFormer({ root, path, target, wanted, present }: Arrival): number | undefined {
    const isOriginal = isSameVersion(wanted, this.#originals.versionOf(path));
    if (isOriginal && wanted.sha256 !== present?.sha256) return this.#originals.open(path);
    return present && present.link === undefined
      ? reach(root, target, openUnfollowed)
      : (this.#deleted.open(path) ?? this.#originals.open(path));
  }

  /**
   * The shipped unit forbids the setuid and setgid bits. Failing to set them only logs a warning, so that an original can still
   * be restored.
   */
  #setMode(descriptor: number, { path, wanted: { mode } }: Arrival): void {
    fchmodSync(descriptor, mode & 0o777);
    if (mode <= 0o777 || tryOr(() => fchmodSync(descriptor, mode) ?? true, false)) return;
    const { log, name } = this.#context;
    const code = 'router.file.attributes' satisfies RouterLogCodeName;
    log('warn', `the agent may not give ${path} its mode ${mode.toString(8)} again; run chmod`, { code, type: name });
  }

  /** The files of a batch share one run of `cp`, and are synced together. */
  async write(moves: readonly Arrival[], entryOf: (move: Arrival) => string): Promise<void> {
    for (const move of moves) writeLink(move, entryOf);
    for (const batch of batchesOf(moves.filter(({ wanted }) => wanted.link === undefined))) {
      const files: (readonly [Arrival, promises.FileHandle])[] = [];
      const pairs: AttributePair[] = [];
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
            if (former !== undefined) pairs.push([former, file.fd]);
          } catch (error) {
            throw withPathInError(error, target);
          }
        }
        this.#inherit(
          pairs,
          batch.map(({ path }) => path),
        );
        for (const [move, file] of files) this.#setMode(file.fd, move);
        await Promise.all(files.map(([, file]) => file.sync()));
      } finally {
        for (const [former] of pairs) closeSync(former);
        await Promise.all(files.map(([, file]) => file.close()));
      }
    }
  }

  #inherit(pairs: readonly AttributePair[], [first, ...others]: readonly string[]): void {
    const { shell, log, name } = this.#context;
    // A replaced shell, as in a simulation, means that no real program may be started.
    const problem = shell === undefined ? copyAttributes(pairs) : undefined;
    const code = 'router.file.attributes' satisfies RouterLogCodeName;
    const files = `${first}${others.length > 0 ? ', or another file of the rule,' : ''}`;
    if (problem !== undefined)
      log('warn', `${files} may have lost its ACL or extended attributes: ${problem}`, { code, type: name });
  }
}

/** Does nothing for a regular file. A link becomes durable with the folder into which it is renamed. */
function writeLink(move: Arrival, entryOf: (move: Arrival) => string): void {
  const { link, ...wanted } = move.wanted;
  if (link === undefined) return;
  try {
    const [entry, { uid, gid }] = [entryOf(move), permittedOwner(wanted.uid, wanted.gid)];
    symlinkSync(link, entry);
    lchownSync(entry, uid, gid);
  } catch (error) {
    throw withPathInError(error, move.target);
  }
}

/**
 * Writes a file in place, because a mount point cannot be replaced by a rename. If this write is interrupted, the agent repairs
 * the file from its saved copy.
 */
export function overwrite({ root, target, wanted }: Arrival): void {
  const { uid, gid } = permittedOwner(wanted.uid, wanted.gid);
  const open = (entry: string): number => openSync(entry, constants.O_RDWR | constants.O_NOFOLLOW);
  withDescriptor(reach(root, target, open), (file) => {
    assert(wanted.bytes !== undefined);
    const held = fstatSync(file);
    if (![-1, held.uid].includes(uid) || ![-1, held.gid].includes(gid)) fchownSync(file, uid, gid);
    if ((held.mode & 0o7777) !== wanted.mode) fchmodSync(file, wanted.mode);
    // Truncate last, so that the file keeps its disk blocks. On a full disk, they are needed to restore the earlier text.
    writeFileSync(file, wanted.bytes);
    ftruncateSync(file, wanted.bytes.length);
    fsyncSync(file);
  });
}
