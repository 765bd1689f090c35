/**
 * Plans the part of a change that only offline routers could test. Those routers follow an *open stage*, which has no routers in
 * the plan. There the leader waits, and makes the first router that comes online the canary. Pure.
 */

import type { StageSize } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { countOf } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { trialsIn } from '../../../../messaging/rules/rollout/unchecked.js';
import { idsOf, reachedBy } from '../../../../messaging/rules/rollout-policy/admission.js';
import { handlerLookup } from '../../../../messaging/rules/rollout-policy/default-policy.js';
import { untriedIn } from '../../../../messaging/rules/rollout-policy/untried.js';
import { byText } from '../../../presentation/format.js';
import type { FleetChange } from './split-stages.js';
import { fleetOf } from './split-stages.js';

export interface MayWait extends FleetChange {
  /** Whether the leader knows open stages. */
  readonly mayWait?: boolean;
  /** The routers that have data of a replaced rollout, and so belong to the first stage. */
  readonly holders?: readonly string[] | undefined;
}

/**
 * The routers that follow the open stage. Empty if the change needs none, or if one would not help.
 * @param hasCanary whether an online router can test some part of the change
 */
export function routersToAwait(change: MayWait, hasCanary: boolean): readonly string[] {
  const { routers, sizes, policy, mayWait, allowRemoval, holders = [] } = change;
  // In these cases, the first stage is not the leader's to choose.
  if (!mayWait || (!hasCanary && (sizes[0]?.type === 'selector' || holders.length > 0))) return [];
  const [fleet, targets] = [fleetOf(routers), targetsOf(change)];
  const typesOf = (id: string) => targets.stagedRowsOf(id, allowRemoval).map(({ type }) => type);
  const groups = hasCanary
    ? untriedIn([reachedBy(change, fleet)], policy?.allowance.limit ?? Infinity).map((each) => idsOf(each.routers))
    : [idsOf(routers).filter((id) => !fleet.isOnline(id) && typesOf(id).length > 0)];
  const unreachable = groups.filter((ids) => !ids.some(fleet.isOnline));
  if (unreachable.length === 0) return [];
  const unchecked = new Set(
    trialsIn(change, fleet).flatMap((each) => (each.evidence === 'unchecked' ? each.router : [])),
  );
  const takesPart = handlerLookup(change);
  if (!unreachable.every((ids) => ids.some((id) => takesPart(id, typesOf(id)) && !unchecked.has(id)))) return [];
  return [...new Set(unreachable.flat()).difference(new Set(holders))].sort(byText);
}

/**
 * Appends the open stage and the stages of the awaited routers.
 * @param isCandidate whether a router can get the change before the last stage
 */
export function withOpenStage(
  stages: readonly (readonly string[])[],
  awaited: readonly string[],
  sizes: readonly StageSize[],
  isCandidate: (router: string) => boolean,
): readonly (readonly string[])[] {
  if (awaited.length === 0) return stages;
  const { early = [], late = [] } = Object.groupBy(stages.at(-1) ?? [], (id) => (isCandidate(id) ? 'early' : 'late'));
  const totals = sizes.slice(1).flatMap((size) => (size.type === 'selector' ? [] : countOf(size, [], awaited.length)));
  // A stage of one router would only be the canary's.
  const ends = totals.filter((total, at) => total > Math.max(1, ...totals.slice(0, at)) && total < awaited.length);
  const later = ends.map((end, at) => awaited.slice(ends[at - 1] ?? 0, end));
  const before = [...stages.slice(0, -1), early].filter(({ length }) => length > 0);
  return [...before, [], ...later, [...awaited.slice(ends.at(-1) ?? 0), ...late]];
}
