/** Rolls out the edits of `quorate model update` and `quorate model edit` in stages. */

import { routerEffects } from '../../../messaging/rules/rollout/router-effects.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { CurrentPolicy } from '../../../messaging/wire/schemas/rollout-policy.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { type Edit, inputOfEdits, stepsOfEdits } from '../edit-plan.js';
import type { RolloutState, WritePlan } from '../plan-write.js';
import type { StageInput } from '../stage-plan.js';
import { completedUnder } from '../start.js';
import type { CompletedRollout } from './follow.js';
import { continueRollout, printCompleted } from './follow.js';
import { checkedPlan, type GivenStaging, runStages, type StageFlags, stageLines, stagingOf } from './plan.js';
import { PlanView } from './plan-view.js';

/**
 * Returns the stages for these updates, or null. Default stages apply only if they edit a config or
 * assign configs to several routers, so that they never delay the disabling of a router.
 * @throws QuorateError `usage`
 */
export function stagingOfEdits(
  given: StageFlags,
  updates: readonly (Pick<Edit, 'kind'> & Partial<Pick<Edit, 'patch'>>)[],
  policy: CurrentPolicy | null = null,
): GivenStaging | null {
  const staging = stagingOf(given, policy);
  const kinds = updates.map(({ kind }) => kind);
  const reassigned = updates.filter(({ kind, patch }) => kind === 'router' && patch?.spec?.['configs'] !== undefined);
  if (kinds.includes('config') || reassigned.length > (given.stages == null ? 1 : 0)) return staging;
  if (given.stages == null) return null;
  throw usageError(
    `an edit of a ${kinds[0]} cannot be staged`,
    'Give --undo-on-reject instead, or use `quorate apply`.',
  );
}

/**
 * Returns `done` after the rollout. If the edits have no stages, nothing is written, and the result is their plan, or
 * undefined if they are yet to be planned.
 */
export async function rollOutEdits(
  context: CommandContext,
  state: RolloutState,
  edits: readonly Edit[],
  staging: GivenStaging,
  { requestId, retry }: { readonly requestId?: string | undefined; readonly retry: boolean },
): Promise<WritePlan | 'done' | undefined> {
  const { out, signal } = context;
  const { client, leader, unfinished } = state;
  const input = inputOfEdits(edits);
  const report = async (
    completed: CompletedRollout,
    hasNewData: boolean,
    { lostServices }: Partial<WritePlan> = {},
  ): Promise<'done'> => {
    const entities: Entity[] = [];
    for (const { kind, id } of out.json ? edits : [])
      entities.push((await client.request('model.get', { kind, id })).entity);
    // Default stages keep the output that an update of routers has without them: one line for each entity.
    if (entities.length > 1 && staging.isDefault && !hasNewData)
      for (const entity of entities)
        out.printJsonLine({ entity, position: completed.rollout.position, ...completed, lostServices });
    else
      printCompleted(context, completed, {
        entity: entities[0],
        ...(entities.length > 1 && { entities }),
        lostServices,
      });
    return 'done';
  };
  const hasConfig = edits.some(({ kind }) => kind === 'config');
  if (unfinished?.rollout.input === input)
    return report(await continueRollout(context, client, unfinished, staging), hasConfig);
  const earlier = await completedUnder(client, leader, requestId);
  if (earlier?.input === input) return report({ rollout: earlier, routers: undefined }, hasConfig);
  const change = await out.during('Reading the model', stepsOfEdits(client, edits, signal)).catch((error: unknown) => {
    // The command may be repeated under its request id, which only the single writes can tell.
    if (!staging.isPreference || hasConfig || toQuorateError(error).code !== 'version-mismatch') throw error;
  });
  if (change === undefined) return undefined;
  const { steps, before, after } = change;
  const isNeeded = needsStages(change, staging);
  const hasNewData = changesField(steps, 'spec.data');
  const limits = { mayStop: staging.isPreference && hasNewData, mayFallBack: staging.isPreference && !hasNewData };
  const plan = await checkedPlan(context, state, change, {
    staging: isNeeded ? { ...staging, ...limits } : null,
    retry,
  });
  if (!isNeeded && !staging.isOptional) out.note('No stages: the change gives no router another config.');
  if (plan.staged === undefined) return plan;
  const view = new PlanView({ steps, writes: steps, unchanged: 0, notes: [], after }, before);
  if (!out.json) out.print([...view.lines(out), ...stageLines(plan)].join('\n'));
  return report(await runStages(context, client, plan.staged, requestId), hasNewData, plan);
}

export function needsStages(
  { steps, before, after }: Pick<StageInput, 'steps' | 'before' | 'after'>,
  { isDefault }: Pick<GivenStaging, 'isDefault'>,
): boolean {
  if (changesField(steps, 'spec.data')) return true;
  return routerEffects(before, after).size > 0 && (!isDefault || changesField(steps, 'spec.configs'));
}

function changesField(steps: StageInput['steps'], name: string): boolean {
  return steps.some(({ fields }) => fields.some(({ field }) => field === name));
}
