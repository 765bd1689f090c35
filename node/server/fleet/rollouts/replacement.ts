/** Lets a new rollout take the place of one that has stalled. What the old one has written stays. */

import { failuresWith } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { FailedChange, RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import { originalsIn, type Stage, stagedRoutersIn } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';

/** A rollout that stands still has failed. One that has merely lost its driver has not. */
export function failuresOfStalled(stalled: Stage, policy: Pick<PolicyGuard, 'changeOf'>): FailedChange[] {
  const { rollout, plan } = stalled;
  if (rollout.halted === undefined) return rollout.failures ?? [];
  return failuresWith({ ...rollout, reason: rollout.halted }, plan, policy.changeOf(plan, originalsIn(stalled)));
}

/** A rollout stands still because routers may need its data. That also holds for the rollout that replaces it. */
export function allowsReturn({ halted, replaced }: StagedRollout): boolean {
  return halted === undefined && replaced?.halted !== true;
}

/**
 * `holders` are the routers that run staged data of the stalled rollout. A config has room for only one set of such
 * data, so each of them either gets the new data first, or returns to the stable data.
 * @throws QuorateError `invalid-request` if the plan would leave staged data behind, or take it from a router that may need it
 */
export function replacementOf(stalled: Stage, plan: RolloutPlan) {
  const staged = stagedRoutersIn(stalled);
  const written = plan.writes.flatMap(({ kind, id }) => (kind === 'config' ? id : []));
  const later = plan.stages.slice(1);
  const holders = new Set([...staged.values()].flatMap((routers) => [...routers]));
  const takesFix = !allowsReturn(stalled.rollout) && later.flat().some((id) => holders.has(id));
  if (![...staged.keys()].every((id) => written.includes(id)) || takesFix)
    throw new QuorateError('invalid-request', 'the plan does not fit the staged data of the rollout that it replaces');
  const { id, title, revision, halted } = stalled.rollout;
  const replaced = { id, title, revision, halted: halted !== undefined };
  return { replaced, holders: [...holders] };
}

/** The routers of later stages that run staged data, although the rollout has not written any yet. */
export function laterHoldersIn(stage: Stage): string[] {
  const staged = [...stagedRoutersIn(stage).values()];
  return stage.plan.stages
    .slice(1)
    .flat()
    .filter((id) => staged.some((routers) => routers.has(id)));
}

/** How a router fares with the stable data. Silence is no failure, because that would give it untried data. */
export function returnStateOf(
  { presence, applied }: Pick<Progress, 'presence' | 'applied'>,
  { state }: Pick<RouterVerdict, 'state'>,
): 'offline' | 'pending' | 'failed' | 'returned' {
  if (presence === 'offline') return 'offline';
  if (state === 'pending') return 'pending';
  return state === 'rejected' || applied?.health?.healthy === false ? 'failed' : 'returned';
}
