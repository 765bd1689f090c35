/** The rules for the names in a delivered folder, which `!folder` and the agent share. Pure. */
import { folderFilesMax } from '../../messaging/contents/blocks.js';
import { visibleLine } from '../../messaging/util/escapes.js';
import { formatCount } from '../../messaging/util/words.js';
import { shortened } from '../../messaging/wire/kinds/document.js';

/** The number of names in a path, including that of the file. */
export const folderDepthMax = 8;
const nameBytesMax = 255;
/** The hidden folder in which the agent writes the new files of a rule, and keeps the replaced ones. */
export const spareFolderOf = (rule: string): string => `.quorate-${rule}~`;
export const isSpareFolder = (name: string): boolean => /^\.quorate-.*~$/.test(name);
/** An agent of 0.12.0 writes each file under this name. */
const temporaryName = '.quorate-new';

const quoted = (path: string): string => `"${visibleLine(shortened(path))}"`;

/** Why these relative paths cannot be the files of one folder; undefined if they can. */
export function namesProblem(paths: readonly string[]): string | undefined {
  if (paths.length > folderFilesMax)
    return `it has ${formatCount(paths.length)} files; the limit is ${formatCount(folderFilesMax)}`;
  const files = new Set(paths);
  if (files.size < paths.length) return 'it has a name twice';
  const spellings = new Map<string, string>();
  for (const path of paths) {
    const names = path.split('/');
    const problem = pathProblem(names);
    if (problem !== undefined) return `the name ${quoted(path)} ${problem}`;
    for (const part of names.map((_name, at) => names.slice(0, at + 1).join('/'))) {
      const folded = part.normalize('NFC').toUpperCase().toLowerCase().normalize('NFC');
      const other = spellings.get(folded) ?? part;
      if (other !== part) return `the names ${quoted(other)} and ${quoted(part)} differ only in case or Unicode form`;
      if (part !== path && files.has(part)) return `${quoted(part)} is both a file and a folder`;
      spellings.set(folded, part);
    }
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
