/**
 * Lists the entries that `!folder` delivers, without reading any file's content. It fails as soon as the folder exceeds a
 * limit.
 */

import { lstatSync, readdirSync, readlinkSync, realpathSync, type Stats } from 'node:fs';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import {
  type FolderEntry,
  fileBytesMax,
  folderBytesMax,
  folderFilesMax,
} from '../../../../messaging/contents/blocks.js';
import { folderDepthMax } from '../../../../messaging/contents/file-names.js';
import { innerTarget } from '../../../../messaging/contents/links.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { formatCount } from '../../../../messaging/util/words.js';
import { type GitStatus, refuseGap } from './git-status.js';

/** Git's own files, and the copies behind the links of a mounted ConfigMap. They are never delivered. */
const plumbing = /^\.(?:git|gitkeep|keep|gitignore|gitattributes|gitmodules)$|^\.\.(?:data|\d{4}_[\d_.]+)$/;
const keepMarkers = ['.gitkeep', '.keep', '.gitignore'];

/** Files that tools leave behind. They are delivered only if git tracks them. */
const leftovers = [
  // patches and editors
  /\.(?:orig|rej)$|~$|^#.*#$|^\.#|^\..*\.(?:sw[a-p]|kate-swp)$|^\.(?:editorconfig|idea|vscode)$/,
  // Finder and Explorer
  /^(?:\.DS_Store|\._.*|__MACOSX|Icon\r|Thumbs\.db|desktop\.ini)$/,
];
/** A merge tool leaves its copies beside the file that is being merged. */
const mergeCopy = /_(?:BACKUP|BASE|LOCAL|REMOTE)_\d+(?=\.|$)/;

const isLeftover = (name: string, siblings: readonly string[]): boolean =>
  leftovers.some((pattern) => pattern.test(name)) ||
  (mergeCopy.test(name) && siblings.includes(name.replace(mergeCopy, '')));

/** Whether a folder with these entries has no content, and no marker such as `.gitkeep` that shows it is empty on purpose. */
export const isUnmarkedEmptyFolder = (names: readonly string[]): boolean =>
  names.every((name) => (plumbing.test(name) || isLeftover(name, names)) && !keepMarkers.includes(name));

/** The first name that is not valid UTF-8. Node replaces the invalid bytes, so such a file cannot be opened. */
export const firstNonUtf8Name = (folder: string, names: readonly string[]): string | undefined =>
  names.find((name) => name.includes('\ufffd') && !lstatSync(join(folder, name), { throwIfNoEntry: false }));

export type ListedEntry =
  | Exclude<FolderEntry, { hash: string }>
  | { readonly path: string; readonly type: 'file' | 'executable'; readonly real: string };

export interface FolderListing {
  readonly entries: readonly ListedEntry[];
  /** The relative paths of the folders that are empty and have no marker. The listed folder itself has the path `''`. */
  readonly bare: readonly string[];
  /** The relative paths that git ignores. */
  readonly ignored: readonly string[];
}

export interface FolderContext {
  readonly git: Pick<GitStatus, 'isTracked' | 'isIgnored' | 'isIgnoredBelow' | 'isExecutable' | 'gapsIn'>;
  /** Whether a real path lies within the folders given with `-f`. */
  readonly isInGivenFolders: (real: string) => boolean;
  /**
   * Resolves a folder to its real path. The result is cached, so that switching a link during the read cannot mix two versions.
   */
  readonly realFolder: (path: string) => string;
}

/** A folder that cannot be delivered. The message continues a sentence about the folder. */
export class FolderProblem extends Error {}

/** Returns a resolver for {@link FolderContext.realFolder}. */
export function cachingFolderResolver(): FolderContext['realFolder'] {
  const known = new Map<string, string>();
  const realOf = (path: string): string =>
    known.getOrInsertComputed(path, () =>
      realpathSync.native(path === dirname(path) ? path : `${realOf(dirname(path))}${sep}${basename(path)}`),
    );
  return realOf;
}

/** @param real the real path of the folder. @throws FolderProblem, or the error of the system */
export function listFolder(real: string, context: FolderContext): FolderListing {
  return new FolderWalk(real, context).listing();
}

interface Place {
  readonly path: string;
  readonly real: string;
  /** The real folders through which it was reached. */
  readonly above: readonly string[];
}

/** Maximum number of files and folders to visit. Folders count too, because links can multiply them without adding a file. */
const placesMax = 4 * folderFilesMax;

class FolderWalk {
  readonly #top: string;
  readonly #context: FolderContext;
  readonly #entries: ListedEntry[] = [];
  readonly #bare: string[] = [];
  readonly #ignored: string[] = [];
  readonly #links: Place[] = [];
  /** The subfolders that contain a marker such as `.gitkeep`. */
  readonly #kept: string[] = [];
  /** The type and the real path of everything that was found. */
  readonly #types = new Map<string, FolderEntry['type']>();
  readonly #reals = new Map<string, string>();
  #bytes = 0;

  constructor(top: string, context: FolderContext) {
    this.#top = top;
    this.#context = context;
  }

  listing(): FolderListing {
    this.#add({ path: '', real: this.#top, above: [] }, lstatSync(this.#top));
    // Links are resolved last, because a link may point to any other entry. The loop also visits the links that it finds.
    for (const link of this.#links) this.#addLink(link);
    const parents = new Set([...this.#entries.map(({ path }) => path), ...this.#kept].flatMap(foldersAbove));
    const empty = this.#kept.filter((path) => !parents.has(path)).map((path) => ({ path, type: 'folder' as const }));
    return { entries: [...this.#entries, ...empty], bare: this.#bare, ignored: this.#ignored };
  }

  #add(place: Place, found: Stats): void {
    const { path, real } = place;
    if (!this.#types.has(path))
      this.#types.set(path, found.isSymbolicLink() ? 'link' : found.isDirectory() ? 'folder' : 'file');
    this.#reals.set(path, real);
    if (this.#types.size > placesMax)
      throw new FolderProblem(`it has more than ${formatCount(placesMax)} files and subfolders`);
    if (found.isSymbolicLink()) return void this.#links.push(place);
    if (found.isDirectory()) return this.#addFolder(place);
    if (!found.isFile()) throw new FolderProblem(`${path} is not a regular file`);
    if (found.size > fileBytesMax) throw new FolderProblem(`${path} has more than ${fileBytesMax / 2 ** 20} MiB`);
    this.#bytes += found.size;
    if (this.#bytes > folderBytesMax) throw new FolderProblem(`it has more than ${folderBytesMax / 2 ** 20} MiB`);
    this.#push({ path, real, type: this.#context.git.isExecutable(real, found.mode) ? 'executable' : 'file' });
  }

  #push(entry: ListedEntry): void {
    if (this.#entries.push(entry) > folderFilesMax)
      throw new FolderProblem(`it has more than ${formatCount(folderFilesMax)} files`);
  }

  #addFolder({ path, real, above }: Place): void {
    const { git } = this.#context;
    if (above.includes(real)) throw new FolderProblem(`the link ${path} leads back to a folder above it`);
    if (path.split('/').length > folderDepthMax)
      throw new FolderProblem(`${path} is more than ${folderDepthMax} levels deep`);
    refuseGap(git.gapsIn(real)[0]);
    const names = readdirSync(real).sort();
    const undecoded = firstNonUtf8Name(real, names);
    if (undecoded !== undefined) throw new FolderProblem(`the name ${join(path, undecoded)} is not UTF-8`);
    if (path !== '' && names.some((name) => keepMarkers.includes(name))) this.#kept.push(path);
    const wanted = names.filter(
      (name) => !plumbing.test(name) && (!isLeftover(name, names) || git.isTracked(join(real, name))),
    );
    if (wanted.length === 0 && isUnmarkedEmptyFolder(names)) this.#bare.push(path);
    for (const name of wanted) {
      const inner = { path: path === '' ? name : `${path}/${name}`, real: join(real, name), above: [...above, real] };
      if (git.isIgnored(inner.real)) this.#ignored.push(inner.path);
      else this.#add(inner, lstatSync(inner.real));
    }
  }

  #addLink(place: Place): void {
    const { git, isInGivenFolders, realFolder } = this.#context;
    const { path } = place;
    const target = readlinkSync(place.real);
    const written = isAbsolute(target) ? target : `${dirname(place.real)}${sep}${target}`;
    const real = tryOr(() => realFolder(written), undefined);
    const inner = innerTarget({ path, target }, this.#types);
    const isInner = inner !== undefined && this.#reals.get(inner) === real;
    if (isInner || real === undefined || !isInGivenFolders(real) || git.isIgnoredBelow(this.#top, real))
      return this.#push({ path, type: 'link', target });
    // The site gets a copy instead of this link, so other links may point to it or through it.
    this.#types.delete(path);
    this.#add({ ...place, real }, lstatSync(real));
  }
}

const foldersAbove = (path: string): readonly string[] =>
  path.includes('/') ? [dirname(path), ...foldersAbove(dirname(path))] : [];
