/** Applies the rollout policy before a command's first write, with the rules that the cluster enforces. */
import type { ApiClient } from '../../messaging/api-client.js';
import { QuorateError } from '../../messaging/errors.js';
import { admitRollout, type ProposedRollout } from '../../messaging/policy/admission.js';
import { type AffectedRouters, affectedRouters, allowanceRefusal } from '../../messaging/policy/allowance.js';
import { ignoresSuccessor } from '../../messaging/rollout.js';
import type { CurrentPolicy } from '../../messaging/schemas/rollout-policy.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import { type FleetChange, fleetOf } from './split-stages.js';
import { planStages, type StageInput, type StagePlan } from './stage-plan.js';

/** Asks only a leader whose status shows a policy, so this works with earlier releases and their credentials. */
export async function readPolicy(client: ApiClient, leader: NodeStatus): Promise<CurrentPolicy | null> {
  if (leader.rolloutPolicy == null) return null;
  return (await client.request('rollout.get', { policy: true })).policy?.current ?? null;
}

/** What a change does to the online routers. */
export interface Impact extends AffectedRouters {
  /** Why the policy refuses to write the change at once, if it does. */
  readonly refusal: QuorateError | null;
  /** Whether stages can satisfy the policy. They cannot notice that a stopped router is missed. */
  readonly isStageable: boolean;
}

export function impactOf({ before, after, routers, policy }: Omit<FleetChange, 'sizes'>): Impact {
  const { isOnline, appliedOf } = fleetOf(routers);
  const all = affectedRouters(before, after, ignoresSuccessor(appliedOf, policy != null));
  const [changed, stopped] = [all.changed.filter(isOnline), all.stopped.filter(isOnline)];
  return {
    changed,
    stopped,
    refusal: policy ? allowanceRefusal(policy.allowance, [...stopped, ...changed]) : null,
    isStageable: changed.length > 0 && stopped.length < (policy?.allowance.limit ?? Infinity),
  };
}

/**
 * Whether a change is rolled out under a policy. If not, it is written at once or refused. A change that the policy
 * allows at once does not wait for another rollout, or for a router that can confirm a stage.
 */
export function usesStages(
  change: FleetChange & { readonly isOptional: boolean },
  leader: Pick<NodeStatus, 'rollout'>,
): boolean {
  const { changed, refusal, isStageable } = impactOf(change);
  if (refusal !== null) return isStageable;
  const ids = new Set(changed);
  const canConfirm = change.routers.some(({ id, applied }) => ids.has(id) && applied?.configTypes !== undefined);
  return !change.isOptional || (canConfirm && leader.rollout === undefined);
}

/** Like {@link planStages}, and refuses a plan that the leader would refuse. @throws QuorateError `policy-violation` */
export function planWithinPolicy(input: StageInput & Omit<ProposedRollout, 'plan'>): StagePlan | null {
  const [planned, { policy }] = [planStages(input), input];
  if (planned === null || !policy) return planned;
  const fleet = { model: input.before, ...fleetOf(input.routers) };
  const { canaries, stopped } = admitRollout(policy, { ...input, plan: planned.plan }, fleet);
  const refusal = allowanceRefusal(policy.allowance, [...canaries, ...stopped]);
  if (refusal === null) return planned;
  throw new QuorateError('policy-violation', refusal.message, {
    remedy:
      'Nothing was changed. Try again when no other change counts (`quorate rollout policy show`), and stop routers in a separate change. In an emergency, add `--i-understand CLUSTER`.',
    details: refusal.details,
  });
}
