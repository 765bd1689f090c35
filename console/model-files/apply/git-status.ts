/** Asks git which files of a checkout it tracks, and which it ignores. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { cached } from '../../../messaging/util/memoize.js';

interface Listing {
  readonly tracked: ReadonlySet<string>;
  /** Files, and folders that are ignored as a whole. */
  readonly ignored: ReadonlySet<string>;
}

const nothing: Listing = { tracked: new Set(), ignored: new Set() };
const listingBytesMax = 2 ** 28;

/** All paths are real ones. Git runs once for each checkout, however many folders are read from it. */
export class GitStatus {
  readonly #scopes: readonly string[];
  readonly #onUnknown: (sentence: string) => void;
  readonly #starts = new Map<string, string>();
  readonly #listings = new Map<string, Listing>();

  /** @param scopes the folders outside of which no file is read, each with a separator at its end */
  constructor(scopes: readonly string[], onUnknown: (sentence: string) => void) {
    this.#scopes = scopes;
    this.#onUnknown = onUnknown;
  }

  isTracked(path: string): boolean {
    return this.#listingOf(dirname(path)).tracked.has(path);
  }

  /** False within a folder that git ignores as a whole. */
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
    const top = this.#topOf(folder);
    if (top === '') return nothing;
    const scope = this.#scopes.find((each) => join(folder, sep).startsWith(each) && each.startsWith(join(top, sep)));
    const start = resolve(scope ?? top);
    return cached(this.#listings, start, () => this.#list(start));
  }

  /** The top of the checkout that has this folder; empty if there is none. */
  #topOf(folder: string): string {
    return cached(this.#starts, folder, () => {
      if (existsSync(join(folder, '.git'))) return folder;
      return folder === dirname(folder) ? '' : this.#topOf(dirname(folder));
    });
  }

  #list(start: string): Listing {
    // A hook sets these for its own repository. The monitor is a program that the checkout's settings could name.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !/^GIT_(DIR|WORK_TREE|INDEX_FILE)$/.test(name)),
    );
    const git = (...flags: readonly string[]) =>
      spawnSync('git', ['-c', 'core.fsmonitor=false', '-c', 'safe.directory=*', 'ls-files', '-z', ...flags], {
        cwd: start,
        env,
        encoding: 'utf8',
        maxBuffer: listingBytesMax,
      });
    const runs = [git('--cached'), git('--others', '--ignored', '--exclude-standard', '--directory')];
    const failed = runs.find(({ status }) => status !== 0);
    if (failed !== undefined) {
      const reason = failed.error?.message ?? failed.stderr.trim().split('\n')[0];
      this.#onUnknown(`git cannot say which files of ${start} it ignores, so they are delivered too: ${reason}`);
      return nothing;
    }
    const [tracked = [], ignored = []] = runs.map(({ stdout }) =>
      stdout
        .split('\0')
        .filter(Boolean)
        .map((path) => resolve(start, path)),
    );
    return { tracked: new Set(tracked), ignored: new Set(ignored) };
  }
}
