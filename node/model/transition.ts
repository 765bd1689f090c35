/**
 * A transition record lets a router move from the end of one timeline to the beginning of the next without fetching the
 * whole model, provided that the router is exactly at that end. A migration writes a record without changes, and a
 * restore writes one with the entities that differ. No record is written after a recovery or a lost history, because a
 * position in the old timeline then does not identify a router's contents.
 *
 * Each member derives the record from its own model, and the record is not part of the model's hash. It therefore needs
 * no feature gate: a member without the record sends the whole model.
 */
import { comparable, type Position } from '../../messaging/wire/position.js';
import type { EntityDifference } from '../../messaging/wire/schemas/router.js';
import type { ModelMeta, ModelStore, TransitionRecord } from './store.js';

/** The only key of the bucket `transition`. */
export const transitionKey = 'last';
/**
 * Limits for the difference, which is sent in one message. Above them, no record is kept, and routers fetch the whole
 * model.
 */
export const differenceEntitiesMax = 1_000;
export const differenceBytesMax = 256 * 1024;

/**
 * Returns the model's position as routers see it: that of the last change of an entity or, if the timeline has no
 * change yet, the beginning of the journal.
 */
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

/** Returns the transition that began the current timeline. A record left over from an earlier timeline is ignored. */
export function presentTransition(store: Pick<ModelStore, 'meta' | 'record'>): TransitionRecord | undefined {
  const meta = store.meta();
  const transition = store.record('transition', transitionKey);
  return meta !== undefined && transition !== undefined && comparable(transition.to, meta.position)
    ? transition
    : undefined;
}
