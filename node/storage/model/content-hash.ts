/**
 * The checksum of a snapshot's contents, independent of how SQLite arranges them on pages. It covers the rows of each
 * table in the order of their keys. Each value is prefixed with its type and length, so that different contents never
 * produce the same hash input. The checksum shows whether a file still has the contents that were written. To compare
 * two members, use `modelHash`, which does not depend on how values are serialised, or on the version that wrote them.
 *
 * Released commands verify this checksum, so it must never cover another column or table. New data needs its own.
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

export interface ContentHashes {
  /** The checksum that is written. */
  readonly whole: string;
  /** The checksum that releases up to 0.10.0 write, also for a disk that holds messages. */
  readonly withoutMessages: string;
}

/** Reads everything; the caller holds a read transaction if the model may change meanwhile. */
export function hashContents(database: Connection): ContentHashes {
  const hash = createHash('sha256').update('quorate-snapshot-1\n');
  for (const [table, query] of contents) addRows(hash.update(`\n${table}\n`), database, query);
  // Only the non-null values of an added column count, so that a file without any has the same checksum in every version.
  const addColumn = (column: string): string => {
    if (hasColumn(database, 'journal', column))
      addRows(hash, database, `SELECT idx, ${column} FROM journal WHERE ${column} IS NOT NULL ORDER BY idx`);
    return hash.copy().digest('hex');
  };
  const withoutMessages = addColumn('part_of');
  return { withoutMessages, whole: addColumn('message') };
}

/** The checksum of the marks of undos; undefined if there are none. */
export function hashUndoMarks(database: Connection): string | undefined {
  const query = 'SELECT idx, undoes FROM journal WHERE undoes IS NOT NULL ORDER BY idx';
  const hasAny = hasColumn(database, 'journal', 'undoes') && database.prepare(query).get() !== undefined;
  return hasAny ? hashRows(database, query) : undefined;
}

export function hashRows(database: Connection, query: string): string {
  return addRows(createHash('sha256'), database, query).digest('hex');
}

const flushBytes = 1 << 16;

/** Gathers rows in a buffer, because updating the hash for each row would cost more than the hashing itself. */
function addRows(hash: Hash, database: Connection, query: string): Hash {
  let text = '';
  for (const row of database.prepare<[], unknown[]>(query).raw().iterate()) {
    for (const value of row) text += tagged(value);
    text += ';';
    if (text.length <= flushBytes) continue;
    hash.update(text, 'utf8');
    text = '';
  }
  return hash.update(text, 'utf8');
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
