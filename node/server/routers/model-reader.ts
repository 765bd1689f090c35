/** The parts of the model that answers to routers read, and a reader over the controller's own store. */
import type { Position } from '../../../messaging/position.js';
import type { Entity, ModelChange } from '../../../messaging/schemas/model.js';
import type { ModelMeta, ModelStore, TransitionRecord } from '../../model/store.js';
import { lastChangeOf, presentTransition } from '../../model/transition.js';

export interface RouterModelReader {
  /**
   * Position of the newest change of an entity, or of the beginning of the timeline before any change; null without a model
   * (blank). Other entries of the log do not move this position, or every router would seem to lag without having missed a
   * change. A timeline begins above all legacy indexes ever used, so no router gets a lower one.
   */
  position(): Position | null;
  /**
   * All changes after `index` in the present timeline, oldest first, at most `limit`; `snapshot-required` if the journal no
   * longer reaches back that far.
   */
  changesAfter(index: number, limit: number): readonly ModelChange[] | 'snapshot-required';
  /** The way from the previous timeline to the present one, if a migration or restore has recorded it. */
  transition(): TransitionRecord | undefined;
  entity(kind: string, id: string): Entity | undefined;
  kinds(): readonly string[];
  /** Entities of a kind with ids after this one, in the order of the ids. */
  entities(kind: string, after: string | undefined, limit: number): readonly Entity[];
}

/** The reader over a controller's own model. */
export function readerOf(store: ModelStore): RouterModelReader {
  const positionAt = (meta: ModelMeta, index: number): Position => ({ ...meta.position, index });
  return {
    position() {
      const meta = store.meta();
      return meta === undefined ? null : lastChangeOf(meta);
    },
    transition: () => presentTransition(store),
    changesAfter(index, limit) {
      const meta = store.meta();
      if (meta === undefined) return 'snapshot-required';
      // Earlier rows belong to another timeline, and are kept only for their request ids.
      const rows = store.changesAfter(Math.max(index, meta.journalStart), limit);
      const [first] = rows;
      // Rows may have been pruned. The first remaining row names its predecessor; without rows, the last change of the model
      // tells.
      const reachesBack = first === undefined ? meta.lastChangeIndex <= index : first.previousIndex <= index;
      if (!reachesBack) return 'snapshot-required';
      return rows.map(({ index: at, previousIndex, type, entity }) => ({
        position: positionAt(meta, at),
        previousIndex,
        type,
        entity,
      }));
    },
    entity: (kind, id) => store.get(kind, id),
    kinds: () => Object.keys(store.countsByKind()),
    entities: (kind, after, limit) => store.list(kind, { after, limit }),
  };
}
