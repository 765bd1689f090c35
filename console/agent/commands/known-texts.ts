/** Reads the texts that the output of a rule's command could quote, and sorts them by who may read them. */
import { globSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { withMasks } from '../../../messaging/util/masks.js';
import { textsIn } from '../../../messaging/util/private-keys.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { FileSet } from '../files/file-version.js';
import { isBelow } from '../files/folder.js';
import type { KnownTexts } from './private-text.js';

export interface Sources {
  /** The newest data of the rule, and the files that it gave, which may not be in place yet. */
  readonly data: unknown;
  readonly rendered: FileSet;
  /** The files of all rules. */
  readonly paths: readonly string[];
  readonly commands: readonly string[];
  /** Where relative paths begin. */
  readonly directory: string;
  /** The agent's folder, whose copies are private whatever their originals are. */
  readonly ownFolder: string;
  /** Further secrets, such as those in the environment. */
  readonly secrets?: readonly string[];
}

const barePaths = /[\w@+.*-]{0,255}[/.][\w@+./*-]{1,4096}/g;
const quotedPaths = /(?<=["'])[^"'\n/]{0,255}\/[^"'\n]{1,4096}(?=["'])/g;
const namedFilesMax = 200;
const foldersMax = 16;
const fileBytesMax = 4 * 1024 * 1024;

/** Whether other users cannot read a file with this mode at this path. */
export function isPrivateFile(path: string, mode: number): boolean {
  const isClosed = (folder: string): boolean =>
    (tryOr(() => statSync(folder).mode, 0o001) & 0o001) === 0 ||
    (dirname(folder) !== folder && isClosed(dirname(folder)));
  return (mode & 0o004) === 0 || isClosed(dirname(tryOr(() => realpathSync(path), resolve(path))));
}

/** A template's words explain an error. But operators cannot read a site's files, so a password stays one in a readable file. */
const withoutPasswords = (text: string): string =>
  /\s/.test(text.trim())
    ? withMasks(text).replaceAll(/\w{6,}/g, (word) => (/\d|[a-z]{16}/i.test(word) ? '' : word))
    : '';

/** The label of a key is in every such file, and in the message about a key that does not fit. */
const pemLabels = /-----BEGIN [A-Z ]+-----/g;

/** Follows the paths that the output, the commands and the files name, as a script or an `include` does. */
export function knownTexts(said: string, sources: Sources): KnownTexts {
  const { data, rendered, paths, commands, directory, ownFolder, secrets = [] } = sources;
  const open = [textsOf(withMasks(data)), ...commands];
  const hidden = [textsOf(data), ...secrets];
  const written = new Set([...Object.keys(rendered), ...paths]);
  const named = new Set<string>();
  const isOther = (path: string): boolean => !written.has(path) && !named.has(path) && !isBelow(ownFolder, path);
  const follow = (text: string): void => {
    const names = new Set([...text.matchAll(barePaths), ...text.matchAll(quotedPaths)].map(([name]) => name));
    // A relative path may begin at a folder that the same text names, as after `cd`.
    const folders = [directory, '.', ...[...names].filter(isFolder).slice(0, foldersMax)];
    for (const name of names)
      for (const path of [...new Set(folders.map((folder) => resolve(folder, name)))].flatMap(matching)) {
        if (named.size >= namedFilesMax) return;
        if (isOther(path) && isReadable(path)) named.add(path);
      }
  };
  // A file that `render` wrote may have a secret from a private file, so it never makes a text open.
  const add = (path: string, mode: number, text: string): void => {
    const isPrivate = isPrivateFile(path, mode);
    // A script has its own messages, and the names of the programs that it runs.
    const isScript = (mode & 0o100) !== 0 && text.startsWith('#!');
    if (isPrivate) hidden.push(text);
    if ((isScript || !isPrivate) && !written.has(path)) open.push(withoutPasswords(text));
    else open.push(...(text.match(pemLabels) ?? []));
    if (!text.includes('\0')) follow(text);
  };
  const read = (path: string): void => {
    if (isReadable(path)) tryOr(() => add(path, statSync(path).mode, readFileSync(path, 'utf8')), undefined);
  };
  for (const text of [said, ...commands]) follow(text);
  for (const [path, version] of Object.entries(rendered))
    if (version) add(path, version.mode, String(version.bytes ?? ''));
  for (const path of written) read(path);
  for (const path of named) read(path);
  return { open: inBothCases([...open, ...written, ...named, ownFolder]), hidden: inBothCases(hidden) };
}

/** nginx, for one, quotes a name in lower case. */
const inBothCases = (texts: readonly string[]): string =>
  texts.flatMap((text) => [text, text.toLowerCase()]).join('\n');

const isFolder = (name: string): boolean => /^\/\w/.test(name) && tryOr(() => statSync(name).isDirectory(), false);

/** Expands the pattern of an `include`. One that could search a whole disk is left out. */
function matching(path: string): readonly string[] {
  const isPattern = /^\/[^*]+\/([^*]*\*(?!\*)){1,2}[^*]*$/.test(path) && !/^\/(proc|sys)\//.test(path);
  return isPattern ? tryOr(() => globSync(path), []) : [path];
}

/** The files of /proc and /sys have no size, and reading one may block. */
function isReadable(path: string): boolean {
  const found = tryOr(() => statSync(path, { throwIfNoEntry: false }), undefined);
  return found?.isFile() === true && found.size > 0 && found.size <= fileBytesMax && !path.startsWith('/sys/');
}

const textsOf = (data: unknown): string => [JSON.stringify(data), ...textsIn(data)].join('\n');
