/**
 * Recognises what an incomplete checkout or a failed generator leaves behind: pointers of Git LFS, empty files and empty
 * folders. Delivering them would replace the real content on the sites. Pure.
 */
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../../messaging/wire/kinds/document.js';
import type { SuspectFile } from '../../../formats/yaml/file-tag.js';
import { type DataPath, valueAt, valuesLike } from '../../../model-files/data-paths.js';

export interface SuspectValue extends SuspectFile {
  /** The path of the value of `!file` or `!folder`, within the config's data. */
  readonly path: DataPath;
  /** `FILE:LINE` of that value. */
  readonly place: string;
}

const lfsPointer = /^\ufeff?version https:\/\/\S+\/spec\/v1\r?\n(?:ext-.*\r?\n)*oid sha256:/;
const isPointer = (value: unknown): boolean => typeof value === 'string' && lfsPointer.test(value);
const isBlank = (value: unknown): boolean => typeof value === 'string' && value.trim() === '';
const hasContent = (value: unknown): boolean => typeof value === 'string' && !isBlank(value);

export function suspicionOf(text: string): SuspectFile['type'] | undefined {
  if (isPointer(text)) return 'pointer';
  return isBlank(text) ? 'blank' : undefined;
}

const pointerProblem = 'is a pointer of Git LFS, not the file itself';
const pointerRemedy = 'Run `git lfs pull`. In a pipeline, turn on LFS for the checkout.';
export const emptyFolderRemedy =
  'If it is a submodule, run `git submodule update --init`. If it is meant to be empty, put a file .gitkeep into it.';

/**
 * Refuses an entity file that is a Git LFS pointer.
 * @throws QuorateError with the given code
 */
export function refusePointer(text: string, where: string, code: 'invalid-config' | 'import-invalid'): void {
  if (isPointer(text)) throw new QuorateError(code, `${where} ${pointerProblem}`, pointerRemedy);
}

/**
 * Refuses the first suspect value that would be new in the model. Returns warnings for the suspect values that are already
 * stored.
 * @param stored the versions of the data that the model holds
 * @throws QuorateError `invalid-config`
 */
export function checkSuspects(
  data: unknown,
  suspects: readonly SuspectValue[],
  stored: readonly unknown[],
): readonly string[] {
  return suspects.flatMap(({ type, name, place, path: outer, key }) => {
    const refusal = (problem: string, remedy: string) =>
      new QuorateError('invalid-config', `${place}: ${name} ${problem}; nothing was changed`, remedy);
    if (type === 'ignored') {
      const hasIt = (files: unknown) =>
        isJsonMap(files) && Object.keys(files).some((each) => `${each}/`.startsWith(`${key}/`));
      if (valuesLike(stored, outer).some(hasIt))
        throw refusal(
          'is ignored by git, but the config has it now',
          'To keep it, add it with `git add --force`. To remove it from the sites, delete the file.',
        );
      return `${name} is left out, because git ignores it`;
    }
    if (type === 'folder') {
      const prefix = key === undefined ? '' : `${key}/`;
      const lacksIt = (files: unknown) =>
        isJsonMap(files) && !Object.keys(files).some((each) => each.startsWith(prefix));
      if (!valuesLike(stored, outer).some(lacksIt)) throw refusal('is an empty folder', emptyFolderRemedy);
      return `${name} is an empty folder. ${emptyFolderRemedy}`;
    }
    const path = key === undefined ? outer : [...outer, key];
    const before = valuesLike(stored, path);
    if (type === 'pointer') {
      if (!before.includes(valueAt(data, path))) throw refusal(pointerProblem, pointerRemedy);
      return `${name} ${pointerProblem}; run \`git lfs pull\``;
    }
    const growthOf = (test: (value: unknown) => boolean): number =>
      valuesLike([data], path).filter(test).length - before.filter(test).length;
    if (growthOf(isBlank) <= 0 || growthOf(hasContent) >= 0) return [];
    throw refusal(
      'had content, and is now empty',
      `Check the program that wrote it. If it is meant to be empty, write a comment line into it, or ${key === undefined ? 'write "" in place of the tag !file' : 'delete it'}.`,
    );
  });
}
