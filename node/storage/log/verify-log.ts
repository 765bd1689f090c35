/** Verifies the whole log. */
import type { Index, Term } from '../../raft/types.js';
import type { Connection } from '../database.js';
import { type EntryRow, fromRow } from './entry-codec.js';

const damagedListMax = 100;
export const selectRows = 'SELECT idx, term, type, data, crc FROM entries';

export interface LogBounds {
  readonly compactionPoint: { readonly index: Index; readonly term: Term };
  readonly lastIndex: Index;
  readonly currentTerm: Term;
}

/** The first hundred indexes whose entry is missing or does not match its checksum. The checksums of `excused` are ignored. */
export function damagedEntriesOf(
  database: Connection,
  bounds: LogBounds,
  excused?: ReadonlySet<Index>,
): readonly Index[] {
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
      if (!excused?.has(row[0])) damaged.push(row[0]);
    }
    expected = row[0] + 1;
  }
  missing(bounds.lastIndex + 1);
  return damaged;
}
