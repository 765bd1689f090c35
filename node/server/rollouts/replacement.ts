/** Lets a new rollout take the place of one that has stalled. What the old one has written stays. */

import { failuresWith } from '../../../messaging/rules/rollout-policy/failed-changes.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { FailedChange, RolloutPlan } from '../../../messaging/wire/schemas/stages.js';
import { originalsIn, type Stage, stagedRoutersIn } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';

/** A rollout that stands still has failed. One that has merely lost its driver has not. */
export function failuresOfStalled(stalled: Stage, policy: Pick<PolicyGuard, 'changeOf'>): FailedChange[] {
  const { rollout, plan } = stalled;
  if (rollout.halted === undefined) return rollout.failures ?? [];
  return failuresWith({ ...rollout, reason: rollout.halted }, plan, policy.changeOf(plan, originalsIn(stalled)));
}

/**
 * `holders` are the routers that run staged data of the stalled rollout. A config has room for only one set of such
 * data, so they get the new data first.
 * @throws QuorateError `invalid-request` if the plan would leave staged data behind, or take it from a router
 */
export function replacementOf(stalled: Stage, plan: RolloutPlan) {
  const staged = stagedRoutersIn(stalled);
  const [written, later] = [plan.writes.flatMap(({ kind, id }) => (kind === 'config' ? id : [])), plan.stages.slice(1)];
  const holders = new Set([...staged.values()].flatMap((routers) => [...routers]));
  if (![...staged.keys()].every((id) => written.includes(id)) || later.flat().some((id) => holders.has(id)))
    throw new QuorateError('invalid-request', 'the plan does not fit the staged data of the rollout that it replaces');
  const { id, title, revision, halted } = stalled.rollout;
  const replaced = { id, title, revision, halted: halted !== undefined };
  return { replaced, holders: [...holders] };
}
