/** Opens text in the operator's editor. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { readTextFile } from '../../messaging/files/text-file.js';
import { makeTemporaryFolder } from '../../messaging/files/work-folder.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';

/** The private file of one edit. It stays until it is discarded, so the edit survives even if this process is killed. */
export class EditFile {
  readonly path: string;
  readonly #original: string;
  /** True while the file may hold work that `edit` has not returned. */
  #isUnread = false;

  constructor(fileName: string, original: string) {
    this.path = resolve(makeTemporaryFolder('quorate-edit-'), fileName);
    this.#original = original;
  }

  get isChanged(): boolean {
    return tryOr(() => ![this.#original, ''].includes(readFileSync(this.path, 'utf8')), existsSync(this.path));
  }

  /** Returns the text that the editor has saved. After a failure, the next call opens the file as it was left. */
  async edit(text: string, env: NodeJS.ProcessEnv): Promise<string> {
    const editor = env['VISUAL'] || env['EDITOR'] || 'vi';
    if (!this.#isUnread || !this.isChanged) writeFileSync(this.path, text, { mode: 0o600 });
    this.#isUnread = true;
    // A shell starts the editor, because $EDITOR may contain arguments. The file name is a quoted parameter, so the shell does
    // not interpret it.
    const child = spawn('/bin/sh', ['-c', `${editor} "$0"`, this.path], { stdio: 'inherit' });
    const [code, signal] = await once(child, 'exit');
    if (code !== 0)
      throw new QuorateError(
        'not-confirmed',
        `the editor (${editor}) failed with ${signal ?? `exit code ${code}`}; nothing was changed`,
        { remedy: 'To use another editor: EDITOR=nano quorate model edit ...' },
      );
    const saved = readTextFile(this.path, { what: 'the edited file' });
    this.#isUnread = false;
    // Emptying the file cancels this run of the editor, not the work of earlier ones.
    if (saved.trim() === '') writeFileSync(this.path, text);
    return saved;
  }

  discard(): void {
    rmSync(dirname(this.path), { recursive: true, force: true });
  }

  /** Ends an edit that was not stored, and returns whether its file has changes. Other files in its folder stay too. */
  keepIfChanged(): boolean {
    if (this.isChanged) return true;
    if (tryOr(() => readdirSync(dirname(this.path)), []).length <= 1) this.discard();
    return false;
  }
}
