/**
 * Answers `model.history` from the journal. The journal is read in steps, so that a long one never blocks the event
 * loop.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { formatPosition, parsePosition } from '../../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { ChangeCount, PastChange } from '../../../messaging/wire/schemas/changes.js';
import { requireMeta } from '../../member/callers/requests.js';
import {
  type ChangeRow,
  type ChangeSearch,
  commandIdOf,
  contentBefore,
  journalBeginning,
  type ModelMeta,
  type ModelStore,
  positionOfRow,
  spansOf,
} from '../../model/index.js';
import { journalCutOf } from '../../model/journal-cut.js';
import { withoutValues } from '../limits/shortened.js';

export type Journal = Pick<
  ModelStore,
  'meta' | 'changesBefore' | 'outcomeOf' | 'get' | 'idOfName' | 'largeChanges' | 'record' | 'records' | 'journalAfter'
>;

/** Number of indexes searched in one step, which takes a few milliseconds. */
const pieceIndexes = 1_000;
/** Limits on the rows that are read in one step. */
const piece = { limit: 100, bytesMax: 512 * 1024 };

/** The changes that the journal holds, newest first. `before` and `after` are row indexes. */
export async function* changesBack(
  journal: Journal,
  { before = Number.MAX_SAFE_INTEGER, after = Number.MIN_SAFE_INTEGER, ...texts }: Partial<Omit<ChangeSearch, 'limit'>>,
): AsyncGenerator<ChangeRow> {
  for (const span of spansOf(requireMeta(journal))) {
    const end = Math.max(after, span.after) + 1;
    for (let below = Math.min(before, span.through + 1); below > end;) {
      const from = Math.max(end, below - pieceIndexes);
      const rows = journal.changesBefore({ before: below, after: from - 1, ...piece, ...texts });
      yield* rows;
      below = rows.at(-1)?.index ?? from;
      await nextTurn();
    }
  }
}

/**
 * Parses a position that a user has typed, and returns its row index and whether the journal reaches back that far.
 * Returns null if the text is not a position.
 * @throws QuorateError `not-found` if the journal does not contain that timeline
 */
export function rowAt(meta: ModelMeta, text: string): { readonly row: number; readonly isKept: boolean } | null {
  const named = parsePosition(text);
  if (named === null) return null;
  const span = spansOf(meta).find(
    ({ timeline, indexType }) => timeline.epoch === named.epoch && indexType === named.indexType,
  );
  if (span === undefined)
    throw new QuorateError('not-found', `${text} belongs to another timeline of the model`, {
      remedy: `The history of this model begins at ${formatPosition(journalBeginning(meta))}. Earlier models are in the backups: \`quorate snapshot list\`.`,
    });
  const row = named.index - span.offset;
  // Reject an index beyond the end of an earlier timeline, because those rows belong to the next timeline.
  if (row > span.through && span.timeline.id !== meta.position.timeline.id)
    throw new QuorateError(
      'not-found',
      `the timeline of ${text} ended at ${formatPosition(positionOfRow(meta, span.through))}`,
      listRemedy,
    );
  return { row, isKept: row > span.after };
}

export const listRemedy = 'List the changes: `quorate model history`.';

export function changesOf(
  journal: Journal,
  kind: string,
  id: string,
  before?: number,
  after?: number,
): AsyncGenerator<ChangeRow> {
  return matching(changesBack(journal, { before, after, entityText: `"id":${JSON.stringify(id)}` }), ({ entity }) => {
    return entity.kind === kind && entity.id === id;
  });
}

export async function* matching(
  rows: AsyncGenerator<ChangeRow>,
  isWanted: (row: ChangeRow) => boolean,
): AsyncGenerator<ChangeRow> {
  for await (const row of rows) if (isWanted(row)) yield row;
}

export async function firstOf(rows: AsyncGenerator<ChangeRow>): Promise<ChangeRow | undefined> {
  for await (const row of rows) return row;
  return undefined;
}

/**
 * Converts a row of the journal to an entry of the history.
 * @param earlier the preceding change of the same entity, if it is known
 */
export function pastChange(
  journal: Journal,
  row: ChangeRow,
  counts: readonly ChangeCount[],
  earlier?: ChangeRow,
): PastChange {
  const { index, requestId, by, at, type, entity } = row;
  const before = contentBefore(row, earlier);
  return {
    position: positionOfRow(requireMeta(journal), index),
    requestId,
    by,
    ...(row.message === undefined ? {} : { message: row.message }),
    ...(row.undoes === undefined ? {} : { undoes: row.undoes }),
    ...(journal.record('policyOverride', commandIdOf(row)) && { overridesPolicy: true }),
    ...(journal.record('nowCommand', commandIdOf(row)) && { now: true }),
    at,
    type,
    entity,
    ...(before === undefined ? {} : { before }),
    ...(row.trimmed && { trimmed: true }),
    counts: [...counts],
  };
}

/** Counts changes by type of change and kind of entity. */
export class Counts {
  readonly #counts = new Map<string, ChangeCount>();
  readonly #updatedConfigs = new Set<string>();

  /** A rollout updates a shared config in each stage, which counts as one change. */
  addRow({ type, entity: { kind, id } }: ChangeRow): void {
    if (type === 'updated' && kind === 'config') {
      if (this.#updatedConfigs.has(id)) return;
      this.#updatedConfigs.add(id);
    }
    this.add(type, kind);
  }

  add(type: ChangeCount['type'], kind: string): this {
    const count = this.#counts.get(`${type} ${kind}`)?.count ?? 0;
    this.#counts.set(`${type} ${kind}`, { type, kind, count: count + 1 });
    return this;
  }

  get all(): ChangeCount[] {
    return [...this.#counts.values()];
  }
}

/** Size limit of a list in an answer: half of NATS's default `max_payload`. */
const listedBytesMax = 512 * 1024;
/** Under a smaller `max_payload`, a page leaves this much for the rest of its answer. */
const envelopeBytes = 64 * 1024;

/** Keeps a list of entities or changes within the size of an answer. */
export class AnswerRoom {
  #bytes = 0;
  readonly #bytesMax: number;

  constructor(payloadBytesMax = Infinity) {
    this.#bytesMax = Math.min(listedBytesMax, payloadBytesMax - envelopeBytes);
  }

  /**
   * Counts the item and returns whether it fits. The first item always fits. After an item has not fitted, no later one
   * does.
   */
  takes(item: unknown): boolean {
    const isFirst = this.#bytes === 0;
    this.#bytes += Buffer.byteLength(JSON.stringify(item));
    return isFirst || this.#bytes <= this.#bytesMax;
  }
}

type Answer = ApiResult<'model.history'>;

/**
 * Cursors must be at least 1, but rows of earlier timelines may have lower indexes. Those are mapped to cursors at or
 * just below this value.
 */
const cursorOfRowZero = 2 ** 48;
const cursorOf = (row: number): number => (row >= 1 ? row : cursorOfRowZero + row);
const rowOfCursor = (cursor: number): number =>
  cursor > cursorOfRowZero / 2 && cursor <= cursorOfRowZero ? cursor - cursorOfRowZero : cursor;

export async function answerHistory(
  journal: Journal,
  params: ApiParsedParams<'model.history'>,
  payloadBytesMax?: number,
): Promise<Answer> {
  const { kind, ref, through, limit, requestIdPrefix } = params;
  const meta = requireMeta(journal);
  const last = through === undefined ? null : rowAt(meta, through);
  const given = params.before === undefined ? undefined : rowOfCursor(params.before);
  const before = last === null ? given : last.row + 1;
  // A client that does not know of trimmed changes would take their entities for complete.
  const after = params.trimmed === true ? Number.MIN_SAFE_INTEGER : journal.largeChanges().trimmedThrough;
  const room = new AnswerRoom(payloadBytesMax);
  const found =
    kind === undefined || ref === undefined
      ? await commandsBefore(journal, { before, after, requestText: requestIdPrefix }, limit, room)
      : await entityBefore(journal, { kind, id: await idOf(journal, kind, ref), before, after, limit }, room);
  const next = found.next === null ? null : cursorOf(found.next);
  if (params.trimmed !== true && found.changes.some(({ trimmed }) => trimmed))
    throw new QuorateError('overloaded', 'the history was trimmed while it was being read');
  const cut = next === null ? journalCutOf(journal) : undefined;
  return {
    changes: found.changes.map((each) => (params.onlyBefore ? { ...each, entity: withoutValues(each.entity) } : each)),
    ...(cut && { cut }),
    next,
    position: meta.position,
    forgotten: positionOfRow(meta, after),
  };
}

type Page = Pick<Answer, 'changes' | 'next'>;

async function entityBefore(
  journal: Journal,
  { kind, id, before, after, limit }: { kind: string; id: string; before?: number; after: number; limit: number },
  room: AnswerRoom,
): Promise<Page> {
  const rows: ChangeRow[] = [];
  const read = new AnswerRoom();
  for await (const row of changesOf(journal, kind, id, before, after)) {
    rows.push(row);
    // The row that exceeds a limit is not listed. It shows that more follow.
    if (rows.length > limit || !read.takes(row.entity)) break;
  }
  const changes = rows
    .slice(0, limit)
    .map((row, place) => pastChange(journal, row, new Counts().add(row.type, kind).all, rows[place + 1]))
    .filter((change) => room.takes(change));
  return { changes, next: rows.length > changes.length ? (rows[changes.length - 1]?.index ?? null) : null };
}

/**
 * Returns a page of the history, with adjacent changes grouped by command. A command whose changes are far apart is
 * listed twice, and a rollout that another operator has continued is listed once for each.
 */
async function commandsBefore(
  journal: Journal,
  search: Partial<Pick<ChangeSearch, 'before' | 'after' | 'requestText'>>,
  limit: number,
  room: AnswerRoom,
): Promise<Page> {
  const groups = new Map<string, { readonly last: ChangeRow; readonly counts: Counts }>();
  /** Keyed by command. An override is recorded only with its time, so it is attributed to the next write. */
  const overriders = new Map<string, string>();
  const listed = (last: ChangeRow, counts: Counts): PastChange => {
    const change = pastChange(journal, last, counts.all);
    const { overridesPolicy: _ofAnother, ...plain } = change;
    return (overriders.get(commandIdOf(last)) ?? last.by) === last.by ? change : plain;
  };
  const page = (next: number | null): Page => ({
    changes: [...groups.values()].map(({ last, counts }) => listed(last, counts)),
    next,
  });
  const overriddenAt = new Map<string, number>();
  for await (const row of changesBack(journal, search)) {
    const id = commandIdOf(row);
    if (!overriddenAt.has(id)) overriddenAt.set(id, journal.record('policyOverride', id)?.at ?? Infinity);
    if (row.at >= (overriddenAt.get(id) ?? Infinity)) overriders.set(id, row.by);
    const key = `${id} ${row.by}`;
    const group = groups.get(key) ?? { last: row, counts: new Counts() };
    if (!groups.has(key) && (groups.size === limit || !room.takes(pastChange(journal, row, []))))
      return page(row.index + 1);
    groups.set(key, group);
    group.counts.addRow(row);
  }
  return page(null);
}

/** Resolves a name or id to an id. A deleted entity is looked up in the journal, which is the only record of it. */
async function idOf(journal: Journal, kind: string, ref: string): Promise<string> {
  const held = journal.idOfName(kind, ref) ?? journal.get(kind, ref)?.id;
  if (held !== undefined) return held;
  const text = JSON.stringify(ref);
  const isMeant = ({ entity }: ChangeRow): boolean => entity.kind === kind && [entity.name, entity.id].includes(ref);
  const last = await firstOf(matching(changesBack(journal, { entityText: text }), isMeant));
  if (last !== undefined) return last.entity.id;
  throw new QuorateError('not-found', `there is no ${kind} ${ref} in the model or in its history`, {
    remedy: `Changes up to ${formatPosition(journalBeginning(requireMeta(journal)))} are not kept. ${journalCutOf(journal) ? 'The end of `quorate model history` says where they are. ' : ''}List the entities: \`quorate model list ${kind}\`.`,
  });
}
