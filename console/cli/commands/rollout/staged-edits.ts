/** Rolls out the edits of `quorate model update` and `quorate model edit` in stages. */

import type { ApiClient } from '../../../../messaging/api-client.js';
import { routerEffects } from '../../../../messaging/router-effects.js';
import type { CurrentPolicy } from '../../../../messaging/schemas/rollout-policy.js';
import { type Edit, inputOfEdits, stepsOfEdits } from '../../../rollout/edit-plan.js';
import type { StageInput } from '../../../rollout/stage-plan.js';
import { unfinishedRollout } from '../../../rollout/start.js';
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

/** Returns false, and writes nothing, if the edits need no stages. */
export async function rollOutEdits(
  context: CommandContext,
  client: ApiClient,
  edits: readonly Edit[],
  staging: Staging,
): Promise<boolean> {
  const { out, signal } = context;
  const leader = await client.request('status.get', {}, { node: 'leader' });
  const [unfinished, input] = [await unfinishedRollout(client, leader), inputOfEdits(edits)];
  const report = async (completed: CompletedRollout): Promise<true> => {
    const [{ kind = '', id = '' } = {}] = edits;
    printCompleted(context, completed, { entity: (await client.request('model.get', { kind, id })).entity });
    return true;
  };
  if (unfinished?.rollout.input === input) return report(await continueRollout(context, client, unfinished, staging));
  const change = await out.during('Reading the model', stepsOfEdits(client, edits, signal));
  const { steps, before, after } = change;
  refuseConflict(context, unfinished, steps, false);
  if (!needsStages(change, staging)) {
    if (!staging.isOptional) out.note('No stages: the change gives no router another config.');
    return false;
  }
  const staged = await StagedChange.plan(context, client, leader, change, staging);
  if (staged === null) return false;
  refuseConflict(context, unfinished, steps, true);
  const view = new PlanView({ steps, writes: steps, unchanged: 0, notes: [], after }, before);
  if (!out.json) out.print([...view.lines(out), ...staged.lines()].join('\n'));
  return report(await staged.run(context, client, input));
}

export function needsStages(
  { steps, before, after }: Pick<StageInput, 'steps' | 'before' | 'after'>,
  { isDefault }: Pick<Staging, 'isDefault'>,
): boolean {
  const changes = (name: string): boolean => steps.some(({ fields }) => fields.some(({ field }) => field === name));
  if (changes('spec.data')) return true;
  return routerEffects(before, after).size > 0 && (!isDefault || changes('spec.configs'));
}
