/** Lets a new rollout take the place of an unfinished one. What the old one has written stays, or is inherited. */

import { inheritedFieldOf, skipsCanary, withInheritance } from '../../../../messaging/rules/rollout/inheritance.js';
import { failuresWith } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { nthRequestId } from '../../../../messaging/wire/identifiers.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { FailedChange, RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';
import type { RouterVerdict } from './command-changes.js';
import { originalsIn, participantsOf, type Stage, stagedRoutersIn } from './participants.js';
import type { PolicyGuard } from './policy-guard.js';
import { conditionsIn, isReady } from './router-state.js';

/** A rollout that stands still has failed. One that is paused or moving has not. */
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
 * The writes that have given single routers data which no canary has passed, including those that the rollout has inherited.
 * A rollout that stands still leaves none, because its routers may need their data.
 */
export function untriedWritesOf(stage: Stage) {
  const { rollout, plan, model } = stage;
  if (rollout.halted !== undefined) return [];
  const absent = new Set([...rollout.offline, ...(rollout.excused ?? []).map(({ router }) => router)]);
  const { passed = [], open = [] } = Object.groupBy(participantsOf(stage, () => true).routers, (each) =>
    each.stage <= (rollout.passed ?? 0) ? 'passed' : 'open',
  );
  const tried = new Set(passed.flatMap(({ id, subjects }) => (absent.has(id) ? [] : subjects)));
  return open.flatMap(({ id: router, configs, subjects, writes }) =>
    (configs.length === 0 || subjects.every((each) => tried.has(each)) ? [] : writes).flatMap((at) => {
      const write = plan.writes[at];
      if (write === undefined || write.patch.spec?.[inheritedFieldOf(write)] === undefined) return [];
      const requestId = rollout.inherited?.writes[entityKey(write)] ?? nthRequestId(rollout.id, at + 1);
      const isWritten = (model.outcomeOf(requestId)?.type ?? 'refused') !== 'refused';
      // A new config is written with the first stage, but reaches a router only through that router's own write.
      const isArrival = write.kind === 'router' || write.type === 'updated';
      const held = model.get(write.kind, write.id);
      return isWritten && isArrival && held ? { router, write, at, requestId, held } : [];
    }),
  );
}

/**
 * `holders` are the routers that run staged or untried data of the replaced rollout. A config has room for only one set of
 * staged data, so each of its routers either gets the new data first, or returns to the stable data.
 * @param inherits whether the gate `leader-rollouts` is raised
 * @throws QuorateError `invalid-request` if the plan would leave staged data behind, take it from a router that may need it, or
 * skip a canary
 */
export function replacementOf(former: Stage, given: RolloutPlan, inherits: boolean) {
  const { rollout } = former;
  const staged = stagedRoutersIn(former);
  const holders = [...new Set([...staged.values()].flatMap((routers) => [...routers]))];
  const untried = inherits ? untriedWritesOf(former) : [];
  const exposed = untried.map(({ router }) => router);
  const plan = withInheritance(given, untried, holders);
  const written = plan.writes.flatMap(({ kind, id }) => (kind === 'config' ? id : []));
  const later = new Set(plan.stages.slice(1).flat());
  const takesFix = !allowsReturn(rollout) && holders.some((id) => later.has(id));
  if (![...staged.keys()].every((id) => written.includes(id)) || takesFix)
    throw new QuorateError('invalid-request', 'the plan does not fit the staged data of the rollout that it replaces');
  if (skipsCanary(plan, exposed, holders)) throw skippedCanaryError();
  const { id, title, revision, halted } = rollout;
  const replaced = { id, title, revision, halted: halted !== undefined };
  const writes = Object.fromEntries(untried.map(({ write, requestId }) => [entityKey(write), requestId]));
  const ready = inherits ? readyRoutersOf(former) : [];
  const inherited = untried.length + ready.length > 0 ? { writes, ready } : undefined;
  return { plan, replaced, inherited, holders: [...new Set([...holders, ...exposed])] };
}

export function skippedCanaryError(): QuorateError {
  return new QuorateError(
    'invalid-request',
    'the plan does not begin with the routers that have untried data of the rollout that it replaces',
    'Nothing was changed. Use `quorate apply` of 0.14.0 or later, or first undo that rollout with `quorate rollout abort`.',
  );
}

/** The routers on which the change is being tested. Harm that begins there just now must not pass for an earlier fault. */
function readyRoutersOf({ rollout, plan }: Stage): string[] {
  const { stage, passed = 0, halted, waiting, inherited } = rollout;
  if (halted !== undefined || waiting !== undefined) return [];
  const conditionOf = conditionsIn(rollout);
  const wasWell = (id: string): boolean => isReady(conditionOf(id)) && !conditionOf(id).unhealthyAtStage;
  return stage === 0 ? (inherited?.ready ?? []) : plan.stages.slice(passed, stage).flat().filter(wasWell);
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
