/** The read-only view of the model that the router service needs, and its implementation on the controller's store. */

import type { HistoryMark } from '../../../../messaging/wire/history-mark.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { Content } from '../../../../messaging/wire/schemas/changes.js';
import type { Entity, ModelChange } from '../../../../messaging/wire/schemas/model.js';
import { isSettled } from '../../../model/divergences.js';
import { descendsFrom, HistoryLookup, judgeMark, type MarkVerdict } from '../../../model/history.js';
import { commandIdOf, contentBefore } from '../../../model/index.js';
import type { ModelMeta, ModelStore, TransitionRecord } from '../../../model/store.js';
import { lastChangeOf, presentTransition } from '../../../model/transition.js';

export interface RouterModelReader {
  /**
   * Returns the position of the newest change to an entity, or the start of the timeline if there is no change yet.
   * Returns null on a blank controller. Other log entries do not advance this position, because every router would then
   * appear to lag without having missed a change. A timeline starts above all legacy indexes that were ever used, so no
   * router is given a lower index.
   */
  position(): Position | null;
  /**
   * All changes after `index` in the present timeline, oldest first, at most `limit`; `snapshot-required` if the journal no
   * longer reaches back that far. Reading stops once the changes have `bytesMax`.
   */
  changesAfter(index: number, limit: number, bytesMax?: number): readonly ModelChange[] | 'snapshot-required';
  /** The mark of the last change up to this index of the present timeline. */
  historyAt(index: number): HistoryMark | undefined;
  /** `settled`: the change is lost, and an operator has given it up. */
  judge(mark: HistoryMark): MarkVerdict | 'settled';
  descendsFrom?(mark: HistoryMark): boolean;
  /** The difference between the previous timeline and the current one, if a migration or a restore has recorded it. */
  transition(): TransitionRecord | undefined;
  /** The changes of the present timeline up to `index`, newest first, as far as the journal reaches. */
  changesBack?(index: number): Iterable<ReversibleChange>;
  entity(kind: string, id: string): Entity | undefined;
  /** Whether the router was disabled when it was last deleted. */
  wasDeletedDisabled?(router: string): boolean;
  packedBlock?(hash: string): Uint8Array | undefined;
  kinds(): readonly string[];
  /** Up to `limit` entities of a kind whose ids follow `after`, ordered by id. */
  entities(kind: string, after: string | undefined, limit: number): readonly Entity[];
}

export interface ReversibleChange extends Pick<ModelChange, 'entity' | 'previousIndex'> {
  readonly requestId: string;
  readonly undoes?: string | undefined;
  /** Whether the change was made with `--now`, so that it does not wait for windows. */
  readonly isNow?: () => boolean;
  /** The entity before the change. Null if it did not exist, and undefined if its earlier state is unknown. */
  readonly before: Content | null | undefined;
}

/**
 * The reader over a controller's own model.
 * @param leadership returns the id of the present leadership, if this controller is the leader
 */
export function readerOf(store: ModelStore, leadership?: () => string | undefined): RouterModelReader {
  const positionAt = (meta: ModelMeta, index: number): Position => ({ ...meta.position, index });
  return {
    position() {
      const meta = store.meta();
      return meta === undefined ? null : lastChangeOf(meta);
    },
    historyAt: (index) => new HistoryLookup(store).at(index),
    descendsFrom: (mark) => descendsFrom(store, mark),
    judge(mark) {
      const verdict = judgeMark(store, mark, leadership?.());
      return verdict === 'lost' && isSettled(store, 'lost', mark) ? 'settled' : verdict;
    },
    transition: () => presentTransition(store),
    changesAfter(index, limit, bytesMax) {
      const meta = store.meta();
      if (meta === undefined) return 'snapshot-required';
      // Skip rows before `journalStart`. They belong to another timeline, and are kept only for their request ids.
      const rows = store.changesAfter(Math.max(index, meta.journalStart), limit, bytesMax);
      const [first] = rows;
      // Rows may have been pruned. To detect a gap, check the predecessor of the first remaining row or, if there are
      // no rows, the index of the model's last change.
      const reachesBack = first === undefined ? meta.lastChangeIndex <= index : first.previousIndex <= index;
      if (!reachesBack) return 'snapshot-required';
      const history = new HistoryLookup(store);
      return rows.map(({ index: at, previousIndex, type, entity }) => ({
        position: positionAt(meta, at),
        previousIndex,
        type,
        entity,
        ...history.ofChange(at),
      }));
    },
    *changesBack(index) {
      for (let before = index + 1; ;) {
        const rows = store.changesBefore({ before, after: store.meta()?.journalStart ?? index, limit: 100 });
        if (rows.length === 0) return;
        for (const row of rows) {
          if (row.trimmed !== undefined) return;
          before = row.index;
          const { entity, previousIndex, requestId, undoes } = row;
          const isNow = () => store.record('nowCommand', commandIdOf(row)) !== undefined;
          yield { entity, previousIndex, requestId, undoes, isNow, before: contentBefore(row) };
        }
      }
    },
    entity: (kind, id) => store.get(kind, id),
    wasDeletedDisabled: (router) => store.record('deletedRouter', router) !== undefined,
    packedBlock: (hash) => store.contents.packed(hash),
    kinds: () => Object.keys(store.countsByKind()),
    entities: (kind, after, limit) => store.list(kind, { after, limit }),
  };
}
