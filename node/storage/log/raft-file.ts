/**
 * The transactions of raft.db, and their durability. SQLite would commit with `fsync`, which on a file system with a journal
 * also writes the file's time stamp. So SQLite syncs only its checkpoints and each new header of its write-ahead log
 * (`synchronous=NORMAL`), and this class syncs the commits with `fdatasync`. That call covers a changed size, and Node turns it
 * into `F_FULLFSYNC` on macOS.
 */
import { closeSync, fdatasync, fdatasyncSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { syncFolder } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { type Connection, openDatabase, translate } from '../database.js';
import { sizeOf } from '../directory/files.js';
import { isCopied, originOf } from '../directory/origin.js';
import { type StoredMark, WriteMark } from '../directory/write-mark.js';
import { raftSchema } from '../schema.js';
import { StateRows } from './state-rows.js';

/** A small cache is enough: the log is mostly appended to, and old entries are read only for a lagging follower. */
const cacheKibibytes = 2_048;
/**
 * Interval at which the write mark advances while the log is written. A copy that was made within this time before the last
 * write is not detected.
 */
const markEveryMs = 250;

export class RaftFile {
  readonly database: Connection;
  readonly state: StateRows;
  readonly #path: string;
  readonly #now: () => number;
  readonly #inTransaction;
  /**
   * Descriptors of the write-ahead log. Linux reports a failed write once to each descriptor, so two syncs that can overlap must
   * not share one. SQLite's locks are on other files, so closing these drops none of them.
   */
  readonly #log: Readonly<Record<'foreground' | 'background' | 'probe', number>>;
  /** The current write mark. Undefined until `noteOrigin` is called. */
  #mark: { readonly file: WriteMark; readonly stored: StoredMark; readonly at: number } | undefined;
  /** After a failed sync, the kernel may have discarded the dirty pages, so a later sync would prove nothing. */
  #failure: QuorateError | undefined;

  constructor(path: string, now: () => number, layOutLog?: boolean) {
    this.#path = path;
    this.#now = now;
    this.database = openDatabase(path, raftSchema, { synchronous: 'NORMAL', cacheKibibytes, layOutLog });
    this.state = new StateRows(this.database);
    this.#inTransaction = this.database.transaction((work: () => void) => work()).immediate;
    const open = (): number => translate(path, () => openSync(`${path}-wal`, 'r+'));
    this.#log = { foreground: open(), background: open(), probe: open() };
    this.sync();
    translate(path, () => syncFolder(dirname(path)));
  }

  /** Runs `work` in a transaction, which is durable when this returns. */
  write(work: () => void): void {
    this.commit(work);
    this.sync();
  }

  /** Runs `work` in a transaction, which is durable only after the next sync. */
  commit(work: () => void): void {
    if (this.#failure !== undefined) throw this.#failure;
    translate(this.#path, () => this.#inTransaction(work));
  }

  /** Like `commit`, but also increments the write mark if `markEveryMs` has passed. The mark's file follows after the sync. */
  commitMarked(work: () => void): void {
    const mark = this.#mark;
    const at = this.#now();
    if (mark === undefined || Math.abs(at - mark.at) < markEveryMs) return this.commit(work);
    const stored = { ...mark.stored, count: mark.stored.count + 1 };
    this.commit(() => {
      work();
      this.state.put('writeMark', stored);
    });
    this.#mark = { file: mark.file, stored, at };
  }

  sync(): void {
    try {
      fdatasyncSync(this.#log.foreground);
    } catch (cause) {
      throw this.#fail(cause);
    }
    this.#mark?.file.follow(this.#mark.stored);
  }

  async syncInBackground(purpose: 'background' | 'probe' = 'background'): Promise<void> {
    const mark = this.#mark;
    try {
      await promisify(fdatasync)(this.#log[purpose]);
    } catch (cause) {
      throw this.#fail(cause);
    }
    if (this.database.open) mark?.file.follow(mark.stored);
  }

  /** Whether the directory was copied or restored from a backup since it was last opened. */
  isCopy(): boolean {
    return isCopied(this.#path, this.state.get('origin'), this.state.get('writeMark'));
  }

  writeCount(): number | undefined {
    return this.state.get('writeMark')?.count;
  }

  /** Stores the identity of this file and a new write mark, so that `isCopy` can detect a copy at the next start. */
  noteOrigin(): void {
    const origin = originOf(this.#path);
    const file = new WriteMark(dirname(this.#path));
    const stored = file.open(this.state.get('writeMark'), origin !== null);
    this.write(() => {
      if (origin === null) this.state.delete('origin');
      else this.state.put('origin', origin);
      this.state.put('writeMark', stored);
    });
    file.follow(stored);
    this.#mark = { file, stored, at: Number.NEGATIVE_INFINITY };
  }

  sizeBytes(): number {
    return sizeOf(this.#path) + sizeOf(`${this.#path}-wal`);
  }

  close(): void {
    if (this.database.open) for (const descriptor of Object.values(this.#log)) closeSync(descriptor);
    this.database.close();
  }

  /** Never `storage-full`, because the caller would retry the write. */
  #fail(cause: unknown): QuorateError {
    this.#failure = new QuorateError('disk-failed', `${this.#path} could not be synced: ${String(cause)}.`, { cause });
    return this.#failure;
  }
}
