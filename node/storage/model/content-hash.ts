/**
 * The checksum of a snapshot's contents, independent of how SQLite arranges them on pages. It covers the rows of each
 * table in the order of their keys. Each value is prefixed with its type and length, so that different contents never
 * produce the same hash input. The checksum shows whether a file still has the contents that were written. To compare
 * two members, use `modelHash`, which does not depend on how values are serialised, or on the version that wrote them.
 */
import { createHash, type Hash } from 'node:crypto';
import { type Connection, hasColumn } from '../database.js';

const contents = [
  ['meta', 'SELECT body FROM meta ORDER BY id'],
  ['entities', 'SELECT kind, id, name, body FROM entities ORDER BY kind, id'],
  [
    'entity_references',
    'SELECT target_kind, target_id, kind, id FROM entity_references ORDER BY target_kind, target_id, kind, id',
  ],
  [
    'journal',
    'SELECT idx, request_id, type, previous_index, entity, asked_by, asked_at, refusal FROM journal ORDER BY idx',
  ],
  ['records', 'SELECT bucket, key, value FROM records ORDER BY bucket, key'],
] as const;

/** The hash in hexadecimal. Reads everything; the caller holds a read transaction if the model may change meanwhile. */
export function hashContents(database: Connection): string {
  const hash = createHash('sha256').update('quorate-snapshot-1\n');
  const rows = new RowHasher(hash);
  for (const [table, query] of contents) {
    hash.update(`\n${table}\n`);
    for (const row of database.prepare<[], unknown[]>(query).raw().iterate()) rows.add(row);
    rows.flush();
  }
  // These are added columns. Hash only their non-null values, so that a file without any has the same checksum in
  // every version.
  for (const column of ['part_of', 'message'].filter((each) => hasColumn(database, 'journal', each))) {
    const values = database.prepare<[], unknown[]>(
      `SELECT idx, ${column} FROM journal WHERE ${column} IS NOT NULL ORDER BY idx`,
    );
    for (const row of values.raw().iterate()) rows.add(row);
    rows.flush();
  }
  return hash.digest('hex');
}

const flushBytes = 1 << 16;

/** Gathers rows in a buffer, because updating the hash for each row would cost more than the hashing itself. */
class RowHasher {
  readonly #hash: Hash;
  #text = '';

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  add(row: readonly unknown[]): void {
    for (const value of row) this.#text += tagged(value);
    this.#text += ';';
    if (this.#text.length > flushBytes) this.flush();
  }

  flush(): void {
    this.#hash.update(this.#text, 'utf8');
    this.#text = '';
  }
}

function tagged(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return `s${value.length}:${value}`;
    case 'number':
      return `n${value},`;
    default:
      if (value === null) return '0';
      throw new TypeError(`a model holds no value of type ${typeof value}`);
  }
}
