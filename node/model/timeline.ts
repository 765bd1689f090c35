/**
 * Begins timelines in a model. All code that starts a new history must use these functions, and begin its timeline only
 * once. Otherwise two histories would use the same indexes, and routers would ignore new changes as already seen.
 */
import type { IndexType, Timeline } from '../../messaging/wire/position.js';
import type { Configuration } from '../raft/index.js';
import { invariant } from './invariant.js';
import { inheritedJournal } from './journal.js';
import type { ModelMeta } from './store.js';

export interface TimelineBeginning {
  readonly clusterId: string;
  readonly timeline: Timeline;
  /** The timeline in which the log began, if the log continues. Absent if a new log begins with this timeline. */
  readonly logTimeline?: Timeline;
  readonly indexType: IndexType;
  /** The new timeline begins after this index. */
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/**
 * Returns the meta of a model at the beginning of a new timeline. `previous` is its meta before a restore, recovery or
 * migration, or undefined for the first timeline of a cluster. The caller must delete the earlier journal. To keep it,
 * use {@link continueTimeline}.
 */
export function beginTimeline(previous: ModelMeta | undefined, beginning: TimelineBeginning): ModelMeta {
  const { clusterId, timeline, logTimeline = timeline, indexType, index, term, configuration } = beginning;
  invariant(
    previous === undefined || timeline.epoch > previous.position.timeline.epoch,
    () => `timeline ${timeline.id} has no higher epoch than the one before it`,
  );
  const legacyIndexMax = previous === undefined ? 0 : legacyIndexMaxOf(previous);
  return {
    clusterId,
    logTimeline,
    position: { timeline, indexType, index },
    term,
    configuration,
    membersIndex: index,
    lastChangeIndex: 0,
    journalStart: index,
    ...(legacyIndexMax === 0 ? {} : { legacyIndexMax }),
    ...(previous?.history && { history: previous.history }),
  };
}

/**
 * Like {@link beginTimeline}, for a model that keeps its entities, and therefore its journal too. The caller prunes the
 * journal up to `expiredRows`.
 * @param shift the number that the caller subtracts from the index of every row, if the numbering restarts
 */
export function continueTimeline(previous: ModelMeta, beginning: TimelineBeginning, shift = 0): ModelMeta {
  const begun = beginTimeline(previous, beginning);
  const earlier = inheritedJournal(previous, beginning.index, shift);
  return earlier.spans.length === 0 ? begun : { ...begun, earlier };
}

/** The highest legacy index ever used, above which a standalone controller continues. */
export function legacyIndexMaxOf({ position, legacyIndexMax = 0 }: ModelMeta): number {
  return position.indexType === 'legacy' ? Math.max(legacyIndexMax, position.index) : legacyIndexMax;
}
