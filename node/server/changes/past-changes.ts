/** Reads past changes from the journal. It reads in steps, so that a long journal never blocks the event loop. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { formatPosition, parsePosition } from '../../../messaging/wire/position.js';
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
