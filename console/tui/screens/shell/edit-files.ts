/** The files of the edits that a console has not stored yet. */
import { EditFile } from '../../../local/editor.js';

export class EditFiles {
  readonly #byDialog = new Map<number, EditFile>();

  edit(dialog: number, fileName: string, text: string): Promise<string> {
    const file = this.#byDialog.get(dialog) ?? new EditFile(fileName, text);
    this.#byDialog.set(dialog, file);
    return file.edit(text, process.env);
  }

  /** Undefined if the editor has saved no change. */
  pathOf(dialog: number): string | undefined {
    const file = this.#byDialog.get(dialog);
    return file?.isChanged ? file.path : undefined;
  }

  discard(path: string): void {
    for (const file of this.#byDialog.values()) if (file.path === path) file.discard();
  }

  /** Returns the files that stay. */
  close(): readonly string[] {
    return [...this.#byDialog.values()].filter((file) => file.keepIfChanged()).map(({ path }) => path);
  }
}
