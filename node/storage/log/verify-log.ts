/**
 * Verifies the whole log, and tells real damage from the traces of a fault of the releases up to 0.7.0.
 *
 * On some versions of Node, those releases computed the checksum 0 for an empty entry. They stored that value, and they
 * marked a directory as damaged when they read an empty entry whose checksum was right.
 */
import type { Index, Term } from '../../raft/types.js';
import type { Connection } from '../database.js';
import { type EntryRow, fromRow, isEmptyRow, toRow } from './entry-codec.js';
import type { StateRows } from './state-rows.js';

const damagedListMax = 100;
const selectRows = 'SELECT idx, term, type, data, crc FROM entries';
/** The sentence that a release stored in its mark. 0.1.0 and 0.2.0 used the second wording. */
const releasedMark =
  /^Entry (\d+) of the log is damaged: (?:it does not match its checksum|its checksum does not fit)\.$/;

export interface LogBounds {
  readonly compactionPoint: { readonly index: Index; readonly term: Term };
  readonly lastIndex: Index;
  readonly currentTerm: Term;
}

/** The first hundred indexes whose entry is missing or does not match its checksum. */
export function damagedEntriesOf(database: Connection, bounds: LogBounds): readonly Index[] {
  const excused = new Set(entriesWithoutChecksum(database, bounds).map(([index]) => index));
  const damaged: Index[] = [];
  let expected = bounds.compactionPoint.index + 1;
  const missing = (end: Index) => {
    for (; expected < end && damaged.length < damagedListMax; expected++) damaged.push(expected);
  };
  for (const row of database.prepare<[], EntryRow>(`${selectRows} ORDER BY idx`).raw().iterate()) {
    missing(row[0]);
    if (damaged.length >= damagedListMax) return damaged;
    try {
      fromRow(row);
    } catch {
      if (!excused.has(row[0])) damaged.push(row[0]);
    }
    expected = row[0] + 1;
  }
  missing(bounds.lastIndex + 1);
  return damaged;
}

/** Whether the mark blames the checksum of an empty entry, although every entry of the log verifies. */
export function isFalseMark(database: Connection, bounds: LogBounds, sentence: string): boolean {
  const blamed = releasedMark.exec(sentence)?.[1];
  const row = blamed === undefined ? undefined : rowAt(database, Number(blamed));
  return row !== undefined && isEmptyRow(row) && damagedEntriesOf(database, bounds).length === 0;
}

/** Stores the right checksums of empty entries, and lifts a false mark. The caller provides the transaction. */
export function repairEmptyEntries(database: Connection, state: StateRows, bounds: LogBounds): void {
  const replace = database.prepare<EntryRow>(
    'REPLACE INTO entries (idx, term, type, data, crc) VALUES (?, ?, ?, ?, ?)',
  );
  for (const [index, term] of entriesWithoutChecksum(database, bounds))
    replace.run(...toRow({ type: 'empty', index, term }));
  const mark = state.get('damaged');
  if (mark !== undefined && isFalseMark(database, bounds, mark.sentence)) state.delete('damaged');
}

/**
 * The empty entries with the checksum 0 that are otherwise intact. No checksum protects the term of such an entry, so
 * it must fit the terms of its neighbours.
 */
function entriesWithoutChecksum(database: Connection, { compactionPoint, currentTerm }: LogBounds): EntryRow[] {
  const hasFittingTerm = ([index, term]: EntryRow): boolean => {
    if (term < (rowAt(database, index - 1)?.[1] ?? compactionPoint.term)) return false;
    const next = rowAt(database, index + 1);
    if (next === undefined) return term <= currentTerm;
    // A leader begins its term with an empty entry, so any other entry has the term of the one before it.
    return isEmptyRow(next) ? term <= next[1] : term === next[1];
  };
  // The length is in the header of a row, so SQLite skips large entries without reading their data.
  const rows = database.prepare<[], EntryRow>(`${selectRows} WHERE length(data) = 0 AND crc = 0`).raw().all();
  return rows.filter((row) => isEmptyRow(row) && hasFittingTerm(row));
}

function rowAt(database: Connection, index: Index): EntryRow | undefined {
  return database.prepare<[Index], EntryRow>(`${selectRows} WHERE idx = ?`).raw().get(index);
}
