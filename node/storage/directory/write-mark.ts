/**
 * Detects an older copy that was written over the files of a directory (`cp -a backup/. data/`), which keeps their inodes. Such
 * a copy replaces the contents of files, but does not undo a rename. An empty file therefore carries a counter in its name, and
 * raft.db stores the same counter. The file is renamed only after raft.db has stored the next number, so a higher number in the
 * name than in raft.db proves that raft.db was replaced by an older version.
 */
import { closeSync, openSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { syncFolder } from '../../../messaging/files/atomic-file.js';

/** The mark as raft.db stores it. */
export interface StoredMark {
  readonly count: number;
  /**
   * Creation time of the mark file. It reveals a copy that was made by a tool which also deleted the newer mark file.
   * Absent if the file system has no creation times.
   */
  readonly bornAt?: string | undefined;
}

const prefix = 'write-mark.';

export function writeMarkNames(directory: string): readonly string[] {
  return readdirSync(directory).filter((name) => name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length)));
}

export class WriteMark {
  readonly #directory: string;
  /** The number in the file's name; undefined if there is no file. */
  #named: number | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    const counts = writeMarkNames(directory).map((name) => Number(name.slice(prefix.length)));
    this.#named = counts.length === 0 ? undefined : Math.max(...counts);
  }

  /** Whether raft.db, which holds `stored`, was replaced by a copy. */
  showsCopy(stored: StoredMark | undefined): boolean {
    if (this.#named === undefined) return stored !== undefined;
    if (this.isAheadOf(stored?.count ?? 0)) return true;
    return stored?.bornAt !== undefined && stored.bornAt !== this.#bornAt(this.#named);
  }

  /** Whether raft.db, which holds this count, has lost writes. Unlike `showsCopy`, it is false for a complete copy. */
  isAheadOf(count: number): boolean {
    return (this.#named ?? 0) > count;
  }

  get isMissing(): boolean {
    return this.#named === undefined;
  }

  /** Ensures that exactly one mark file exists, and returns the mark to store next. */
  open(stored: StoredMark | undefined, hasBirthTimes: boolean): StoredMark {
    if (this.#named === undefined) {
      closeSync(openSync(this.#path(0), 'w', 0o600));
      syncFolder(this.#directory);
    }
    const named = this.#named ?? 0;
    this.#named = named;
    for (const name of writeMarkNames(this.#directory))
      if (name !== `${prefix}${named}`) rmSync(join(this.#directory, name));
    return { count: Math.max(named, stored?.count ?? 0) + 1, bornAt: hasBirthTimes ? this.#bornAt(named) : undefined };
  }

  /** Renames the mark file to the new count. Call this only after the mark is durable in raft.db. */
  follow({ count }: StoredMark): void {
    if (count <= (this.#named ?? 0)) return;
    try {
      renameSync(this.#path(this.#named ?? 0), this.#path(count));
      this.#named = count;
    } catch {
      // A failed rename is harmless: a name that lags behind raft.db never counts as a copy, and the next mark renames the file
      // again.
    }
  }

  #bornAt(count: number): string {
    return String(statSync(this.#path(count), { bigint: true }).birthtimeNs);
  }

  #path(count: number): string {
    return join(this.#directory, `${prefix}${count}`);
  }
}
