/** Collects the texts that the output of a rule's command could quote, and divides them into public and private ones. */
import { globSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { withMasks } from '../../../messaging/util/masks.js';
import { textsIn } from '../../../messaging/util/private-keys.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { FileSet } from '../files/file-version.js';
import { isBelow } from '../files/folder.js';
import type { KnownTexts } from './private-text.js';

export interface Sources {
  /** The newest data of the rule, and the files rendered from it, which may not be installed yet. */
  readonly data: unknown;
  readonly rendered: FileSet;
  /** The files of all rules. */
  readonly paths: readonly string[];
  readonly commands: readonly string[];
  /** The folder against which relative paths are resolved. */
  readonly directory: string;
  /** The agent's own folder. It is not searched, because the copies in it are private even if their originals are public. */
  readonly ownFolder: string;
  /** Further secrets, such as those in the environment. */
  readonly secrets?: readonly string[];
}

const barePaths = /[\w@+.*-]{0,255}[/.][\w@+./*-]{1,4096}/g;
const quotedPaths = /(?<=["'])[^"'\n/]{0,255}\/[^"'\n]{1,4096}(?=["'])/g;
/** The file that an interpreter runs. With other options, such as `sh -n`, it may be a config that is only being checked. */
const interpretedPaths = /(?<![\w.-])(?:(?:ba|da|k|z)?sh|python[\d.]*|perl|ruby|node)(?: +-[eu]+)* +["']?([\w@+./-]+)/g;
const namedFilesMax = 200;
const foldersMax = 16;
const fileBytesMax = 4 * 1024 * 1024;

/**
 * Whether other users cannot read a file with this mode at this path.
 * @param closed remembers the folders that other users cannot enter, for a caller that asks about many files
 */
export function isPrivateFile(path: string, mode: number, closed = new Map<string, boolean>()): boolean {
  const isClosed = (folder: string): boolean =>
    closed.getOrInsertComputed(
      folder,
      () =>
        (tryOr(() => statSync(folder).mode, 0o001) & 0o001) === 0 ||
        (dirname(folder) !== folder && isClosed(dirname(folder))),
    );
  return (mode & 0o004) === 0 || isClosed(dirname(tryOr(() => realpathSync.native(path), resolve(path))));
}

/**
 * Returns a test that rules out most names that cannot lead to a file, without a system call for each. Configs have thousands
 * of words that look like relative paths, such as addresses and host names.
 */
function createPathTest(): (folder: string, name: string) => boolean {
  const listings = new Map<string, ReadonlySet<string> | undefined>();
  // Names are compared in lower case, because some file systems ignore the case.
  const list = (folder: string) =>
    tryOr(() => new Set(readdirSync(folder).map((name) => name.toLowerCase())), undefined);
  return (folder, name) => {
    const [first = ''] = name.split('/', 1);
    if (first === '' || first === '.' || name.includes('..') || /[^\w@+.-]/.test(first)) return true;
    return listings.getOrInsertComputed(folder, list)?.has(first.toLowerCase()) ?? true;
  };
}

/**
 * Removes likely passwords from the text of a readable file or a script. The other words may be shown, because they explain an
 * error. A password must stay hidden even in such a file, because operators have no access to a site's files.
 */
const withoutPasswords = (text: string): string =>
  /\s/.test(text.trim())
    ? withMasks(text).replaceAll(/\w{6,}/g, (word) => (/\d|[a-z]{16}/i.test(word) ? '' : word))
    : '';

/** A PEM label is no secret: every key file has one, and error messages about a wrong key quote it. */
const pemLabels = /-----BEGIN [A-Z ]+-----/g;

/** Also reads the files that are named in the output, in the commands or in other files, such as scripts and includes. */
export function knownTexts(said: string, sources: Sources): KnownTexts {
  const { data, rendered, paths, commands, directory, ownFolder, secrets = [] } = sources;
  const open = [...textsOf(withMasks(data)), ...commands];
  const hidden = [...textsOf(data), ...secrets];
  const written = new Set([...Object.keys(rendered), ...paths]);
  const named = new Set<string>();
  const isOther = (path: string): boolean => !written.has(path) && !named.has(path) && !isBelow(ownFolder, path);
  const [followed, closed, mayLeadToFile] = [new Set<string>(), new Map<string, boolean>(), createPathTest()];
  const pathsOf = (name: string, folders: readonly string[]): readonly string[] => {
    const paths = folders.filter((folder) => mayLeadToFile(folder, name)).map((folder) => resolve(folder, name));
    return paths.length === 0 ? paths : [...new Set(paths)].flatMap(matching);
  };
  // A path may be relative to a folder that the same text names, as after `cd`.
  const foldersFor = (names: readonly string[]) => [directory, '.', ...names.filter(isFolder).slice(0, foldersMax)];
  // Only the rule's commands count, so that the writer of a config cannot pass a private file off as a script.
  const interpreted = new Set(
    commands.flatMap((command) =>
      [...command.matchAll(interpretedPaths)].flatMap(([, name = '']) => pathsOf(name, foldersFor(namesIn(command)))),
    ),
  );
  const follow = (text: string): void => {
    if (followed.has(text)) return;
    followed.add(text);
    const names = namesIn(text);
    const folders = foldersFor(names);
    for (const name of names)
      for (const path of pathsOf(name, folders)) {
        if (named.size >= namedFilesMax) return;
        if (isOther(path) && isReadable(path)) named.add(path);
      }
  };
  // A rendered file may contain a secret from a private file, so its text never counts as public.
  const add = (path: string, mode: number, text: string): void => {
    const isPrivate = isPrivateFile(path, mode, closed);
    // Even a private script counts as public, because its messages and the programs that it runs appear in its output.
    const isScript = interpreted.has(path) || ((mode & 0o100) !== 0 && text.startsWith('#!'));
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

/** Some programs, such as nginx, quote names in lower case. Equal texts count once, because each is searched for every word. */
const inBothCases = (texts: readonly string[]): string =>
  [...new Set(texts.flatMap((text) => [text, text.toLowerCase()]))].join('\n');

const namesIn = (text: string): readonly string[] => [
  ...new Set([...text.matchAll(barePaths), ...text.matchAll(quotedPaths)].map(([name]) => name)),
];

const isFolder = (name: string): boolean => /^\/\w/.test(name) && tryOr(() => statSync(name).isDirectory(), false);

/** Expands the glob pattern of an `include`. A pattern that could search a whole disk is not expanded. */
function matching(path: string): readonly string[] {
  const isPattern = /^\/[^*]+\/([^*]*\*(?!\*)){1,2}[^*]*$/.test(path) && !/^\/(proc|sys)\//.test(path);
  return isPattern ? tryOr(() => globSync(path), []) : [path];
}

/** Excludes the files of /proc and /sys, which have no real size, because reading them may block. */
function isReadable(path: string): boolean {
  const found = tryOr(() => statSync(path, { throwIfNoEntry: false }), undefined);
  return found?.isFile() === true && found.size > 0 && found.size <= fileBytesMax && !path.startsWith('/sys/');
}

const textsOf = (data: unknown): readonly string[] => [JSON.stringify(data) ?? '', ...textsIn(data)];
