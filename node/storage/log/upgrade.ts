/**
 * Converts a raft.db from an earlier release to the current format when it is opened. Each step is idempotent, changes no
 * entry's contents, and leaves a file that the previous release can open.
 *
 * - Up to 0.7.0, on some versions of Node, an empty entry got the checksum 0. Those releases also marked a directory as
 *   damaged when they read an empty entry whose checksum was right.
 * - 0.1.0 starts without maintaining `pasts`.
 * - The write-ahead log was once preallocated through the table `layout`, which a killed process left behind.
 *
 * An inspection must not write, so it asks `damagedAfterUpgrade` and `isSpuriousDamageMark` what an upgrade would leave.
 */
import type { Index, KnownPast } from '../../raft/types.js';
import type { Connection } from '../database.js';
import type { Identity } from '../types.js';
import { type EntryRow, isEmptyRow, toRow } from './entry-codec.js';
import type { StateRows } from './state-rows.js';
import { damagedEntriesOf, type LogBounds, selectRows } from './verify-log.js';

/** The sentence that a release stored in its mark. 0.1.0 and 0.2.0 used the second wording. */
const releasedMark =
  /^Entry (\d+) of the log is damaged: (?:it does not match its checksum|its checksum does not fit)\.$/;

/** Must be called within a transaction. */
export function upgradeRaftFile(database: Connection, state: StateRows, bounds: LogBounds): void {
  database.exec('DROP TABLE IF EXISTS layout');
  repairEmptyEntries(database, state, bounds);
  const pasts = pastsAtStart({
    pasts: state.get('pasts') ?? [],
    pastsKeptBy: state.get('pastsKeptBy'),
    incarnation: state.get('incarnation') ?? 0,
    identity: state.get('identity') ?? null,
  });
  state.put('pasts', [...pasts]);
}

/** Like `damagedEntriesOf`, but without the entries that an upgrade repairs. */
export function damagedAfterUpgrade(database: Connection, bounds: LogBounds): readonly Index[] {
  return damagedEntriesOf(database, bounds, new Set(entriesWithoutChecksum(database, bounds).map(([index]) => index)));
}

/**
 * Returns the stored `KnownPast` records that are still valid at a start. If the last process ran a version that does
 * not maintain them, the member's record about itself is outdated, and would make an intact disk look like an older
 * copy. That record is then dropped, and the member's term and log are used instead.
 */
export function pastsAtStart(stored: {
  readonly pasts: readonly KnownPast[];
  readonly pastsKeptBy: number | undefined;
  readonly incarnation: number;
  readonly identity: Identity | null;
}): readonly KnownPast[] {
  const { pasts, incarnation, pastsKeptBy = incarnation, identity } = stored;
  return pastsKeptBy === incarnation ? pasts : pasts.filter(({ id }) => id !== identity?.nodeId);
}

/** Whether the mark blames the checksum of an empty entry, although every entry of the log verifies. */
export function isSpuriousDamageMark(database: Connection, bounds: LogBounds, sentence: string): boolean {
  const blamed = releasedMark.exec(sentence)?.[1];
  const row = blamed === undefined ? undefined : rowAt(database, Number(blamed));
  return row !== undefined && isEmptyRow(row) && damagedAfterUpgrade(database, bounds).length === 0;
}

/** Stores the correct checksums of empty entries, and removes the `damaged` mark if it was set in error. */
function repairEmptyEntries(database: Connection, state: StateRows, bounds: LogBounds): void {
  const replace = database.prepare<EntryRow>(
    'REPLACE INTO entries (idx, term, type, data, crc) VALUES (?, ?, ?, ?, ?)',
  );
  for (const [index, term] of entriesWithoutChecksum(database, bounds))
    replace.run(...toRow({ type: 'empty', index, term }));
  const mark = state.get('damaged');
  if (mark !== undefined && isSpuriousDamageMark(database, bounds, mark.sentence)) state.delete('damaged');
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
