/**
 * Records the range of indexes that each leadership wrote, so that the mark of a router's last change shows whether
 * this model has ever contained that change. The newest range is in the meta, and finished ones are records. They
 * survive every new timeline, and a restore adds those of its file.
 *
 * A leader attaches its random id to entity commands until one of them has opened its range. An election therefore
 * needs no extra entry, and a leadership without changes leaves no record.
 */
import { hash } from 'node:crypto';
import type { HistoryLink, HistoryMark } from '../../messaging/wire/history-mark.js';
import type { HistoryRange, ModelStore } from './store.js';

/** Minimum number of ranges that are kept. Older ones are pruned in slices. */
export const rangesKeptMin = 10_000;
export const rangesSlice = 100;
/** The only key of the bucket `historyPruned`. */
const prunedKey = 'number';

type Reader = Pick<ModelStore, 'meta' | 'record'>;

/**
 * Adds a change to the newest range, or opens another, and returns the range that is then the newest.
 * @param change `leadership` is absent if the proposer has already seen its own range
 */
export function recordChange(
  store: ModelStore,
  newest: HistoryRange | undefined,
  change: { readonly leadership: string | undefined; readonly timeline: string; readonly index: number },
): HistoryRange | undefined {
  const { leadership = newest?.leadership, timeline, index } = change;
  if (leadership === undefined) return undefined;
  if (newest?.leadership === leadership && newest.timeline === timeline) return { ...newest, through: index };
  // A restore may have added a longer range with this id.
  if (newest !== undefined && newest.through > (store.record('historyRange', newest.id)?.through ?? -1))
    store.putRecord('historyRange', newest.id, newest);
  const number = Math.max(numberOf(newest?.id ?? '0'), prunedThrough(store)) + 1;
  if (number % rangesSlice === 0) prune(store, number - rangesKeptMin);
  const random = hash('sha256', `${leadership} ${timeline}`).slice(0, 16);
  const range = { id: `${number}-${random}`, leadership, timeline, first: index, through: index };
  return newest === undefined ? range : { ...range, previous: endOf(newest) };
}

function prune(store: ModelStore, through: number): void {
  if (through <= prunedThrough(store)) return;
  for (const { key } of store.records('historyRange'))
    if (numberOf(key) <= through) store.deleteRecord('historyRange', key);
  store.putRecord('historyPruned', prunedKey, { through });
}

function prunedThrough(store: Reader): number {
  return store.record('historyPruned', prunedKey)?.through ?? 0;
}

/** An id begins with the number of its range, so that a pruned range is not mistaken for a lost one. */
function numberOf(id: string): number {
  return Number.parseInt(id, 10);
}

export function endOf({ id, through }: HistoryRange): HistoryMark {
  return { id, index: through };
}

/**
 * - `known`: this model has applied the change.
 * - `ahead`: the change is beyond the newest range, which may still grow.
 * - `lost`: the id is unknown, or the change is beyond a finished range. This is proof only after a read barrier that
 *   began after the mark was received.
 * - `pruned`: the range is too old to tell.
 */
export type MarkVerdict = 'known' | 'ahead' | 'lost' | 'pruned';

/** @param leadership the id of the present leadership, which only the leader knows */
export function judgeMark(store: Reader, { id, index }: HistoryMark, leadership?: string): MarkVerdict {
  const meta = store.meta();
  const newest = meta?.history?.id === id ? meta.history : undefined;
  if (newest !== undefined && index <= newest.through) return 'known';
  const finished = store.record('historyRange', id);
  if (finished !== undefined && index <= finished.through) return 'known';
  if (newest === undefined) {
    const pruned = prunedThrough(store);
    return finished === undefined && pruned > 0 && numberOf(id) <= pruned ? 'pruned' : 'lost';
  }
  const isOfThisLeader = leadership === undefined || leadership === newest.leadership;
  return isOfThisLeader && newest.timeline === meta?.position.timeline.id ? 'ahead' : 'lost';
}

/** Whether this model's own changes followed the mark, which is not so if only a restored file has made it known. */
export function descendsFrom(store: Reader, { id, index }: HistoryMark): boolean {
  let range = store.meta()?.history;
  let end = range && endOf(range);
  while (end !== undefined && numberOf(end.id) > numberOf(id)) {
    end = range?.previous;
    range = end && store.record('historyRange', end.id);
  }
  return end?.id === id && index <= end.index;
}

/** Finds the marks of indexes in the model's timeline, up to the model's position when this object was created. */
export class HistoryLookup {
  readonly #store: Reader;
  readonly #timeline: string | undefined;
  /** The ranges that have been read so far, newest first. */
  readonly #ranges: (HistoryRange | undefined)[];

  constructor(store: Reader) {
    const meta = store.meta();
    this.#store = store;
    this.#timeline = meta?.position.timeline.id;
    this.#ranges = [meta?.history];
  }

  /** The mark of the last change up to `index`, which may be a change of an earlier timeline. */
  at(index: number): HistoryMark | undefined {
    return this.ofChange(index).history;
  }

  ofChange(index: number): HistoryLink {
    let range = this.#ranges[0];
    let end = range && endOf(range);
    for (let place = 1; range !== undefined && range.timeline === this.#timeline; place += 1) {
      const { id, first, through, previous } = range;
      const history = { id, index: Math.min(index, through) };
      if (index === first && previous !== undefined) return { history, previousHistory: previous };
      if (index >= first) return { history };
      end = previous;
      this.#ranges[place] ??= previous && this.#store.record('historyRange', previous.id);
      range = this.#ranges[place];
    }
    return end === undefined ? {} : { history: end };
  }
}
