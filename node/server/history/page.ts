/** One page of the history: events from the file and changes of the model from its journal, merged by time, newest first. */

import { firstWithin, jsonBytes } from '../../../messaging/util/json-size.js';
import { historyKinds } from '../../../messaging/wire/history-kinds.js';
import type { ApiParsedParams } from '../../../messaging/wire/schemas/api.js';
import type { QuorateEvent } from '../../../messaging/wire/schemas/events.js';
import type { HistoryPage } from '../../../messaging/wire/schemas/history.js';
import type { ChangeRow, ModelStore } from '../../model/index.js';
import { timelineCutsOf } from '../../model/journal-cut.js';
import type { HistoryRow, HistoryStore } from '../../storage/index.js';
import { pageBytesMax, type Reading } from '../limits/answers.js';
import { changeEvent } from '../publish/events.js';

export interface PageSources {
  readonly model: Pick<ModelStore, 'meta' | 'changesBefore' | 'largeChanges' | 'records' | 'journalAfter'>;
  readonly nodeId: string;
  events(query: Parameters<HistoryStore['page']>[0]): readonly HistoryRow[];
  keptSince(): number | null;
}

/** Number of journal indexes that are searched in one step, which takes about a millisecond. */
const pieceIndexes = 100;

export function readPage(params: ApiParsedParams<'history.list'>, sources: PageSources): Reading<HistoryPage> {
  const { since = 0, until = Number.MAX_SAFE_INTEGER, kinds = historyKinds, before, limit } = params;
  const changes = kinds.includes('model')
    ? changesBackwards(sources.model, { since, until, below: before?.change, limit: limit + 1 })
    : () => [];
  return () => {
    const found = changes();
    if (found === undefined) return undefined;
    // Both sources give more than a page if they can, so the page never reaches beyond the end of one that was cut.
    const rows = sources.events({
      since,
      until,
      kinds,
      before: before?.event,
      limit: limit + 1,
      bytesMax: 2 * pageBytesMax,
    });
    const position = sources.model.meta()?.position;
    const made = position === undefined ? [] : found.map((row) => changeEvent(row, position, sources.nodeId));
    const merged = newestFirst(
      rows.map(({ at, body }) => ({ at, event: JSON.parse(body) as QuorateEvent })),
      made.map((event, at) => ({ at: found[at]?.at ?? 0, event })),
    );
    const events = firstWithin(merged, limit, pageBytesMax);
    const trimmedUntil = kinds.includes('model') ? lastTrimmed(sources.model)?.at : undefined;
    const cuts = kinds.includes('model') ? timelineCutsOf(sources.model) : [];
    return {
      events,
      ...(cuts.length > 0 && { cuts }),
      more: merged.length > events.length,
      ...(trimmedUntil !== undefined && { trimmedUntil }),
      keptSince: sources.keptSince(),
    };
  };
}

function lastTrimmed(model: PageSources['model']): ChangeRow | undefined {
  const { trimmedThrough } = model.largeChanges();
  return model.changesBefore({ before: trimmedThrough + 1, after: trimmedThrough - 1, limit: 1 })[0];
}

interface Timed {
  readonly at: number;
  readonly event: QuorateEvent;
}

/**
 * Merges two lists by time, and preserves the order within each. Sorting would be wrong, because the times in the
 * journal can go backwards after a change of leader.
 */
function newestFirst(events: readonly Timed[], changes: readonly Timed[]): readonly QuorateEvent[] {
  const merged: QuorateEvent[] = [];
  let event = 0;
  let change = 0;
  while (event < events.length || change < changes.length) {
    const takesEvent = (events[event]?.at ?? -1) >= (changes[change]?.at ?? -1);
    const next = takesEvent ? events[event++] : changes[change++];
    if (next !== undefined) merged.push(next.event);
  }
  return merged;
}

interface ChangesQuery {
  readonly since: number;
  readonly until: number;
  /** Only changes with a lower index. */
  readonly below: number | undefined;
  readonly limit: number;
}

/**
 * Returns a function that reads the journal backwards, one step per call. It returns undefined until the search is
 * complete, and then returns the changes, newest first.
 */
function changesBackwards(
  model: PageSources['model'],
  { since, until, below, limit }: ChangesQuery,
): () => readonly ChangeRow[] | undefined {
  const found: ChangeRow[] = [];
  let end = below;
  let bytes = 0;
  return () => {
    const meta = model.meta();
    if (meta === undefined) return found;
    end ??= meta.lastChangeIndex + 1;
    const from = Math.max(meta.journalStart, end - 1 - pieceIndexes);
    if (from >= end - 1 || found.length >= limit || bytes > pageBytesMax) return found.slice(0, limit);
    const piece = model.changesBefore({ before: end, after: from, limit: pieceIndexes, bytesMax: pageBytesMax });
    const wanted = piece.filter(({ at, trimmed }) => at >= since && at < until && trimmed === undefined);
    found.push(...wanted);
    for (const { entity } of wanted) bytes += jsonBytes(entity);
    end = piece.at(-1)?.index ?? from + 1;
    // Stop when a whole step is older than `since`. The journal is ordered by index, and the clocks of its leaders may
    // differ, but not by the time that a whole step spans.
    if (piece.length > 0 && piece.every(({ at }) => at < since)) end = meta.journalStart;
    return undefined;
  };
}
