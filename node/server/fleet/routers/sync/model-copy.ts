/**
 * Makes an in-memory copy of the model that is consistent at one position. The model is read in slices. Between slices,
 * the controller does other work and the model keeps changing, so the slices are from different positions. All changes
 * since the first slice are then replayed. Each change contains a whole entity, so the result is exact at the position
 * of the last change. (Databases call this a "fuzzy" checkpoint: Gray and Reuter, Transaction Processing, 11.3.) A copy
 * is advanced to a later position by the same replay.
 */
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { ModelGraph } from '../../../../../messaging/wire/model/graph.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import { serviceLimits as limits } from '../limits.js';
import type { RouterModelReader } from '../model-reader.js';
import { weightOf } from './slices.js';

export interface ModelCopy {
  readonly position: Position;
  readonly graph: ModelGraph;
}

/**
 * Runs `work` on the graph that directed delivery maintains, which does not change meanwhile. Resolves to undefined if
 * there is no such graph.
 */
export type ReadGraph = <Result>(work: (copy: ModelCopy) => Promise<Result>) => Promise<Result | undefined>;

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
  const graph = new ModelGraph();
  for (const kind of reader.kinds()) {
    const sliceLength = Math.ceil(sliceEntities / weightOf(kind));
    let after: string | undefined;
    for (;;) {
      const slice = reader.entities(kind, after, sliceLength);
      for (const entity of slice) graph.replace(undefined, entity);
      after = slice.at(-1)?.id;
      if (slice.length < sliceLength) break;
      await yieldTurn();
    }
  }
  return advanceCopy({ position: start, graph }, reader, reader.position()?.index ?? 0, yieldTurn);
}

/** Moves the copy to a later index; null if the journal or the model does not reach that far. */
export async function advanceCopy(
  { position, graph }: ModelCopy,
  reader: RouterModelReader,
  index: number,
  yieldTurn: () => Promise<void>,
): Promise<ModelCopy | null> {
  for (let at = position.index; ; await yieldTurn()) {
    const now = reader.position();
    if (now === null || !comparable(now, position) || now.index < index || index < at) return null;
    const changes = at === index ? [] : reader.changesAfter(at, limits.sliceEntities, limits.replyBytesMax);
    if (changes === 'snapshot-required') return null;
    for (const { type, entity } of changes.filter((change) => change.position.index <= index))
      graph.replace(graph.get(entity.kind, entity.id), type === 'deleted' ? undefined : entity);
    at = changes.at(-1)?.position.index ?? index;
    if (at >= index) return { position: { ...position, index }, graph };
  }
}
