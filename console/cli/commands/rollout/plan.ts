/** Shows the plan of a write on the command line, and runs its stages. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import type { PendingWrite } from '../../../../messaging/rules/rollout-policy/pending-writes.js';
import type { Draft } from '../../../model-files/cluster/entity-rules.js';
import { clean } from '../../../presentation/text.js';
import { type Change, changeOfWrites, creationOf, mayHarm } from '../../../rollout/edit-plan.js';
import { planLines } from '../../../rollout/plan-text.js';
import {
  planWrite,
  type RolloutState,
  readRolloutState,
  type StagedWrite,
  type WriteOptions,
  type WritePlan,
} from '../../../rollout/plan-write.js';
import { startRollout } from '../../../rollout/start.js';
import type { CommandContext } from '../command.js';
import { type CompletedRollout, followRollout } from './follow.js';

/** Plans the change, and prints the warnings. @throws QuorateError if the change is refused */
export async function checkedPlan(
  { out, args }: CommandContext,
  state: RolloutState,
  change: Change,
  options: WriteOptions,
): Promise<WritePlan> {
  const plan = await planWrite(state, change, { ...options, args });
  if (plan.note !== undefined) out.note(plan.note);
  for (const warning of plan.warnings) out.warn(clean(warning));
  if (plan.refusal !== undefined) throw plan.refusal;
  return plan;
}

/** Like {@link checkedPlan}, for writes without stages by a command that has not read the model. */
export async function checkedWrites(
  context: CommandContext,
  state: RolloutState,
  { retry }: Pick<WriteOptions, 'retry'>,
  writes: readonly PendingWrite[],
): Promise<WritePlan> {
  return checkedPlan(context, state, await changeOfWrites(state, writes), { retry });
}

/** Most new entities cannot harm a router, and need no request. These commands have no flag for a retry. */
export async function checkedCreations(
  context: CommandContext,
  client: ApiClient,
  given: { readonly overridePolicy?: string | undefined },
  drafts: Iterable<Draft>,
): Promise<WritePlan> {
  const writes = Array.from(drafts, creationOf).filter(mayHarm);
  if (writes.length === 0) return { warnings: [] };
  return checkedWrites(context, await readRolloutState(client, given), { retry: true }, writes);
}

export function stageLines({ staged }: WritePlan): readonly string[] {
  return staged === undefined ? [] : planLines(staged.planned, staged.bakeMs).map((line) => `  ${line}`);
}

/** The keys that a plan adds to the JSON of a dry run. */
export function planJson({ staged, lostServices }: WritePlan): Record<string, unknown> {
  return {
    stages: staged?.planned.plan.stages.map((routers) => ({ routers })),
    unstaged: staged?.planned.unstaged.map(({ kind, entity: { id, name } }) => ({ kind, id, name })),
    lostServices,
  };
}

export async function runStages(
  context: CommandContext,
  client: ApiClient,
  staged: StagedWrite,
  requestId?: string,
): Promise<CompletedRollout> {
  const { steps, planned, input, bakeMs, tolerate, retry, replaces } = staged;
  const rollout = await startRollout(client, steps, planned, { input, bakeMs, tolerate, retry, replaces }, requestId);
  return followRollout(context, client, { rollout, stages: planned.plan.stages }, staged);
}
