/** The table `entries` of raft.db. Each read verifies that its entries are complete, and match their checksums. */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Entry, Index } from '../../raft/types.js';
import { bulkBytesMin, type Connection, paceCheckpoints, toStorageError, translate } from '../database.js';
import { damagedEntry, type EntryRow, fromRow, toRow } from './entry-codec.js';

export class EntryTable {
  readonly #path: string;
  readonly #database: Connection;
  readonly #statements;

  constructor(database: Connection) {
    this.#path = database.name;
    this.#database = database;
    this.#statements = prepare(database);
  }

  get(index: Index): Entry {
    const row = translate(this.#path, () => this.#statements.one.get(index));
    if (row === undefined) throw damagedEntry(index, 'it is missing');
    return fromRow(row);
  }

  /** The entries from `low` to before `end`, up to `bytesMax`, but at least one. */
  between(low: Index, end: Index, bytesMax: number): readonly Entry[] {
    return translate(this.#path, () => {
      const found: Entry[] = [];
      let bytes = 0;
      for (const row of this.#statements.between.iterate(low, end)) {
        bytes += row[3].length;
        if (found.length > 0 && bytes > bytesMax) return found;
        const expected = low + found.length;
        if (row[0] !== expected) throw damagedEntry(expected, 'it is missing');
        found.push(fromRow(row));
      }
      if (found.length < end - low) throw damagedEntry(low + found.length, 'it is missing');
      return found;
    });
  }

  firstDamagedAfter(index: Index, lastIndex: Index): Index | undefined {
    let expected = index + 1;
    try {
      for (const row of this.#statements.between.iterate(expected, lastIndex + 1)) {
        if (row[0] !== expected) return expected;
        fromRow(row);
        expected += 1;
      }
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'damaged') return expected;
      throw toStorageError(error, this.#path);
    }
    return expected <= lastIndex ? expected : undefined;
  }

  lastIndexAfter(compacted: Index): Index {
    const { first, last } = this.#statements.range.get() ?? { first: null, last: null };
    if (first === null || last === null) return compacted;
    if (first !== compacted + 1) throw damagedEntry(compacted + 1, 'it is missing');
    return last;
  }

  append(entries: readonly Entry[]): void {
    const rows = entries.map(toRow);
    paceCheckpoints(
      this.#database,
      rows.some((row) => row[3].length >= bulkBytesMin),
    );
    for (const row of rows) this.#statements.insert.run(...row);
  }

  deleteFrom(index: Index): void {
    this.#statements.deleteFrom.run(index);
  }

  deleteThrough(index: Index): void {
    this.#statements.deleteThrough.run(index);
  }

  clear(): void {
    this.#statements.deleteAll.run();
  }
}

function prepare(database: Connection) {
  const columns = 'idx, term, type, data, crc';
  return {
    insert: database.prepare<EntryRow>(`INSERT INTO entries (${columns}) VALUES (?, ?, ?, ?, ?)`),
    deleteFrom: database.prepare<[number]>('DELETE FROM entries WHERE idx >= ?'),
    deleteThrough: database.prepare<[number]>('DELETE FROM entries WHERE idx <= ?'),
    deleteAll: database.prepare<[]>('DELETE FROM entries'),
    one: database.prepare<[number], EntryRow>(`SELECT ${columns} FROM entries WHERE idx = ?`).raw(),
    between: database
      .prepare<[number, number], EntryRow>(`SELECT ${columns} FROM entries WHERE idx >= ? AND idx < ? ORDER BY idx`)
      .raw(),
    range: database.prepare<[], { first: number | null; last: number | null }>(
      'SELECT (SELECT idx FROM entries ORDER BY idx LIMIT 1) AS first, (SELECT idx FROM entries ORDER BY idx DESC LIMIT 1) AS last',
    ),
  };
}
