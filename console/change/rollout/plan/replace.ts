/** Prepares an `apply` that takes the place of an unfinished rollout, as a new revision does in Kubernetes. Pure. */

import { targetsOf } from '../../../../messaging/rules/rollout/targets.js';
import { awaitedText } from '../../../../messaging/rules/rollout/windows.js';
import { routersById } from '../../../../messaging/rules/rollout-policy/allowance.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { nextOfConfig, withoutStagedData } from '../../../../messaging/wire/kinds/config.js';
import { entityKey } from '../../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { isMoving } from '../../../../messaging/wire/schemas/stages.js';
import { fieldChanges } from '../../../presentation/field-changes.js';
import { indirectHarmWarnings } from '../../../presentation/stages.js';
import type { Step } from '../../reconcile/step.js';
import type { UnfinishedRollout } from '../drive/unfinished.js';
import type { Change } from './edit-plan.js';
import { planWithinPolicy } from './policy.js';
import type { Replacement, StagePlan } from './stage-plan.js';

/** From this protocol version on, a router goes back to what worked if it fails after an automatic undo (rule 6). */
const survivesUndoSince = 12;

/**
 * Returns the change with its replacement, or null if it has no steps.
 * @param change planned without the staged data that `held` has
 */
export function asReplacement(
  { rollout, details, stalled, writes }: UnfinishedRollout,
  change: Change,
  held: readonly Entity[],
): Change | null {
  const locked = new Set(details.entities);
  const entities = held.filter((entity) => locked.has(entityKey(entity)));
  if (stalled === undefined) return null;
  const staged = entities.filter((entity) => entity.kind === 'config' && nextOfConfig(entity) !== undefined);
  const steps = staged.reduce(withStagedDataEnded, change.steps);
  if (steps.length === 0) return null;
  const routers = routersById(held);
  const holders = [...new Set(staged.flatMap((config) => nextOfConfig(config)?.routers ?? []))].filter((id) =>
    routers.has(id),
  );
  const reached = details.stages.slice(0, rollout.stage).flat();
  const byKey = new Map(entities.map((entity) => [entityKey(entity), entity]));
  const inherited = (stalled.untried ?? []).flatMap(({ router, write: at }) => {
    const write = writes[at];
    const entity = write && byKey.get(entityKey(write));
    return write && entity ? { router, write, held: entity } : [];
  });
  const replacement = {
    inherited,
    replaces: rollout.id,
    reached,
    holders,
    untried: holders.filter(getsUntriedData(change, held)),
    wereUnhealthy: rollout.unhealthyAtStage ?? rollout.unhealthy ?? [],
    allowsReturn: stalled.allowsReturn === true,
    failures: stalled.failures,
  };
  return { ...change, steps, replacement };
}

function getsUntriedData({ before, after }: Change, held: readonly Entity[]): (router: string) => boolean {
  const [sinceStable, sinceStalled] = [targetsOf({ before, after }), targetsOf({ before: held, after })];
  return (router) =>
    sinceStable.changedTypesOf(router).some((type) => sinceStalled.changedTypesOf(router).includes(type));
}

/**
 * Rule 7: whether the holders outside the first stage return to the stable data. An unknown router may need the stalled
 * data, or lack the protocol version for a return.
 * @param limit the size of the policy's first stage
 */
export function shouldReturn(
  {
    allowsReturn,
    holders,
    untried,
    wereUnhealthy,
  }: Pick<Replacement, 'allowsReturn' | 'holders' | 'untried' | 'wereUnhealthy'>,
  routers: readonly Pick<RouterView, 'id' | 'protocolVersion' | 'applied'>[],
  limit: number,
): boolean {
  const views = new Map(routers.map((view) => [view.id, view]));
  const sick = new Set(wereUnhealthy);
  const mayBeHealed = (id: string) => sick.has(id) && views.get(id)?.applied?.health?.healthy !== false;
  const survivesUndo = (id: string) => (views.get(id)?.protocolVersion ?? 0) >= survivesUndoSince;
  return allowsReturn && untried.length > limit && !holders.some(mayBeHealed) && holders.every(survivesUndo);
}

/** The plan in which holders return to the stable data, or null if all of them have to go first. */
export function planWithReturn(input: Parameters<typeof planWithinPolicy>[0]): StagePlan | null {
  const { replacement, routers, policy } = input;
  if (!policy || !replacement || !shouldReturn(replacement, routers, policy.allowance.limit)) return null;
  try {
    return planWithinPolicy({ ...input, returnsHolders: true });
  } catch (error) {
    // The policy makes exceptions for a first stage of holders, so it may still admit the other plan.
    if (error instanceof QuorateError) return null;
    throw error;
  }
}

/**
 * Adds or extends the step that ends a config's staged data. Even if the files contain the stable data, the routers with the
 * staged data get a change.
 */
function withStagedDataEnded(steps: readonly Step[], config: Entity): readonly Step[] {
  const own = steps.findLast(({ entity }) => entityKey(entity) === entityKey(config));
  if (own?.type === 'deleted' || own?.fields.some(({ field }) => field === 'spec.data')) return steps;
  const from = own?.before ?? config;
  const entity = own?.entity ?? withoutStagedData(config);
  const before = { ...from, spec: { ...config.spec, data: nextOfConfig(config)?.data } };
  const step: Step = {
    type: 'updated',
    kind: 'config',
    version: config.version,
    ...own,
    entity,
    before,
    fields: fieldChanges(before, entity),
  };
  return own === undefined ? [step, ...steps] : steps.with(steps.indexOf(own), step);
}

export function replacementWarnings(
  { rollout, progress, details }: UnfinishedRollout,
  planned: StagePlan | undefined,
): readonly string[] {
  const cause = rollout.halted
    ? 'stands still'
    : !isMoving(rollout)
      ? 'is paused'
      : rollout.waiting
        ? `waits for ${awaitedText(rollout.waiting)}`
        : 'is moving';
  const fate = planned?.holders?.returning.length
    ? 'outside the first stage, its routers return to the stable data'
    : 'its routers go first, and keep its data';
  const inPlan = new Set(planned?.plan.stages.flat());
  const untouched = details.stages
    .slice(0, rollout.stage)
    .flat()
    .filter((id) => !inPlan.has(id));
  const staying =
    untouched.length === 0
      ? ''
      : `. What it has written for ${untouched.join(', ')} stays, because the files say the same`;
  return [
    `this replaces the rollout of ${rollout.title} by ${rollout.startedBy}, which ${cause}; ${fate} until they get the data of these files${staying}`,
    ...indirectHarmWarnings(progress),
  ];
}
