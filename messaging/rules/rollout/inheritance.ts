/**
 * Rule 7: a rollout that replaces another inherits the writes whose data no canary has passed. It tests them first, and its
 * undo takes them back. The planner and the leader both apply this. Pure.
 *
 * Example: a rollout changes the site configs of a, b and c, and has written that of a, which waits for its window. A later
 * commit changes c again. Its plan has only b and c, because the model already has the data of a. By itself, it would make b a
 * second canary. So a keeps the first stage, and b follows.
 */

import { entityKey } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { PlannedWrite, RolloutPlan } from '../../wire/schemas/stages.js';

/** A write of the replaced rollout, which concerns only this router. */
export interface InheritedWrite {
  readonly router: string;
  readonly write: Pick<PlannedWrite, 'changedConfigs'>;
  /** Its entity, as the model has it now. The write may have other values, if it was inherited and is not made yet. */
  readonly held: Entity;
}

/** The field through which a write gives a router new data. */
export const inheritedFieldOf = ({ kind }: { readonly kind: string }) => (kind === 'config' ? 'data' : 'configs');

/**
 * Adds the inherited writes that the plan lacks. They repeat values that the model has, so that their entities are locked and
 * judged like all others. A plan that has them all is returned as it is.
 * @param holders the routers that run staged data of the replaced rollout
 */
export function withInheritance(
  given: RolloutPlan,
  inherited: readonly InheritedWrite[],
  holders: readonly string[],
): RolloutPlan {
  const plan = withUnplannedFirst(given, inherited, holders);
  const stageOf = new Map(plan.stages.flatMap((routers, at) => routers.map((id) => [id, at + 1])));
  const writes = [...plan.writes];
  const placeOf = new Map(writes.map((write, at) => [entityKey(write), at]));
  let isChanged = plan !== given;
  for (const { router, write, held } of inherited) {
    const field = inheritedFieldOf(held);
    const at = placeOf.get(entityKey(held)) ?? writes.length;
    const { kind, id, version } = held;
    const { changedConfigs } = write;
    const own: PlannedWrite = writes[at] ?? {
      stage: stageOf.get(router) ?? 1,
      type: 'updated',
      kind,
      id,
      version,
      patch: {},
    };
    if (own.type !== 'updated' || own.patch.spec?.[field] !== undefined) continue;
    const patch = { ...own.patch, spec: { ...own.patch.spec, [field]: held.spec[field] ?? null } };
    writes[at] = { ...own, patch, ...(changedConfigs && { changedConfigs }) };
    isChanged = true;
  }
  return isChanged ? { stages: plan.stages, writes } : given;
}

function withUnplannedFirst(
  plan: RolloutPlan,
  inherited: readonly InheritedWrite[],
  holders: readonly string[],
): RolloutPlan {
  const exposed = new Set(inherited.map(({ router }) => router));
  const unplanned = [...exposed.difference(new Set(plan.stages.flat()))];
  if (unplanned.length === 0) return plan;
  const [first = [], ...later] = plan.stages;
  if (first.some((id) => exposed.has(id) || holders.includes(id)))
    return { ...plan, stages: [[...unplanned, ...first], ...later] };
  return {
    stages: [unplanned, ...plan.stages],
    writes: plan.writes.map((each) => ({ ...each, stage: each.stage + 1 })),
  };
}

/** Whether the first stage gives untried data to a further router, while one that has such data is left for later. */
export function skipsCanary(
  { stages: [first = []] }: RolloutPlan,
  exposed: readonly string[],
  holders: readonly string[],
): boolean {
  const reached = new Set(first);
  return !reached.isSupersetOf(new Set(exposed)) && !reached.isSubsetOf(new Set([...exposed, ...holders]));
}
