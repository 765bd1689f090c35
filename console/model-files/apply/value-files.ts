/** The files that configs take as values with `!file`. No file outside the folders that `-f` has named is read. */
import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { readTextFile, reasonOf } from '../../../messaging/files/text-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { documentBytesMax } from '../../../messaging/wire/kinds/document.js';
import { type FileReader, fileTag, taggedPaths } from '../yaml/file-tag.js';
import { type YamlTree, yamlTree } from '../yaml/typed-yaml.js';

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
  return text.includes(fileTag) ? yamlTree(text) : undefined;
}

/**
 * Returns the files that hold entities: all but those that one of them takes as a value. A file with a mistyped path comes
 * first, because the file that it meant would otherwise be refused as entities before it.
 */
export function withoutValueFiles(files: readonly string[]): readonly FileWithEntities[] {
  const trees = new Map(files.filter(isInFolder).map((file) => [file, tryOr(() => treeWithTags(file), undefined)]));
  let open = [...trees].map(([file, tree]) => {
    const paths = tryOr(() => taggedPaths(tree?.documents ?? []), []);
    return { file, real: realPath(file), takes: paths.map((path) => realPath(beside(file, path))) };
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
    return (path) => {
      const { real, text } = readValue(file, path, this.#folders);
      this.#read.add(real);
      if (lfsPointer.test(text))
        this.#warnings.add(
          `${join(dirname(file), path)} is a pointer of Git LFS, not the file itself; run \`git lfs pull\``,
        );
      return text;
    };
  }

  hasReadIn(folder: string): boolean {
    const prefix = join(realPath(folder), sep);
    return this.#read.values().some((real) => real.startsWith(prefix));
  }

  get warnings(): readonly string[] {
    return [...this.#warnings];
  }
}

const lfsPointer = /^version https:\/\/\S+\/spec\/v1\r?\n(?:ext-.*\r?\n)*oid sha256:/;

function readValue(file: string, path: string, folders: readonly string[]): Record<'real' | 'text', string> {
  const name = isAbsolute(path) ? path : join(dirname(file), path);
  const refusal = (problem: string, remedy: string) => new QuorateError('invalid-config', `${name} ${problem}`, remedy);
  const relative = 'Give the path of a readable text file, relative to the YAML file.';
  const attempt = <Result>(look: () => Result): Result => {
    try {
      return look();
    } catch (error) {
      throw refusal(`cannot be read: ${reasonOf(error)}`, relative);
    }
  };
  if (isAbsolute(path)) throw refusal('is an absolute path', relative);
  const real = attempt(() => realpathSync.native(beside(file, path)));
  if (!folders.some((folder) => join(real, sep).startsWith(folder)))
    throw refusal(
      `leads outside the folder that -f has named, to ${real}`,
      'Move the file into that folder, or name a folder that contains both files.',
    );
  const stat = attempt(() => statSync(real));
  if (!stat.isFile()) throw refusal('is not a regular file', relative);
  const bytes = stat.size > documentBytesMax ? undefined : attempt(() => readFileSync(real));
  if (bytes !== undefined && (bytes.includes(0) || !isUtf8(bytes)))
    throw refusal(
      'is binary, or is not saved as UTF-8',
      "Save it as UTF-8. To deliver other bytes, encode the file with base64, and decode it in the agent's `render`.",
    );
  const text = bytes?.toString();
  if (text === undefined || Buffer.byteLength(JSON.stringify(text)) > documentBytesMax)
    throw refusal(
      `is too large: the data of a config holds ${documentBytesMax / 1024} KiB as JSON, where a line break, tab or quote takes two bytes`,
      'Split it into several files, each in a config of another type.',
    );
  return { real, text };
}
