/** Saves copies of hand edits before they are overwritten, and of originals that can no longer be restored. */
import { existsSync, promises } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RouterLogCodeName } from '../../../messaging/clients/router/log-codes.js';
import { replaceFile } from '../../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../../messaging/files/make-directory.js';
import type { FilesContext } from '../commands/commands.js';
import { withContents } from '../record/record.js';
import type { FileSet } from './file-version.js';

export const editsKeptMax = 20;

export class EditKeeper {
  readonly folder: string;
  readonly #context: FilesContext;
  readonly #unreported: string[] = [];

  constructor(context: FilesContext) {
    this.#context = context;
    this.folder = join(context.folder, 'edits');
  }

  /** The copies that were made since the last call. */
  takeCopies(): readonly string[] {
    return this.#unreported.splice(0);
  }

  async keepEdits(edits: FileSet): Promise<void> {
    const folder = join(this.folder, new Date(Date.now()).toISOString().replaceAll(/[-:]/g, ''));
    if (Object.keys(edits).length === 0) return;
    for (const [path, version] of Object.entries(edits)) {
      const copy = join(folder, path);
      makeDirectory(dirname(copy), 0o700);
      await replaceFile(copy, [version?.bytes ?? '']);
      this.#context.log('info', `kept an edit by hand as ${copy}`, { type: this.#context.name });
      this.#unreported.push(copy);
    }
    const times = (await promises.readdir(this.folder)).filter((name) => /^\d+T[\d.]+Z$/.test(name));
    // Exclude the new copy from the pruning, because it sorts first if the clock was set back.
    const others = times.map((name) => join(this.folder, name)).filter((each) => each !== folder);
    for (const old of others.sort().slice(0, 1 - editsKeptMax)) await promises.rm(old, { recursive: true });
  }

  /** Copies originals that cannot return to their place. Unlike edits, they are never deleted. */
  async keepOriginals(files: FileSet, { onlyNew = false } = {}): Promise<void> {
    const { folder, log, name } = this.#context;
    for (const [path, version] of Object.entries(withContents(this.#context, files))) {
      if (version?.bytes === undefined) continue;
      const copy = join(folder, 'originals', version.sha256.slice(0, 12), path);
      if (onlyNew && existsSync(copy)) continue;
      await replaceFile(copy, [version.bytes]);
      const code = 'router.file.original' satisfies RouterLogCodeName;
      log('warn', `the original of ${path} is kept as ${copy}`, { code, type: name });
    }
  }
}
