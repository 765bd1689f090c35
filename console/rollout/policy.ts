/** Applies the rollout policy before a command's first write, with the rules that the cluster enforces. */
import type { ApiClient } from '../../messaging/api-client.js';
import { QuorateError } from '../../messaging/errors.js';
import { handlesType, ignoresSuccessor } from '../../messaging/rollout/reports.js';
import { routerEffects } from '../../messaging/rollout/router-effects.js';
import { admitRollout, isWellIn, type ProposedRollout } from '../../messaging/rollout-policy/admission.js';
import {
  type AffectedRouters,
  affectedRouters,
  allowanceRefusal,
  isInService,
} from '../../messaging/rollout-policy/allowance.js';
import { repeatedChange, repetitionRefusal } from '../../messaging/rollout-policy/failed-changes.js';
import type { CurrentPolicy } from '../../messaging/schemas/rollout-policy.js';
import type { RouterView } from '../../messaging/schemas/router.js';
import type { FailedChange } from '../../messaging/schemas/stages.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import { shellOption } from '../../messaging/util/shell-word.js';
import { nounOf, stopRemedy } from './refusal-text.js';
import { type FleetChange, fleetOf } from './split-stages.js';
import { planStages, type StageInput, type StagePlan } from './stage-plan.js';

/** Asks only a leader whose status shows a policy, so this works with earlier releases and their credentials. */
export async function readPolicy(client: ApiClient, leader: NodeStatus): Promise<CurrentPolicy | null> {
  if (leader.rolloutPolicy == null) return null;
  return (await client.request('rollout.get', { policy: true })).policy?.current ?? null;
}

export async function readFailures(client: ApiClient, leader: NodeStatus): Promise<readonly FailedChange[]> {
  if ((leader.lastRollout ?? leader.rollout) === undefined) return [];
  return (await client.request('rollout.get', {})).rollout?.failures ?? [];
}

/** What a change does to the routers that the policy counts, or without one to the online routers. */
export interface Impact extends AffectedRouters {
  /** Why the policy refuses to write the change at once, if it does. */
  readonly refusal: QuorateError | null;
  /** Whether stages can satisfy the policy. They cannot notice that a stopped router is missed. */
  readonly isStageable: boolean;
}

export function impactOf({ before, after, routers, policy }: Omit<FleetChange, 'sizes'>): Impact {
  const fleet = fleetOf(routers);
  const all = affectedRouters(before, after, ignoresSuccessor(fleet.appliedOf, policy != null));
  const counts = policy ? fleet.isInService : fleet.isOnline;
  const [changed, stopped] = [all.changed.filter(counts), all.stopped.filter(counts)];
  const ids = [...stopped, ...changed];
  return {
    changed,
    stopped,
    refusal: policy ? allowanceRefusal(policy.allowance, ids, nounOf(ids, routers)) : null,
    isStageable: changed.length > 0 && stopped.length < (policy?.allowance.limit ?? Infinity),
  };
}

/**
 * Whether a change is rolled out under a policy. If not, it is written at once or refused. A change within the allowance
 * does not wait for another rollout, or for a router that can confirm a stage.
 */
export function usesStages(
  change: FleetChange & { readonly isOptional: boolean },
  leader: Pick<NodeStatus, 'rollout'>,
): boolean {
  const { changed, refusal, isStageable } = impactOf(change);
  if (refusal !== null) return isStageable;
  const effects = routerEffects(change.before, change.after);
  const able = change.routers.filter((view) =>
    changed.includes(view.id)
      ? view.applied?.configTypes !== undefined
      : mayServeByHand(view, effects.get(view.id)?.changedTypes ?? []),
  );
  if (!change.isOptional || able.length > (change.policy?.allowance.limit ?? 0)) return true;
  return leader.rollout === undefined && able.some(({ online }) => online);
}

/** The leader allows a router's first config at once. The commands do not, because it may replace files written by hand. */
export function mayServeByHand(view: RouterView, types: readonly string[] = view.applied?.configTypes ?? []): boolean {
  const { applied, refused } = view;
  return (
    isInService(view) &&
    refused === null &&
    types.some((type) => handlesType(applied, type) && !applied?.notServing?.includes(type))
  );
}

interface Attempt extends Omit<ProposedRollout, 'plan'> {
  readonly failures?: readonly FailedChange[];
  /** A hash of the command's input. */
  readonly input?: string;
  readonly retry?: boolean;
}

/** Like {@link planStages}, and refuses a plan that the leader would refuse. @throws QuorateError `policy-violation` */
export function planWithinPolicy(input: StageInput & Attempt): StagePlan | null {
  const repeated = repeatedChange(input.failures ?? [], input, input.input);
  const [planned, { policy }] = [planStages({ ...input, repeated }), input];
  if (planned === null) return null;
  const fleet = { model: input.before, ...fleetOf(input.routers) };
  const repetition = repetitionRefusal(repeated, { ...input, stages: planned.plan.stages, isWell: isWellIn(fleet) });
  if (repetition !== null) throw repetition;
  if (!policy) return planned;
  const { canaries, stopped } = admitRollout(policy, { ...input, plan: planned.plan }, fleet);
  const ids = [...canaries, ...stopped];
  const refusal = allowanceRefusal(policy.allowance, ids, nounOf(ids, input.routers));
  if (refusal === null) return planned;
  const remedy =
    stopped.length > 0 && ids.length > policy.allowance.limit
      ? `The change also stops routers. ${stopRemedy(stopped, input)}`
      : 'Try again when no other change counts (`quorate rollout policy show`).';
  throw new QuorateError('policy-violation', refusal.message, {
    remedy: `Nothing was changed. ${remedy} In an emergency, add \`${shellOption('stages', policy.stages)} --i-understand CLUSTER\`.`,
    details: refusal.details,
  });
}
