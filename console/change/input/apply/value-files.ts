/** Reads the files that configs include with `!file` and `!folder`. It reads no file outside the folders given with `-f`. */

import { readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { type FolderEntry, fileBytesMax } from '../../../../messaging/contents/blocks.js';
import { buildFile, buildFolder } from '../../../../messaging/contents/build.js';
import { isText } from '../../../../messaging/contents/expand.js';
import { namesProblem } from '../../../../messaging/contents/file-names.js';
import { referenceValue } from '../../../../messaging/contents/references.js';
import { readTextFile, reasonOf } from '../../../../messaging/files/text-file.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { addBlock } from '../../../contents/known.js';
import { inlineBytesMax } from '../../../contents/stored-form.js';
import {
  type FileReader,
  mayHaveFileTags,
  type SuspectFile,
  type TaggedPath,
  type TaggedValue,
  taggedPaths,
} from '../../../formats/yaml/file-tag.js';
import { type YamlTree, yamlTree } from '../../../formats/yaml/typed-yaml.js';
import { suspicionOf } from './broken-checkout.js';
import { type CheckoutGap, GitStatus, refuseGap } from './git-status.js';
import {
  cachingFolderResolver,
  type FolderContext,
  type FolderListing,
  FolderProblem,
  listFolder,
} from './value-folder.js';

const realPath = (path: string): string => tryOr(() => realpathSync.native(path), resolve(path));

/**
 * Resolves a path relative to a file. It avoids `join`, which would collapse a `..` after a symbolic link, unlike the operating
 * system.
 */
const beside = (file: string, path: string): string => `${dirname(file)}${sep}${path}`;

/** Whether this is a regular file, so that relative paths can start from its folder. False for standard input and for a pipe. */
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

/** Finds and reads the included files for one command, and caches them. */
export class ValueFiles {
  readonly #folders: readonly string[];
  readonly #context: FolderContext & { readonly git: GitStatus };
  readonly #trees = new Map<string, { readonly tree: YamlTree | undefined }>();
  /** `#listings` and `#values` are keyed by real paths, because many configs may share a folder or a file. */
  readonly #listings = new Map<string, FolderListing>();
  readonly #values = new Map<string, StoredValue>();
  readonly #warnings = new Set<string>();

  /** @param named the operands of `-f` */
  constructor(named: readonly string[]) {
    this.#folders = named
      .filter((path) => path !== '-')
      .map((path) => join(realPath(isInFolder(path) ? dirname(path) : path), sep));
    this.#context = {
      git: new GitStatus(this.#folders, (sentence) => this.#warnings.add(sentence)),
      isInGivenFolders: (real) => this.#folders.some((folder) => join(real, sep).startsWith(folder)),
      realFolder: cachingFolderResolver(),
    };
  }

  /**
   * Separates the entity files from the files that they include with a tag. A file with a mistyped path in a tag is put first,
   * so that the typo is reported. Otherwise, the file that it meant to include would be parsed as entities, and fail first.
   */
  sort(files: readonly string[]): SortedFiles {
    const all = files.filter(isInFolder).map((file) => {
      const { tree } = this.#trees.getOrInsertComputed(file, () => ({
        tree: tryOr(() => treeWithTags(file), undefined),
      }));
      const takes = tryOr(() => taggedPaths(tree?.documents ?? []), []).map((each) => this.#includedPaths(file, each));
      return {
        file,
        real: realPath(file),
        takes: takes.flatMap((each) => each ?? []),
        isMistyped: takes.includes(undefined),
      };
    });
    const values = new Set<string>();
    // A tag inside an included file is only text, so begin with the files that no other file includes.
    for (let open = all; ;) {
      const taken = new Set(open.flatMap(({ takes }) => takes));
      const certain = open.filter(({ real }) => !isWithinAny(taken, real));
      if (certain.length === 0) break;
      for (const path of certain.flatMap(({ takes }) => takes)) values.add(path);
      open = open.filter(({ real }) => isWithinAny(taken, real) && !isWithinAny(values, real));
    }
    const ordered = [...new Set([...all.filter(({ isMistyped }) => isMistyped).map(({ file }) => file), ...files])];
    const isValue = (path: string): boolean => values.size > 0 && isWithinAny(values, realPath(path));
    const withEntities = ordered
      .filter((file) => !isValue(file))
      .map((file) => ({ file, tree: this.#trees.get(file)?.tree }));
    return { withEntities, isValue };
  }

  /**
   * The real paths that a tag includes: the file or folder, and the targets of its links that lie outside it. Undefined if it
   * cannot be read.
   */
  #includedPaths(file: string, { tag, path }: TaggedPath): readonly string[] | undefined {
    const find = (): readonly string[] => {
      const real = this.#realOf(new TagTarget(file, path, 'file'));
      if (tag === '!file') return [real];
      const sources = this.#listingOf(file, path, real).entries.flatMap((entry) => ('real' in entry ? entry.real : []));
      return [real, ...sources.filter((source) => !source.startsWith(real + sep))];
    };
    return tryOr(find, undefined);
  }

  /** The reader for the tags of a file. */
  readerFor(file: string): FileReader | undefined {
    if (!isInFolder(file)) return undefined;
    return ({ tag, path }) => {
      const place = new TagTarget(file, path, tag === '!file' ? 'file' : 'folder');
      const real = this.#realOf(place);
      const read = () =>
        tag === '!file' ? this.#storeFile(place, real) : this.#storeFolder(place, this.#listingOf(file, path, real));
      const { value, suspects } = this.#values.getOrInsertComputed(tag === '!file' ? real : join(real, sep), read);
      return { value, suspects: suspects.map((each) => ({ ...each, name: join(place.name, each.key ?? '') })) };
    };
  }

  #realOf(place: TagTarget): string {
    if (isAbsolute(place.path)) throw place.refusal('is an absolute path');
    const real = place.attempt(() => this.#context.realFolder(beside(place.file, place.path)));
    if (this.#context.isInGivenFolders(real)) return real;
    throw place.refusal(
      `leads outside the folder that -f has named, to ${real}`,
      'Move the file into that folder, or name a folder that contains both files.',
    );
  }

  #listingOf(file: string, path: string, real: string): FolderListing {
    const place = new TagTarget(file, path, 'folder');
    if (!place.attempt(() => statSync(real)).isDirectory()) throw place.refusal('is not a folder');
    if (realPath(file).startsWith(join(real, sep)))
      throw place.refusal('contains the file that names it', 'Keep the delivered files in a subfolder of their own.');
    return this.#listings.getOrInsertComputed(real, () => place.attempt(() => listFolder(real, this.#context)));
  }

  #storeFile(place: TagTarget, real: string): StoredValue {
    const bytes = readBytes(place, real);
    refuseGap(this.#context.git.gapsIn(dirname(real)).find(({ path }) => path === real));
    const isInline = bytes.length <= inlineBytesMax && isText(bytes);
    const value = isInline ? bytes.toString() : referenceValue({ type: 'file', root: buildFile(bytes, addBlock) });
    return { value, suspects: suspectsOf(bytes) };
  }

  #storeFolder(place: TagTarget, { entries, bare, ignored }: FolderListing): StoredValue {
    const problem = namesProblem(entries.map(({ path }) => path));
    if (problem !== undefined) throw place.undeliverable(problem);
    if (entries.length + bare.length === 0)
      this.#warnings.add(`${place.name} has no files, so agents remove all that they have written there`);
    const suspects: StoredValue['suspects'] = [
      ...bare.map((key) => ({ type: 'folder' as const, key: key || undefined })),
      ...ignored.map((key) => ({ type: 'ignored' as const, key })),
    ];
    const stored = entries.map((entry): FolderEntry => {
      if (!('real' in entry)) return entry;
      const { path, type, real } = entry;
      const bytes = readBytes(new TagTarget(place.file, `${place.path}/${path}`, 'file'), real);
      suspects.push(...suspectsOf(bytes, path));
      return { path, type, size: bytes.length, hash: buildFile(bytes, addBlock) };
    });
    return { value: referenceValue({ type: 'folder', root: buildFolder(stored, addBlock) }), suspects };
  }

  /** The paths below a folder that are in the git index, but missing or misrepresented in the working tree. */
  gapsBelow(folder: string): readonly CheckoutGap[] {
    return this.#context.git.gapsBelow(realPath(folder));
  }

  hasReadIn(folder: string): boolean {
    const prefix = join(realPath(folder), sep);
    return this.#values.keys().some((real) => real.startsWith(prefix));
  }

  get warnings(): readonly string[] {
    return [...this.#warnings];
  }
}

export interface SortedFiles {
  readonly withEntities: readonly FileWithEntities[];
  /** Whether a tag includes this file or folder, or a folder above it. */
  readonly isValue: (path: string) => boolean;
}

interface StoredValue {
  readonly value: TaggedValue['value'];
  readonly suspects: Omit<SuspectFile, 'name'>[];
}

/** Whether the path, or a folder above it, is among these. */
const isWithinAny = (paths: ReadonlySet<string>, path: string): boolean =>
  paths.has(path) || (path !== dirname(path) && isWithinAny(paths, dirname(path)));

/** The path of a `!file` or `!folder` tag. It builds the errors about that path. */
class TagTarget {
  readonly name: string;
  readonly file: string;
  readonly path: string;
  readonly #remedy: string;

  constructor(file: string, path: string, what: 'file' | 'folder') {
    this.name = isAbsolute(path) ? path : join(dirname(file), path);
    this.file = file;
    this.path = path;
    this.#remedy = `Give the path of a readable ${what}, relative to the YAML file.${what === 'folder' ? ' Git keeps an empty folder only if it has a file .gitkeep.' : ''}`;
  }

  refusal(problem: string, remedy = this.#remedy): QuorateError {
    return new QuorateError('invalid-config', `${this.name} ${problem}`, remedy);
  }

  undeliverable(problem: string): QuorateError {
    return this.refusal(`cannot be delivered: ${problem}`, 'Rename, move or remove files.');
  }

  attempt<Result>(look: () => Result): Result {
    try {
      return look();
    } catch (error) {
      if (error instanceof FolderProblem) throw this.undeliverable(error.message);
      throw error instanceof QuorateError ? error : this.refusal(`cannot be read: ${reasonOf(error)}`);
    }
  }
}

function readBytes(place: TagTarget, real: string): Buffer {
  const stat = place.attempt(() => statSync(real));
  if (!stat.isFile()) throw place.refusal('is not a regular file');
  if (stat.size > fileBytesMax)
    throw place.refusal(
      `has more than ${fileBytesMax / 2 ** 20} MiB`,
      'Split it, or deliver it by other means, such as a package.',
    );
  return place.attempt(() => readFileSync(real));
}

/** Larger files are not tested for being a Git LFS pointer or blank. */
const suspectBytesMax = 64 * 1024;

function suspectsOf(bytes: Buffer, key?: string): StoredValue['suspects'] {
  const type = bytes.length <= suspectBytesMax ? suspicionOf(bytes.toString()) : undefined;
  return type === undefined ? [] : [{ type, key }];
}
