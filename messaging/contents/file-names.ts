/** The rules for the names in a delivered folder, which `!folder` and the agent share. Pure. */

import { visibleLine } from '../util/escapes.js';
import { formatCount } from '../util/words.js';
import { shortened } from '../wire/kinds/document.js';
import { folderFilesMax } from './blocks.js';

/** The maximum number of names in a path, including the file's own name. */
export const folderDepthMax = 32;
const nameBytesMax = 255;
/** The hidden folder in which the agent writes the new files of a rule, and keeps the replaced ones. */
export const spareFolderOf = (rule: string): string => `.quorate-${rule}~`;
export const isSpareFolder = (name: string): boolean => /^\.quorate-.*~$/.test(name);
/** Reserved, because an agent of 0.12.0 uses this name for its temporary files. */
const temporaryName = '.quorate-new';

const quoted = (path: string): string => `"${visibleLine(shortened(path))}"`;

/** Why these relative paths cannot be the files of one folder; undefined if they can. */
export function namesProblem(paths: readonly string[]): string | undefined {
  if (paths.length > folderFilesMax)
    return `it has ${formatCount(paths.length)} files; the limit is ${formatCount(folderFilesMax)}`;
  const files = new Set(paths);
  if (files.size < paths.length) return 'it has a name twice';
  for (const path of paths) {
    const problem = pathProblem(path.split('/'));
    if (problem !== undefined) return `the name ${quoted(path)} ${problem}`;
    const both = partsOf(path).find((part) => part !== path && files.has(part));
    if (both !== undefined) return `${quoted(both)} is both a file and a folder`;
  }
  return collision(paths, (path) => path.normalize('NFC'), 'Unicode form');
}

/** Describes the first two paths, or parent folders, that a case-insensitive file system cannot tell apart. */
export const caseCollision = (paths: Iterable<string>): string | undefined =>
  collision(paths, (path) => path.normalize('NFC').toUpperCase().toLowerCase().normalize('NFC'), 'case');

const partsOf = (path: string): readonly string[] =>
  path.split('/').map((_name, at, names) => names.slice(0, at + 1).join('/'));

function collision(paths: Iterable<string>, fold: (path: string) => string, what: string): string | undefined {
  const spellings = new Map<string, string>();
  for (const path of paths)
    for (const part of partsOf(path)) {
      const other = spellings.getOrInsertComputed(fold(part), () => part);
      if (other !== part) return `the names ${quoted(other)} and ${quoted(part)} differ only in ${what}`;
    }
  return undefined;
}

function pathProblem(names: readonly string[]): string | undefined {
  if (names.some((name) => ['', '.', '..'].includes(name))) return 'is not a plain path within the folder';
  if (names.length > folderDepthMax) return `is more than ${folderDepthMax} levels deep`;
  if (names.some((name) => /\p{Cc}/u.test(name) || !name.isWellFormed())) return 'has a control character';
  if (names.some((name) => Buffer.byteLength(name) > nameBytesMax)) return `has more than ${nameBytesMax} bytes`;
  return names.some((name) => name === temporaryName || isSpareFolder(name)) ? 'is reserved for the agent' : undefined;
}
