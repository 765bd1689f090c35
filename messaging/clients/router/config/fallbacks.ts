/**
 * If the model returns to data that the router has rejected, the router falls back to what it ran at that time, because
 * the data in between was undone. The router need not have seen the abort. Pure.
 */
import type { ConfigRecord, Content } from './config-store.js';
import { type GuardState, noConfig, passedContents, withGood, withRecord } from './guard-state.js';
import { dataKeyOf, hasSameData } from './variants.js';

type Fallback = NonNullable<ConfigRecord['fallbacks']>[number];

const fallbacksMax = 4;

function without(state: GuardState, isOver: (fallback: Fallback) => boolean): GuardState {
  const { fallbacks } = state.record;
  return fallbacks?.some(isOver) ? withRecord(state, { fallbacks: fallbacks.filter((each) => !isOver(each)) }) : state;
}

/** Rejected data is a new change, and no undo, if it is staged again or was itself undone or removed. */
export function fallbacksAfterChange(state: GuardState, wanted: Content, isStaged: boolean): GuardState {
  return without(
    state,
    ({ rejected, ran }) => wanted.data === null || hasSameData(ran, wanted) || (isStaged && rejected === wanted.key),
  );
}

/** A fallback outlasts one change of the last good data, because a rollout can take longer than a probation. */
export function fallbacksAfterProbation(state: GuardState, good: Content): GuardState {
  const passed = passedContents(state);
  return without(
    state,
    ({ rejected, ran }) => rejected === dataKeyOf(good.key) || !passed.some((each) => hasSameData(each, ran)),
  );
}

/** Chooses the data to go back to. Undone data stays if the alternative is no config. */
export function fallBack(given: GuardState, failed: Content): { state: GuardState; keepsUndone?: boolean } {
  const state = without(given, ({ ran }) => ran.key === failed.key);
  if (failed.data === null || state.resumed !== null || !hasSameData(failed, state.wanted)) return { state };
  const { fallbacks = [], good, unverified } = state.record;
  const base = state.probation.findLast(({ content }) => content.key !== failed.key)?.content ?? good ?? noConfig;
  if (hasSameData(base, failed)) return { state };
  const rejected = dataKeyOf(failed.key);
  const ran = fallbacks.find((each) => each.rejected === rejected)?.ran;
  if (ran === undefined) {
    if (base.key === unverified) return { state };
    return { state: withRecord(state, { fallbacks: [...fallbacks, { rejected, ran: base }].slice(-fallbacksMax) }) };
  }
  if (ran.data === null) return { state, keepsUndone: base.data !== null };
  const at = state.probation.findIndex(({ content }) => content.key === ran.key);
  return { state: at < 0 ? withGood(state, ran) : { ...state, probation: state.probation.slice(0, at + 1) } };
}
