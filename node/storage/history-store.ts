/**
 * `history.db` stores the events that this controller published or received. No guarantee of the cluster depends on it, so a
 * damaged file is replaced by an empty one, and the events are fetched again from the other controllers.
 */
import { randomUUID } from 'node:crypto';
import { upTo } from '../../messaging/util/json-size.js';
import { toQuorateError } from '../../messaging/wire/errors.js';
import type { HistoryKind } from '../../messaging/wire/history-kinds.js';
import { type Connection, openDatabase, type Schema, translate } from './database.js';
import { removeDatabase } from './directory/files.js';

export interface HistoryRow {
  /** Deduplication key: rows with the same key are the same event. */
  readonly key: string;
  /** Time of the event in milliseconds since 1970, by the clock of its publisher. */
  readonly at: number;
  /** The event's `event_id`. */
  readonly id: string;
  readonly kind: HistoryKind;
  /** The event as it was published: JSON. */
  readonly body: string;
}

export interface HistoryQuery {
  readonly since: number;
  readonly until: number;
  readonly kinds: readonly HistoryKind[];
  /** Returns only events that are older than this one. */
  readonly before?: { readonly at: number; readonly id: string };
  readonly limit: number;
  /** Stops reading once the events read have this many bytes. */
  readonly bytesMax?: number;
}

export interface HistoryBounds {
  /** Events before this time are deleted. */
  readonly oldest: number;
  /**
   * Maximum number of events to keep. At most half of them may be about routers, so that flapping routers cannot displace all
   * other events.
   */
  readonly eventsMax: number;
  /** Maximum size of the events and their indexes in the file. */
  readonly bytesMax?: number;
}

/** How far another controller's history has been read: the id of its history file, and the last row that was read. */
export interface HistoryMark {
  readonly store: string;
  readonly seq: number;
}

const historySchema: Schema = {
  name: 'history',
  applicationId: 0x51_48_69_31,
  version: 1,
  tables: [
    {
      name: 'events',
      sql: `CREATE TABLE IF NOT EXISTS events (
        seq INTEGER PRIMARY KEY AUTOINCREMENT,
        key TEXT NOT NULL UNIQUE,
        at INTEGER NOT NULL,
        id TEXT NOT NULL,
        kind TEXT NOT NULL,
        body TEXT NOT NULL
      );
      CREATE INDEX IF NOT EXISTS events_by_time ON events (at, id, kind);
      CREATE INDEX IF NOT EXISTS events_by_kind ON events (kind, at, id)`,
    },
    {
      // Stores the id of this file, the name of its cluster, and how far each other controller's history has been read.
      name: 'marks',
      sql: `CREATE TABLE IF NOT EXISTS marks (
        name TEXT PRIMARY KEY,
        store TEXT NOT NULL,
        seq INTEGER NOT NULL
      ) WITHOUT ROWID`,
    },
  ],
  migrations: [],
  holdsData: () => false,
};

/** Reserved keys in `marks`, which cannot be ids of controllers. */
const ownMark = '.own';
const clusterMark = '.cluster';

export class HistoryStore {
  /** Distinguishes this file from a later one that replaces it. */
  readonly id: string;
  readonly #path: string;
  readonly #database: Connection;

  /** @throws QuorateError `storage-full`, `not-writable`, `newer-schema` */
  constructor(path: string, cluster: string) {
    this.#path = path;
    this.#database = open(path);
    const found = this.mark(clusterMark);
    // Delete the events if they belong to another cluster. That happens if the directory was reset by a release that
    // does not remove this file.
    if (found !== undefined && found.store !== cluster)
      this.#run(() => this.#database.exec('DELETE FROM events; DELETE FROM marks'));
    this.setMark(clusterMark, { store: cluster, seq: 0 });
    this.id = this.mark(ownMark)?.store ?? randomUUID();
    this.setMark(ownMark, { store: this.id, seq: 0 });
  }

  /** Inserts the rows, and skips those whose key already exists. */
  add(rows: readonly HistoryRow[]): void {
    const insert = this.#database.prepare<HistoryRow>(
      'INSERT OR IGNORE INTO events (key, at, id, kind, body) VALUES (@key, @at, @id, @kind, @body)',
    );
    this.#run(() =>
      this.#database.transaction(() => {
        for (const row of rows) insert.run(row);
      })(),
    );
  }

  /** Returns one page of matching events, newest first. */
  page({ since, until, kinds, before, limit, bytesMax = Infinity }: HistoryQuery): readonly HistoryRow[] {
    const wanted = kinds.map(() => '?').join(', ');
    const { at, id } = before ?? { at: Number.MAX_SAFE_INTEGER, id: '' };
    return this.#run(() => {
      const rows = this.#database
        .prepare<unknown[], HistoryRow>(
          `SELECT key, at, id, kind, body FROM events
           WHERE at >= ? AND at < ? AND (at, id) < (?, ?) AND kind IN (${wanted})
           ORDER BY at DESC, id DESC LIMIT ?`,
        )
        .iterate(since, until, at, id, ...kinds, limit);
      return upTo(bytesMax, rows, ({ body }) => Buffer.byteLength(body));
    });
  }

  /** Returns rows in the order in which they were written, for another controller that is copying this history. */
  after(seq: number, limit: number): readonly { readonly seq: number; readonly body: string }[] {
    return this.#run(() =>
      this.#database
        .prepare<[number, number], { seq: number; body: string }>(
          'SELECT seq, body FROM events WHERE seq > ? ORDER BY seq LIMIT ?',
        )
        .all(seq, limit),
    );
  }

  /** Time of the oldest event. */
  oldest(): number | null {
    return this.#run(
      () => this.#database.prepare<[], number | null>('SELECT min(at) FROM events').pluck().get() ?? null,
    );
  }

  /** How far the history of the given controller has been read. */
  mark(controller: string): HistoryMark | undefined {
    return this.#run(() =>
      this.#database.prepare<[string], HistoryMark>('SELECT store, seq FROM marks WHERE name = ?').get(controller),
    );
  }

  setMark(controller: string, { store, seq }: HistoryMark): void {
    this.#run(() =>
      this.#database
        .prepare<[string, string, number]>('INSERT OR REPLACE INTO marks (name, store, seq) VALUES (?, ?, ?)')
        .run(controller, store, seq),
    );
  }

  /** Deletes rows that exceed the bounds, at most `rowsMax` per call. Returns whether more rows may remain to be deleted. */
  prune({ oldest, eventsMax, bytesMax = Infinity }: HistoryBounds, rowsMax: number): boolean {
    const excess = (condition: string, max: number): number => {
      const count = this.#database.prepare<[], number>(`SELECT count(*) FROM events ${condition}`).pluck().get() ?? 0;
      const surplus = Math.min(rowsMax, count - max);
      if (surplus <= 0) return 0;
      const oldestOnes = `SELECT seq FROM events ${condition} ORDER BY at, id LIMIT ?`;
      return this.#database.prepare<[number]>(`DELETE FROM events WHERE seq IN (${oldestOnes})`).run(surplus).changes;
    };
    return this.#run(() => {
      const tooOld = this.#database
        .prepare<[number, number]>('DELETE FROM events WHERE seq IN (SELECT seq FROM events WHERE at < ? LIMIT ?)')
        .run(oldest, rowsMax).changes;
      const deleted = [tooOld, excess("WHERE kind = 'router'", Math.floor(eventsMax / 2)), excess('', eventsMax)];
      if (this.#usedBytes() > bytesMax) deleted.push(excess('', 0));
      return deleted.some((count) => count === rowsMax);
    });
  }

  close(): void {
    this.#database.close();
  }

  #usedBytes(): number {
    const read = (name: string): number => Number(this.#database.pragma(name, { simple: true }));
    return (read('page_count') - read('freelist_count')) * read('page_size');
  }

  #run<Result>(work: () => Result): Result {
    return translate(this.#path, work);
  }
}

function open(path: string): Connection {
  const options = { synchronous: 'NORMAL', cacheKibibytes: 1_024 } as const;
  try {
    return openDatabase(path, historySchema, options);
  } catch (error) {
    if (toQuorateError(error).code !== 'damaged') throw error;
    removeDatabase(path);
    return openDatabase(path, historySchema, options);
  }
}
