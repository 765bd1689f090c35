/** The files that configs take as values with `!file` and `!folder`. No file outside the folders that `-f` has named is read. */

import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { readTextFile, reasonOf } from '../../../messaging/files/text-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { dataBytesMax } from '../../../messaging/wire/kinds/document.js';
import { namesProblem } from '../formats/file-names.js';
import {
  type FileReader,
  mayHaveFileTags,
  type SuspectFile,
  type TaggedPath,
  type TaggedValue,
  taggedPaths,
} from '../yaml/file-tag.js';
import { type YamlTree, yamlTree } from '../yaml/typed-yaml.js';
import { suspicionOf } from './broken-checkout.js';
import { namesIn } from './value-folder.js';

const realPath = (path: string): string => tryOr(() => realpathSync.native(path), resolve(path));

/** `join` would remove a `..` that follows a link, unlike the system. */
const beside = (file: string, path: string): string => `${dirname(file)}${sep}${path}`;

/** False for standard input under any of its names, and for a pipe. */
function isInFolder(file: string): boolean {
  const isDescriptor = file === '-' || /^\/(?:dev\/(?:stdin$|fd\/)|proc\/)/.test(resolve(file));
  return !isDescriptor && tryOr(() => statSync(file).isFile(), false);
}

export interface FileWithEntities {
  readonly file: string;
  /** Present if the file had to be parsed to find its tags. */
  readonly tree?: YamlTree | undefined;
}

function treeWithTags(file: string): YamlTree | undefined {
  const text = readTextFile(file);
  return mayHaveFileTags(text) ? yamlTree(text) : undefined;
}

/** For a folder that cannot be listed, this is a path that does not exist. */
function takenBy(file: string, { tag, path }: TaggedPath): readonly string[] {
  const taken = beside(file, path);
  if (tag === '!file') return [taken];
  return tryOr(() => namesIn(taken), ['\0']).map((name) => `${taken}${sep}${name}`);
}

/**
 * Returns the files that hold entities: all but those that one of them takes as a value. A file with a mistyped path comes
 * first, because the file that it meant would otherwise be refused as entities before it.
 */
export function withoutValueFiles(files: readonly string[]): readonly FileWithEntities[] {
  const trees = new Map(files.filter(isInFolder).map((file) => [file, tryOr(() => treeWithTags(file), undefined)]));
  let open = [...trees].map(([file, tree]) => {
    const paths = tryOr(() => taggedPaths(tree?.documents ?? []), []);
    return { file, real: realPath(file), takes: paths.flatMap((each) => takenBy(file, each)).map(realPath) };
  });
  const mistyped = open.filter(({ takes }) => !takes.every((path) => existsSync(path))).map(({ file }) => file);
  const values = new Set<string>();
  // A tag within a value is only text, so begin with the files that no other file takes.
  for (;;) {
    const taken = new Set(open.flatMap(({ takes }) => takes));
    const certain = open.filter(({ real }) => !taken.has(real));
    if (certain.length === 0)
      return [...new Set([...mistyped, ...files])]
        .filter((file) => !values.has(realPath(file)))
        .map((file) => ({ file, tree: trees.get(file) }));
    for (const path of certain.flatMap(({ takes }) => takes)) values.add(path);
    open = open.filter(({ real }) => taken.has(real) && !values.has(real));
  }
}

/** Reads the values of one command, and remembers what it has read. */
export class ValueFiles {
  readonly #folders: readonly string[];
  readonly #read = new Set<string>();
  readonly #warnings = new Set<string>();

  /** @param named the operands of `-f` */
  constructor(named: readonly string[]) {
    this.#folders = named
      .filter((path) => path !== '-')
      .map((path) => join(realPath(isInFolder(path) ? dirname(path) : path), sep));
  }

  /** The reader for the tags of a file. */
  readerFor(file: string): FileReader | undefined {
    if (!isInFolder(file)) return undefined;
    return ({ tag, path }) => (tag === '!file' ? this.#file(file, path) : this.#folder(file, path));
  }

  #file(file: string, path: string, key?: string): TaggedValue & { readonly value: string } {
    const place = new Place(file, path, 'text file');
    const real = place.realWithin(this.#folders);
    const text = readText(place, real);
    this.#read.add(real);
    const type = suspicionOf(text);
    return { value: text, suspects: type === undefined ? [] : [{ type, name: place.name, key }] };
  }

  #folder(file: string, path: string): TaggedValue {
    const place = new Place(file, path, 'folder');
    const real = place.realWithin(this.#folders);
    if (!place.attempt(() => statSync(real)).isDirectory()) throw place.refusal('is not a folder');
    if (realPath(file).startsWith(join(real, sep)))
      throw place.refusal('contains the file that names it', 'Keep the delivered files in a subfolder of their own.');
    const enter = (name: string) => new Place(file, `${path}/${name}`, 'folder').realWithin(this.#folders);
    const bare: SuspectFile[] = [];
    const onBare = (key?: string) => bare.push({ type: 'folder', name: join(place.name, key ?? ''), key });
    const names = place.attempt(() => namesIn(real, enter, onBare));
    const problem = namesProblem(names);
    if (problem !== undefined) throw place.refusal(`cannot be delivered: ${problem}`, 'Rename, move or remove files.');
    if (names.length === 0 && bare.length === 0)
      this.#warnings.add(`${place.name} has no files, so agents remove all that they have written there`);
    this.#read.add(join(real, sep));
    const files = names.map((name) => ({ name, ...this.#file(file, `${path}/${name}`, name) }));
    return {
      value: Object.fromEntries(files.map(({ name, value }) => [name, value])),
      suspects: [...bare, ...files.flatMap(({ suspects }) => suspects)],
    };
  }

  /** Whether `!folder` has taken this folder, or one above it. */
  delivers(folder: string): boolean {
    const inner = join(realPath(folder), sep);
    return this.#read.values().some((real) => real.endsWith(sep) && inner.startsWith(real));
  }

  hasReadIn(folder: string): boolean {
    const prefix = join(realPath(folder), sep);
    return this.#read.values().some((real) => real.startsWith(prefix));
  }

  get warnings(): readonly string[] {
    return [...this.#warnings];
  }
}

/** A path after a tag, with the refusals that name it. */
class Place {
  readonly name: string;
  readonly #file: string;
  readonly #path: string;
  readonly #remedy: string;

  constructor(file: string, path: string, what: 'text file' | 'folder') {
    this.name = isAbsolute(path) ? path : join(dirname(file), path);
    this.#file = file;
    this.#path = path;
    this.#remedy = `Give the path of a readable ${what}, relative to the YAML file.${what === 'folder' ? ' Git keeps an empty folder only if it has a file .gitkeep.' : ''}`;
  }

  refusal(problem: string, remedy = this.#remedy): QuorateError {
    return new QuorateError('invalid-config', `${this.name} ${problem}`, remedy);
  }

  attempt<Result>(look: () => Result): Result {
    try {
      return look();
    } catch (error) {
      throw error instanceof QuorateError ? error : this.refusal(`cannot be read: ${reasonOf(error)}`);
    }
  }

  realWithin(folders: readonly string[]): string {
    if (isAbsolute(this.#path)) throw this.refusal('is an absolute path');
    const real = this.attempt(() => realpathSync.native(beside(this.#file, this.#path)));
    if (folders.some((folder) => join(real, sep).startsWith(folder))) return real;
    throw this.refusal(
      `leads outside the folder that -f has named, to ${real}`,
      'Move the file into that folder, or name a folder that contains both files.',
    );
  }
}

function readText(place: Place, real: string): string {
  const stat = place.attempt(() => statSync(real));
  if (!stat.isFile()) throw place.refusal('is not a regular file');
  const bytes = stat.size > dataBytesMax ? undefined : place.attempt(() => readFileSync(real));
  if (bytes !== undefined && (bytes.includes(0) || !isUtf8(bytes)))
    throw place.refusal(
      'is binary, or is not saved as UTF-8',
      "Save it as UTF-8. To deliver other bytes, encode the file with base64, and decode it in the agent's `render`.",
    );
  const text = bytes?.toString();
  if (text === undefined || Buffer.byteLength(JSON.stringify(text)) > dataBytesMax)
    throw place.refusal(
      `is too large: the data of a config holds ${dataBytesMax / 1024} KiB as JSON, where a line break, tab or quote takes two bytes`,
      'Split it into several files, each in a config of another type.',
    );
  return text;
}
