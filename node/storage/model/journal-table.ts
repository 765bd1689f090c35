/** The journal of model.db: the outcome of each recent request, with indexes in memory by request id and by size. */

import { upTo } from '../../../messaging/util/json-size.js';
import type { Entity, EntityPatch } from '../../../messaging/wire/schemas/model.js';
import { LargeChanges, smallChangeBytesMax } from '../../model/large-changes.js';
import type { ChangeRow, ChangeSearch, JournalRow, LargeChangesView } from '../../model/store.js';
import type { Connection } from '../database.js';
import { RequestIndex } from './request-index.js';

import { lengthOf, parse, parseEntity } from './rows.js';

interface JournalColumns {
  readonly idx: number;
  readonly request_id: string;
  readonly type: JournalRow['type'];
  readonly previous_index: number | null;
  readonly entity: string | null;
  readonly asked_by: string | null;
  readonly asked_at: number | null;
  readonly refusal: string | null;
  readonly part_of: string | null;
  readonly message: string | null;
  readonly undoes: string | null;
}

export class JournalTable {
  readonly #statements;
  readonly #bodyOf: (entity: Entity) => string;
  #requests = new RequestIndex([]);
  readonly #large = new LargeChanges();

  /** @param bodyOf returns the JSON of an entity */
  constructor(database: Connection, bodyOf: (entity: Entity) => string) {
    this.#statements = prepare(database);
    this.#bodyOf = bodyOf;
  }

  /** Reads the whole journal. Every method except `rowsAfter` needs this first. */
  buildIndexes(): void {
    this.#requests = new RequestIndex(this.#statements.requests.iterate());
    for (const [index, requestId, partOf, bytes, isTrimmed] of this.#statements.changeSizes.iterate())
      this.#large.add({ index, requestId, partOf: partOf ?? undefined }, bytes, isTrimmed === 1);
  }

  append(row: JournalRow): void {
    if (this.outcomeOf(row.requestId) !== undefined)
      throw new Error(`the journal already contains the request ${row.requestId}`);
    this.#requests.add(row.requestId, row.index);
    if (row.type === 'refused') {
      const refusal = JSON.stringify({ code: row.code, message: row.message });
      this.#statements.appendJournal.run(
        row.index,
        row.requestId,
        row.type,
        null,
        null,
        null,
        null,
        refusal,
        null,
        null,
        null,
      );
    } else {
      this.#large.add(row, this.#insertChange(row), row.trimmed !== undefined);
    }
  }

  /** Returns the size of the row's values in bytes. */
  #insertChange({
    index,
    requestId,
    type,
    previousIndex,
    entity,
    by,
    at,
    partOf,
    message,
    undoes,
    replaced,
    trimmed,
  }: ChangeRow): number {
    const body = this.#bodyOf(entity);
    const detail = trimmed === undefined ? replaced : { trimmed };
    const text = detail === undefined ? null : JSON.stringify(detail);
    this.#statements.appendJournal.run(
      index,
      requestId,
      type,
      previousIndex,
      body,
      by,
      at,
      text,
      partOf ?? null,
      message ?? null,
      undoes ?? null,
    );
    return Buffer.byteLength(body) + Buffer.byteLength(text ?? '');
  }

  largeChanges(): LargeChangesView {
    return this.#large;
  }

  putTrimmed(row: ChangeRow): void {
    // SQLite merges nearly empty pages after a DELETE, but not after an UPDATE.
    this.#statements.deleteJournalRow.run(row.index);
    this.#insertChange(row);
    this.#large.trimmed(row);
  }

  outcomeOf(requestId: string): JournalRow | undefined {
    return this.#requests.find(requestId, (index) =>
      this.rowsAfter(index - 1, 1).find((row) => row.requestId === requestId),
    );
  }

  changesAfter(index: number, limit: number, bytesMax?: number): readonly ChangeRow[] {
    const { changesAfter } = this.#statements;
    const after = Math.max(index, this.#large.trimmedThrough);
    const rows = (
      bytesMax === undefined
        ? changesAfter.all(after, limit)
        : upTo(bytesMax, changesAfter.iterate(after, limit), ({ entity }) => lengthOf(entity ?? ''))
    ).map(toJournalRow);
    return rows.filter((row) => row.type !== 'refused');
  }

  changesBefore({
    before,
    after,
    limit,
    bytesMax = Infinity,
    entityText = '',
    requestText = '',
  }: ChangeSearch): readonly ChangeRow[] {
    const wanted = { before, after, limit, entityText, requestText };
    const rows = upTo(bytesMax, this.#statements.changesBefore.iterate(wanted), bytesOf).map(toJournalRow);
    return rows.filter((row) => row.type !== 'refused');
  }

  rowsAfter(index: number, limit: number, bytesMax?: number): readonly JournalRow[] {
    const { journalAfter } = this.#statements;
    const rows =
      bytesMax === undefined
        ? journalAfter.all(index, limit)
        : upTo(bytesMax, journalAfter.iterate(index, limit), bytesOf);
    return rows.map(toJournalRow);
  }

  prune(throughIndex: number): void {
    this.#statements.pruneJournal.run(throughIndex);
    this.#requests.forgetThrough(throughIndex);
    this.#large.pruned(throughIndex);
  }
}

const bytesOf = ({ entity, refusal }: JournalColumns): number => lengthOf(entity ?? '') + lengthOf(refusal ?? '');

function toJournalRow(row: JournalColumns): JournalRow {
  const common = { index: row.idx, requestId: row.request_id };
  if (row.type === 'refused')
    return { ...common, type: row.type, ...parse<{ code: string; message: string }>(row.refusal ?? '') };
  return {
    ...common,
    type: row.type,
    previousIndex: row.previous_index ?? 0,
    entity: parseEntity(row.entity ?? ''),
    by: row.asked_by ?? '',
    at: row.asked_at ?? 0,
    ...(row.part_of === null ? {} : { partOf: row.part_of }),
    ...(row.message === null ? {} : { message: row.message }),
    ...(row.undoes === null ? {} : { undoes: row.undoes }),
    ...(row.refusal === null ? {} : detailOf(row.refusal)),
  };
}

/** The column `refusal` of a trimmed change begins with this text, which no patch does. */
const trimmedPrefix = '{"trimmed":';

function detailOf(text: string): Pick<ChangeRow, 'replaced' | 'trimmed'> {
  return text.startsWith(trimmedPrefix) ? parse(text) : { replaced: parse<EntityPatch>(text) };
}

function prepare(database: Connection) {
  const journal =
    'idx, request_id, type, previous_index, entity, asked_by, asked_at, refusal, part_of, message, undoes';
  // `octet_length` does not read the value, so neither expression reads large values.
  const bytes = 'octet_length(entity) + ifnull(octet_length(refusal), 0)';
  const isTrimmed = `CASE WHEN octet_length(refusal) < 100 THEN instr(refusal, '${trimmedPrefix}') = 1 ELSE 0 END`;
  return {
    requests: database.prepare<[], [string, number]>('SELECT request_id, idx FROM journal ORDER BY idx').raw(),
    appendJournal: database.prepare<(string | number | null)[]>(
      `INSERT INTO journal (${journal}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
    ),
    changesAfter: database.prepare<[number, number], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx > ? AND entity IS NOT NULL ORDER BY idx LIMIT ?`,
    ),
    changesBefore: database.prepare<[Required<Omit<ChangeSearch, 'bytesMax'>>], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx < $before AND idx > $after AND entity IS NOT NULL
         AND substr(request_id, 1, length($requestText)) = $requestText AND instr(entity, $entityText) > 0
       ORDER BY idx DESC LIMIT $limit`,
    ),
    journalAfter: database.prepare<[number, number], JournalColumns>(
      `SELECT ${journal} FROM journal WHERE idx > ? ORDER BY idx LIMIT ?`,
    ),
    changeSizes: database
      .prepare<[], [number, string, string | null, number, number]>(
        `SELECT idx, request_id, part_of, ${bytes}, ${isTrimmed} FROM journal WHERE entity IS NOT NULL
           AND idx >= (SELECT min(idx) FROM journal WHERE ${bytes} > ${smallChangeBytesMax} OR ${isTrimmed})
         ORDER BY idx`,
      )
      .raw(),
    deleteJournalRow: database.prepare<[number]>('DELETE FROM journal WHERE idx = ?'),
    pruneJournal: database.prepare<[number]>('DELETE FROM journal WHERE idx <= ?'),
  };
}
