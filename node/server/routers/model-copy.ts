/**
 * Makes an in-memory copy of the model that is consistent at one position. The model is read in slices. Between slices,
 * the controller does other work and the model keeps changing, so the slices are from different positions. All changes
 * since the first slice are then replayed. Each change contains a whole entity, so the result is exact at the position
 * of the last change. (Databases call this a "fuzzy" checkpoint: Gray and Reuter, Transaction Processing, 11.3.) A copy
 * is advanced to a later position by the same replay.
 */
import { QuorateError } from '../../../messaging/errors.js';
import { entityKey } from '../../../messaging/model/entity-key.js';
import { comparable, type Position } from '../../../messaging/position.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { RouterModelReader } from './model-reader.js';
import { weightOf } from './slices.js';

export interface ModelCopy {
  readonly position: Position;
  /** The entities, keyed by `entityKey`. */
  readonly entities: Map<string, Entity>;
}

/**
 * Copies the model. Returns null if the timeline or the index type changed during the copy, or if the journal no longer
 * holds all changes since the copy began.
 * @param yieldTurn yields to the event loop
 * @throws QuorateError `behind`
 */
export async function copyModel(
  reader: RouterModelReader,
  yieldTurn: () => Promise<void>,
  sliceEntities: number,
): Promise<ModelCopy | null> {
  const start = reader.position();
  if (start === null) throw new QuorateError('behind', 'this controller has no model yet');
  const entities = new Map<string, Entity>();
  for (const kind of reader.kinds()) {
    const sliceLength = Math.ceil(sliceEntities / weightOf(kind));
    let after: string | undefined;
    for (;;) {
      const slice = reader.entities(kind, after, sliceLength);
      for (const entity of slice) entities.set(entityKey(entity), entity);
      after = slice.at(-1)?.id;
      if (slice.length < sliceLength) break;
      await yieldTurn();
    }
  }
  let { index } = start;
  for (;;) {
    const position = reader.position();
    if (position === null || !comparable(start, position)) return null;
    const changes = reader.changesAfter(index, sliceEntities);
    if (changes === 'snapshot-required') return null;
    for (const change of changes) replay(entities, change);
    index = changes.at(-1)?.position.index ?? index;
    // Nothing else has run since the position was read, so the copy is at exactly that position.
    if (changes.length < sliceEntities) return { position, entities };
    await yieldTurn();
  }
}

/** Moves the copy to a later index; null if the journal or the model does not reach that far. */
export function advanceCopy(
  { position, entities }: ModelCopy,
  reader: RouterModelReader,
  index: number,
  changesMax: number,
): ModelCopy | null {
  const now = reader.position();
  if (now === null || !comparable(now, position) || now.index < index) return null;
  for (let at = position.index; at < index; ) {
    const changes = reader.changesAfter(at, changesMax);
    if (changes === 'snapshot-required') return null;
    const due = changes.filter((change) => change.position.index <= index);
    for (const change of due) replay(entities, change);
    if (due.length < changes.length || changes.length < changesMax) break;
    at = due.at(-1)?.position.index ?? index;
  }
  return { position: { ...position, index }, entities };
}

function replay(entities: Map<string, Entity>, change: { readonly type: string; readonly entity: Entity }): void {
  if (change.type === 'deleted') entities.delete(entityKey(change.entity));
  else entities.set(entityKey(change.entity), change.entity);
}
