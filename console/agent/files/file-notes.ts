/**
 * Remembers the mode, the owner and the attributes of files that are no longer on the disk, so that each can be restored as it
 * was. A note is a file: its text is the version, and its own attributes are those of the noted file. If a note is lost, only
 * this metadata is lost.
 */
import { mkdirSync, openSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseOrUndefined, tryOr } from '../../../messaging/util/try-or.js';
import { type FileVersion, fileVersionSchema, sha256Of } from './file-version.js';

const notesMax = 20_000;

export class FileNotes {
  readonly #folder: string;

  /** @param of which files are noted: those that the agent has deleted, or the originals of those that it has taken over */
  constructor(recordFolder: string, of: 'deleted' | 'originals') {
    this.#folder = join(recordFolder, 'notes', of);
  }

  /** The noted version, without its bytes. */
  versionOf(path: string): FileVersion | undefined {
    const text = this.#has(path) ? tryOr(() => readFileSync(this.#noteOf(path), 'utf8'), '') : undefined;
    return text === undefined ? undefined : fileVersionSchema.safeParse(parseOrUndefined(text)).data;
  }

  /** The descriptor of the note, from which the attributes can be copied. */
  open(path: string): number | undefined {
    return this.#has(path) ? tryOr(() => openSync(this.#noteOf(path), 'r'), undefined) : undefined;
  }

  /** Returns the descriptor of the new note, to which the attributes must still be copied. */
  note(path: string, { sha256, mode, uid, gid }: FileVersion): number {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    rmSync(this.#noteOf(path), { force: true });
    writeFileSync(this.#noteOf(path), JSON.stringify({ sha256, mode, uid, gid }), { mode: 0o600 });
    return openSync(this.#noteOf(path), 'r+');
  }

  forgetOldest(): void {
    const notes = readdirSync(this.#folder).map((name) => join(this.#folder, name));
    if (notes.length <= notesMax) return;
    const dated = notes.map((note) => ({ note, atMs: statSync(note).mtimeMs }));
    for (const { note } of dated.sort((one, other) => other.atMs - one.atMs).slice(notesMax)) rmSync(note);
  }

  #has(path: string): boolean {
    return tryOr(() => statSync(this.#noteOf(path), { throwIfNoEntry: false }), undefined) !== undefined;
  }

  #noteOf(path: string): string {
    return join(this.#folder, sha256Of(path).slice(0, 32));
  }
}
