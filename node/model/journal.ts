/**
 * Defines which entries the journal covers, and maps its rows to positions. The journal survives a new timeline if the
 * entities do, so its rows may belong to several timelines. Rows are ordered by their *row index*. In the current
 * timeline, that is the index of the log entry. A migration restarts the numbering of entries, and therefore moves the
 * earlier rows to row indexes of 0 and below.
 */
import type { Position } from '../../messaging/wire/position.js';
import type { EarlierJournal, JournalSpan, ModelMeta } from './store.js';

/** Number of log entries for which outcomes and changes are remembered, with at most one row for each. */
export const journalIndexesMax = 100_000;
/** The journal is pruned in slices of this many entries, to spread the cost. */
export const journalSlice = 1_000;
/** Maximum number of earlier timelines whose changes can still be read. */
export const earlierTimelinesMax = 32;

/** Returns one span of rows for each timeline in the journal, starting with the current timeline. */
export function spansOf({ position, journalStart, earlier }: ModelMeta): readonly [JournalSpan, ...JournalSpan[]] {
  const { timeline, indexType, index } = position;
  const present = { timeline, indexType, after: journalStart, through: index, offset: 0 };
  // `journalStart` moves at the first pruning in the current timeline, which deletes all rows of earlier timelines.
  return earlier?.journalStart === journalStart ? [present, ...earlier.spans] : [present];
}

/** The position at which the change in this row was made. */
export function positionOfRow(meta: ModelMeta, row: number): Position {
  const span = spansOf(meta).find(({ after, through }) => row > after && row <= through);
  // Earlier versions kept some rows outside all spans, only for their request ids. Such changes are already part of the
  // model at the beginning of the journal.
  if (span === undefined) return journalBeginning(meta);
  return { timeline: span.timeline, indexType: span.indexType, index: row + span.offset };
}

/** Returns the position after which the journal begins. Changes up to that position are not kept. */
export function journalBeginning(meta: ModelMeta): Position {
  const [present, ...earlier] = spansOf(meta);
  const { timeline, indexType, after, offset } = earlier.at(-1) ?? present;
  return { timeline, indexType, index: after + offset };
}

/**
 * The rows that a new timeline inherits: those of the last {@link journalIndexesMax} entries.
 * @param journalStart the index after which the new timeline begins
 * @param shift the number that the caller subtracts from every row index
 */
export function inheritedJournal(previous: ModelMeta, journalStart: number, shift: number): EarlierJournal {
  const [present, ...earlier] = spansOf(previous);
  const spans: JournalSpan[] = [];
  let room = journalIndexesMax;
  for (const span of previous.lastChangeIndex === 0 ? earlier : [present, ...earlier]) {
    if (room === 0 || spans.length === earlierTimelinesMax) break;
    const after = Math.max(span.after, span.through - room);
    room -= span.through - after;
    spans.push({ ...span, after: after - shift, through: span.through - shift, offset: span.offset + shift });
  }
  return { journalStart, spans };
}

/** The row index up to which the caller prunes the journal after a new timeline has inherited it. */
export function expiredRows({ earlier }: ModelMeta): number {
  const spans = earlier?.spans ?? [];
  const indexes = spans.reduce((sum, { after, through }) => sum + through - after, 0);
  const isFull = indexes >= journalIndexesMax || spans.length === earlierTimelinesMax;
  return (isFull ? spans.at(-1)?.after : undefined) ?? Number.MIN_SAFE_INTEGER;
}
