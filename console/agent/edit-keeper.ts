/** Replaces the files of a rule, and first copies any contents that the agent has not written itself. */
import { existsSync, promises } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RouterLogCodeName } from '../../messaging/clients/router/log-codes.js';
import { replaceFile } from '../../messaging/files/atomic-file.js';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { copyAttributes } from './attributes.js';
import type { RuleContext } from './commands.js';
import { differingPaths, type FileSet, type FileVersion, type Inherit, readSet, writeVersion } from './file-version.js';
import type { RuleFolder } from './folder.js';
import { lostPath, withContents } from './record.js';

export const editsKeptMax = 20;

export class EditKeeper {
  readonly folder: string;
  readonly #context: RuleContext;
  readonly #ruleFolder: RuleFolder | undefined;
  /** The sets that the agent may have left on the disk. A file that is in none of them is saved as an original. */
  expected: readonly FileSet[] = [];

  constructor(context: RuleContext, ruleFolder?: RuleFolder) {
    this.#ruleFolder = ruleFolder;
    this.#context = context;
    this.folder = join(context.folder, 'edits');
  }

  /** Makes the next write copy these files, whatever they contain. */
  distrust(files: FileSet): void {
    this.expected = [Object.fromEntries(Object.keys(files).map((path) => [path, null]))];
  }

  /** Replaces nothing if a saved copy is lost, or an edit cannot be copied. @param made the agent's own subfolders */
  async write(files: FileSet, made: readonly string[] = []): Promise<void> {
    const complete = await withContents(this.#context.folder, files);
    if (lostPath(complete)) throw new Error(`the saved copy of ${lostPath(complete)} is missing or damaged`);
    const present = await readSet(Object.keys(files), this.#ruleFolder);
    const paths = differingPaths(files, present);
    const time = new Date(Date.now()).toISOString().replaceAll(/[-:]/g, '');
    for (const path of paths) {
      const { bytes, sha256 } = present[path] ?? {};
      const known = this.expected.filter((each) => path in each);
      if (bytes !== undefined && known.length > 0 && known.every((each) => each[path]?.sha256 !== sha256))
        await this.#keep(join(this.folder, time, path), bytes);
    }
    this.expected = [present, files];
    // A file may take the place of a folder, and a folder that of a file.
    for (const path of paths) if (!complete[path]) await this.#replace(path, null);
    await this.#ruleFolder?.tidy(files, made);
    for (const path of paths) if (complete[path]) await this.#replace(path, complete[path]);
    this.expected = [files];
  }

  /** Copies originals that cannot return to their place. Unlike edits, they are never deleted. */
  async keepOriginals(files: FileSet, { onlyNew = false } = {}): Promise<void> {
    const { folder, log, name } = this.#context;
    for (const [path, version] of Object.entries(await withContents(folder, files))) {
      if (version?.bytes === undefined) continue;
      const copy = join(folder, 'originals', version.sha256.slice(0, 12), path);
      if (onlyNew && existsSync(copy)) continue;
      await replaceFile(copy, [version.bytes]);
      const code = 'router.file.original' satisfies RouterLogCodeName;
      log('warn', `the original of ${path} was not put back, and is kept as ${copy}`, { code, type: name });
    }
  }

  #replace(path: string, version: FileVersion | null): Promise<void> {
    const folder = this.#ruleFolder;
    return folder?.has(path) ? folder.write(path, version, this.#inherit) : writeVersion(path, version, this.#inherit);
  }

  readonly #inherit: Inherit = (from, descriptor, path) => {
    const { shell, log, name } = this.#context;
    // An agent with a shell of its own starts no real programs.
    const problem = shell === undefined ? copyAttributes(from, descriptor) : undefined;
    const code = 'router.file.attributes' satisfies RouterLogCodeName;
    if (problem !== undefined)
      log('warn', `${path} may have lost its ACL or extended attributes: ${problem}`, { code, type: name });
  };

  async #keep(copy: string, bytes: Buffer): Promise<void> {
    makeDirectory(dirname(copy), 0o700);
    await replaceFile(copy, [bytes]);
    this.#context.log('info', `kept an edit by hand as ${copy}`, { type: this.#context.name });
    const times = (await promises.readdir(this.folder)).filter((name) => /^\d+T[\d.]+Z$/.test(name));
    // If the clock was set back, the new copy sorts first.
    const others = times.map((name) => join(this.folder, name)).filter((each) => !copy.startsWith(each));
    for (const old of others.sort().slice(0, 1 - editsKeptMax)) await promises.rm(old, { recursive: true });
  }
}
