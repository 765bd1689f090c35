/** Asks git which files of a checkout are tracked, which are ignored, and which are missing from the working tree. */

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';

/** A path that is in the git index, but is missing or misrepresented in the working tree. */
export interface CheckoutGap {
  readonly path: string;
  readonly sentence: string;
  readonly remedy: string;
}

interface Listing {
  /** The mode of each tracked file, as git writes it. */
  readonly tracked: ReadonlyMap<string, string>;
  /** Files, and folders that are ignored as a whole. */
  readonly ignored: ReadonlySet<string>;
  /** The gaps, keyed by their nearest existing parent folder. */
  readonly gaps: ReadonlyMap<string, readonly CheckoutGap[]>;
  /** False if git ignores the file modes on this disk (`core.filemode`). */
  readonly hasModes: boolean;
}

const nothing: Listing = { tracked: new Map(), ignored: new Set(), gaps: new Map(), hasModes: true };
const listingBytesMax = 2 ** 28;

/** All paths must be real paths, without symbolic links. Each checkout is listed once, however many folders are read from it. */
export class GitStatus {
  readonly #scopes: readonly string[];
  readonly #onUnknown: (sentence: string) => void;
  readonly #roots = new Map<string, string>();
  readonly #listings = new Map<string, Listing>();

  /** @param scopes the folders from which files may be read, each with a trailing separator */
  constructor(scopes: readonly string[], onUnknown: (sentence: string) => void) {
    this.#scopes = scopes;
    this.#onUnknown = onUnknown;
  }

  isTracked(path: string): boolean {
    return this.#listingOf(dirname(path)).tracked.has(path);
  }

  isExecutable(path: string, modeOnDisk: number): boolean {
    const { tracked, hasModes } = this.#listingOf(dirname(path));
    return hasModes || !tracked.has(path) ? (modeOnDisk & 0o100) !== 0 : tracked.get(path) === '100755';
  }

  /** The gaps directly in this folder, and those in its subfolders that are missing entirely. */
  gapsIn(folder: string): readonly CheckoutGap[] {
    return this.#listingOf(folder).gaps.get(folder) ?? [];
  }

  gapsBelow(folder: string): readonly CheckoutGap[] {
    return [...this.#listingOf(folder).gaps.values()].flat().filter(({ path }) => path.startsWith(join(folder, sep)));
  }

  /** Whether git ignores this path itself. Returns false for a path inside a folder that is ignored as a whole. */
  isIgnored(path: string): boolean {
    const { ignored } = this.#listingOf(dirname(path));
    const isWithinIgnored = (folder: string): boolean =>
      ignored.has(folder) || (folder !== dirname(folder) && isWithinIgnored(dirname(folder)));
    return ignored.has(path) && !isWithinIgnored(dirname(path));
  }

  /** Whether the path, or a folder between it and `top`, is ignored. */
  isIgnoredBelow(top: string, path: string): boolean {
    return path.startsWith(join(top, sep)) && (this.isIgnored(path) || this.isIgnoredBelow(top, dirname(path)));
  }

  #listingOf(folder: string): Listing {
    const top = this.#rootOf(folder);
    if (top === '') return nothing;
    const scope = this.#scopes.find((each) => join(folder, sep).startsWith(each) && each.startsWith(join(top, sep)));
    const start = resolve(scope ?? top);
    return this.#listings.getOrInsertComputed(start, () => this.#list(start));
  }

  /** The root of the checkout that contains this folder; empty if there is none. */
  #rootOf(folder: string): string {
    return this.#roots.getOrInsertComputed(folder, () => {
      if (existsSync(join(folder, '.git'))) return folder;
      return folder === dirname(folder) ? '' : this.#rootOf(dirname(folder));
    });
  }

  #list(start: string): Listing {
    // A git hook sets these variables for its own repository, so remove them. `core.fsmonitor` is turned off, because the
    // checkout's settings could use it to run a program.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !/^GIT_(DIR|WORK_TREE|INDEX_FILE)$/.test(name)),
    );
    const git = (...words: readonly string[]) =>
      spawnSync('git', ['-c', 'core.fsmonitor=false', '-c', 'safe.directory=*', ...words], {
        cwd: start,
        env,
        encoding: 'utf8',
        maxBuffer: listingBytesMax,
      });
    const runs = [
      git('ls-files', '-z', '-t', '--stage'),
      git('ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'),
    ];
    const failed = runs.find(({ status }) => status !== 0);
    if (failed !== undefined) {
      const reason = failed.error?.message ?? failed.stderr.trim().split('\n')[0];
      this.#onUnknown(
        `cannot list the files that git ignores in ${start}, so ignored files are delivered too: ${reason}`,
      );
      return nothing;
    }
    const [rows = [], ignored = []] = runs.map(({ stdout }) => stdout.split('\0').filter(Boolean));
    const { stdout } = git('config', '--type=bool', '--get-regexp', '^core\\.(filemode|symlinks|ignorecase)$');
    const settings: Settings = Object.fromEntries(stdout.split('\n').map((line) => line.split(' ')));
    const index = rows.map((row): IndexEntry => {
      const path = resolve(start, row.slice(row.indexOf('\t') + 1));
      return { path, mode: row.slice(2, 8), isSkipped: row.startsWith('S') };
    });
    const folders = new Map<string, string>();
    const existing = (path: string): string =>
      folders.getOrInsertComputed(path, () => (existsSync(path) ? path : existing(dirname(path))));
    return {
      tracked: new Map(index.map(({ path, mode }) => [path, mode])),
      ignored: new Set(ignored.map((path) => resolve(start, path))),
      gaps: Map.groupBy(gapsOf(index, settings), ({ path }) => existing(dirname(path))),
      hasModes: settings['core.filemode'] !== 'false',
    };
  }
}

type Settings = Readonly<Record<string, string | undefined>>;

interface IndexEntry {
  readonly path: string;
  readonly mode: string;
  /** Whether a sparse checkout may leave it out. */
  readonly isSkipped: boolean;
}

function* gapsOf(index: readonly IndexEntry[], settings: Settings): Generator<CheckoutGap> {
  const entryAt = (path: string) => tryOr(() => lstatSync(path, { throwIfNoEntry: false }), undefined);
  const spellings = new Map<string, string>();
  for (const { path, mode, isSkipped } of index) {
    if (isSkipped && entryAt(path) === undefined)
      yield {
        path,
        sentence: `${path} is missing from this sparse checkout`,
        remedy: 'Add its folder with `git sparse-checkout add`, or run `git sparse-checkout disable`.',
      };
    if (mode === '120000' && settings['core.symlinks'] === 'false' && entryAt(path)?.isFile())
      yield {
        path,
        sentence: `${path} is a link in git, but a file in this checkout`,
        remedy: 'Clone the repository with `git clone -c core.symlinks=true`.',
      };
    if (settings['core.ignorecase'] !== 'true') continue;
    for (let part = path; part !== dirname(part); part = dirname(part)) {
      const other = spellings.getOrInsertComputed(part.toLowerCase(), () => part);
      if (other === part) continue;
      const sentence = `git has both ${other} and ${part}, which this checkout cannot tell apart`;
      yield { path, sentence, remedy: 'Use a checkout on a file system that distinguishes case, or rename one.' };
    }
  }
}

/** @throws QuorateError `invalid-config` */
export function refuseGap(gap: CheckoutGap | undefined): void {
  if (gap !== undefined) throw new QuorateError('invalid-config', `${gap.sentence}; nothing was changed`, gap.remedy);
}
