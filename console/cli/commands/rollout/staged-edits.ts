/** Rolls out the edits of `quorate model update` and `quorate model edit` in stages. */

import type { ApiClient } from '../../../../messaging/api-client.js';
import { toQuorateError } from '../../../../messaging/errors.js';
import { routerEffects } from '../../../../messaging/rollout/router-effects.js';
import type { Entity } from '../../../../messaging/schemas/model.js';
import type { CurrentPolicy } from '../../../../messaging/schemas/rollout-policy.js';
import { clean } from '../../../presentation/text.js';
import { type Edit, inputOfEdits, stepsOfEdits } from '../../../rollout/edit-plan.js';
import type { StageInput } from '../../../rollout/stage-plan.js';
import { completedUnder, unfinishedRollout } from '../../../rollout/start.js';
import type { SettingValues } from '../../config/setting.js';
import { type CommandContext, usageError } from '../command.js';
import { PlanView } from '../model/apply-view.js';
import type { CompletedRollout } from './follow.js';
import { printCompleted } from './rollout.js';
import {
  continueRollout,
  refuseConflict,
  StagedChange,
  type Staging,
  type stageSettings,
  stagingOf,
} from './stages.js';

/**
 * Returns the stages for these updates, or null. Default stages apply only if they edit a config or
 * assign configs to several routers, so that they never delay the disabling of a router.
 * @throws QuorateError `usage`
 */
export function stagingOfEdits(
  given: SettingValues<typeof stageSettings> & { readonly waitTimeoutMs: number | undefined },
  updates: readonly (Pick<Edit, 'kind'> & Partial<Pick<Edit, 'patch'>>)[],
  policy: CurrentPolicy | null = null,
): Staging | null {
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

const unstageableCodes = ['check-failed', 'too-large', 'gate-closed', 'rollout-running'];

/** Returns false, and writes nothing, if the edits need no stages, or if preferred stages cannot reassign their configs. */
export async function rollOutEdits(
  context: CommandContext,
  client: ApiClient,
  edits: readonly Edit[],
  staging: Staging,
  requestId?: string,
): Promise<boolean> {
  const { out, signal } = context;
  const leader = await client.request('status.get', {}, { node: 'leader' });
  const [unfinished, input] = [await unfinishedRollout(client, leader), inputOfEdits(edits)];
  const report = async (completed: CompletedRollout, hasNewData: boolean): Promise<true> => {
    const entities: Entity[] = [];
    for (const { kind, id } of out.json ? edits : [])
      entities.push((await client.request('model.get', { kind, id })).entity);
    // Default stages keep the output that an update of routers has without them: one line for each entity.
    if (entities.length > 1 && staging.isDefault && !hasNewData)
      for (const entity of entities) out.printJsonLine({ entity, position: completed.rollout.position, ...completed });
    else printCompleted(context, completed, { entity: entities[0], ...(entities.length > 1 && { entities }) });
    return true;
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
  if (change === undefined) return false;
  const { steps, before, after } = change;
  refuseConflict(context, unfinished, steps, false);
  if (!needsStages(change, staging)) {
    if (!staging.isOptional) out.note('No stages: the change gives no router another config.');
    return false;
  }
  const hasNewData = changesField(steps, 'spec.data');
  let staged: StagedChange | null;
  try {
    const mayStop = staging.isPreference && hasNewData;
    staged = await StagedChange.plan(context, client, leader, { ...change, mayStop, input }, staging);
    if (staged === null) return false;
    refuseConflict(context, unfinished, steps, true);
  } catch (error) {
    const { code, message } = toQuorateError(error);
    if (!unstageableCodes.includes(code) || !staging.isPreference || hasNewData) throw error;
    out.warn(clean(`the default stages are not used: ${message}`));
    return false;
  }
  const view = new PlanView({ steps, writes: steps, unchanged: 0, notes: [], after }, before);
  if (!out.json) out.print([...view.lines(out), ...staged.lines()].join('\n'));
  return report(await staged.run(context, client, input, requestId), hasNewData);
}

export function needsStages(
  { steps, before, after }: Pick<StageInput, 'steps' | 'before' | 'after'>,
  { isDefault }: Pick<Staging, 'isDefault'>,
): boolean {
  if (changesField(steps, 'spec.data')) return true;
  return routerEffects(before, after).size > 0 && (!isDefault || changesField(steps, 'spec.configs'));
}

function changesField(steps: StageInput['steps'], name: string): boolean {
  return steps.some(({ fields }) => fields.some(({ field }) => field === name));
}
