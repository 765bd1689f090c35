/** Remembers which staged data an abort has withdrawn, so that the router does not go back to it. Pure. */
import { routerLimits as limits } from '../limits.js';
import type { Content } from './config-store.js';
import { type GuardState, withRecord } from './guard-state.js';
import { dataKeyOf, hasSameData } from './variants.js';

/** Only a return to the stable data shows an abort. Other data may follow a completion that the router has missed. */
export function followStaging(state: GuardState, { key }: Content, isStaged: boolean): GuardState {
  const { staged, wanted, withdrawn = [] } = state.record;
  if (!isStaged && staged === undefined && withdrawn.length === 0) return state;
  const others = (keys: readonly string[]) => keys.filter((each) => each !== key).slice(-limits.probationsMax);
  const { stable = wanted?.key ?? key, keys = [] } = staged ?? {};
  return withRecord(state, {
    staged: isStaged ? { stable, keys: [...others(keys), key] } : undefined,
    withdrawn: others(key === stable ? [...withdrawn, ...keys] : withdrawn),
  });
}

export function wasAborted({ record }: GuardState, content: Content | undefined): boolean {
  return content !== undefined && record.withdrawn?.includes(dataKeyOf(content.key)) === true;
}

/** Aborted data stays if the alternative is no config, or the data that has just failed. */
export function withoutAborted(state: GuardState, failed: Content): GuardState {
  const probation = state.probation.filter(({ content }) => !wasAborted(state, content));
  const base = probation.findLast(({ content }) => content.key !== failed.key)?.content ?? state.record.good;
  return base?.data == null || hasSameData(base, failed) ? state : { ...state, probation };
}
