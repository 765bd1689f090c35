/**
 * The way from the end of one timeline to the beginning of the next, for routers that hold the model at exactly that end. A
 * migration records it without changes, a restore with the entities that differ. Nothing else does: after a recovery or a lost
 * history, a position of the old timeline does not tell what a router holds.
 *
 * Each member derives the record from its own model. It is not part of the model's hash, so members of earlier versions, which
 * keep none and send the whole model, need no feature gate.
 */
import { comparable, type Position } from '../../messaging/position.js';
import type { EntityDifference } from '../../messaging/schemas/router.js';
import type { ModelMeta, ModelStore, TransitionRecord } from './store.js';

/** The only key of the bucket `transition`. */
export const transitionKey = 'last';
/** A difference is sent in one message. Beyond these bounds none is kept, and routers fetch the whole model. */
export const differenceEntitiesMax = 1_000;
export const differenceBytesMax = 256 * 1024;

/** The position that routers know: that of the newest change of an entity, or the beginning of the journal before any change. */
export function lastChangeOf({ position, lastChangeIndex, journalStart }: ModelMeta): Position {
  return { ...position, index: lastChangeIndex === 0 ? journalStart : lastChangeIndex };
}

/** @param after the meta at the beginning of the new timeline */
export function transitionBetween(
  before: ModelMeta,
  after: ModelMeta,
  changes: readonly EntityDifference[],
): TransitionRecord {
  return { from: lastChangeOf(before), to: after.position, changes };
}

/** The transition that began the present timeline. The record stays when a later timeline begins, and is then ignored. */
export function presentTransition(store: Pick<ModelStore, 'meta' | 'record'>): TransitionRecord | undefined {
  const [meta, transition] = [store.meta(), store.record('transition', transitionKey)];
  return meta !== undefined && transition !== undefined && comparable(transition.to, meta.position)
    ? transition
    : undefined;
}
