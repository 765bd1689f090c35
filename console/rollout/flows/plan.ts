/** Shows the plan of a write on the command line, and runs its stages. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { defaultBakeMs, parseStages } from '../../../messaging/rules/rollout/stage-sizes.js';
import type { PendingWrite } from '../../../messaging/rules/rollout-policy/pending-writes.js';
import { plural } from '../../../messaging/util/words.js';
import type { CurrentPolicy } from '../../../messaging/wire/schemas/rollout-policy.js';
import type { Draft } from '../../model-files/cluster/entity-rules.js';
import { clean } from '../../presentation/text.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { type Change, changeOfWrites, creationOf, mayHarm } from '../edit-plan.js';
import { planInParts, type SeriesPlan } from '../plan-parts.js';
import { planLines } from '../plan-text.js';
import {
  planWrite,
  type RolloutState,
  readRolloutState,
  type StagedWrite,
  type Staging,
  type WriteOptions,
  type WritePlan,
} from '../plan-write.js';
import { startRollout } from '../start.js';
import { type CompletedRollout, followRollout } from './follow.js';

/** Plans the change, and prints the warnings. @throws QuorateError if the change is refused */
export async function checkedPlan(
  { out, args }: CommandContext,
  state: RolloutState,
  change: Change,
  {
    inPartsAs,
    ...options
  }: WriteOptions & {
    /** Allows a series of rollouts. A later run with the same text continues it. */
    readonly inPartsAs?: string;
  },
): Promise<SeriesPlan> {
  const plan = await (inPartsAs === undefined
    ? planWrite(state, change, { ...options, args })
    : planInParts(state, change, { ...options, args }, inPartsAs));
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

export function stageLines({ staged, series }: SeriesPlan): readonly string[] {
  if (series !== undefined)
    return [
      `  ${series.isContinued ? 'continuing an unfinished change' : 'too large for one rollout'}: ${plural(series.parts.length, 'part')}, one after another, each with its own canary`,
      ...series.parts.flatMap((part, at) =>
        planLines(part.staged.planned, part.staged).map(
          (line, place) => `  ${place === 0 ? `part ${at + 1}:` : ' '} ${line}`,
        ),
      ),
    ];
  return staged === undefined ? [] : planLines(staged.planned, staged).map((line) => `  ${line}`);
}

/** The keys that a plan adds to the JSON of a dry run. */
export function planJson({ staged, series, lostServices }: SeriesPlan): Record<string, unknown> {
  const plans = series?.parts.map((part) => part.staged.planned) ?? (staged && [staged.planned]);
  return {
    stages: plans?.flatMap(({ plan }, at) => plan.stages.map((routers) => ({ routers, part: series && at + 1 }))),
    unstaged: plans?.flatMap(({ unstaged }) => unstaged.map(({ kind, entity: { id, name } }) => ({ kind, id, name }))),
    lostServices,
  };
}

export async function runStages(
  context: CommandContext,
  client: ApiClient,
  staged: StagedWrite,
  requestId?: string,
  partId?: string,
): Promise<CompletedRollout> {
  const { steps, planned, input, bakeMs, tolerate, retry, replaces } = staged;
  const rollout = await startRollout(
    client,
    steps,
    planned,
    { input, bakeMs, tolerate, retry, replaces },
    requestId,
    partId,
  );
  return followRollout(context, client, { rollout, stages: planned.plan.stages }, staged);
}

export interface StageFlags extends Partial<Pick<Staging, 'bakeMs' | 'tolerate' | 'spread' | 'untilStage' | 'detach'>> {
  /** Null turns the default stages off. */
  readonly stages?: Staging['sizes'] | null;
  readonly defaultStages?: Staging['sizes'] | null;
  readonly defaultBakeMs?: number;
  readonly retry: boolean;
  readonly overridePolicy?: string;
  readonly waitTimeoutMs?: number;
}

export interface GivenStaging extends Staging {
  /** True if the stages come from the policy or the config file, not from `--stages`. */
  readonly isDefault: boolean;
  /** True if only the config file asks for stages. */
  readonly isPreference: boolean;
}

/**
 * Returns the stages that the flags, the policy or the config file ask for, or null.
 * @throws QuorateError `usage`
 */
export function stagingOf(given: StageFlags, policy: CurrentPolicy | null = null): GivenStaging | null {
  const configured = given.overridePolicy === undefined ? given.defaultStages : undefined;
  const defaults = policy === null ? configured : parseStages(policy.stages);
  const sizes = given.stages === undefined ? defaults : given.stages;
  if (sizes === undefined && given.bakeMs !== undefined)
    throw usageError('--bake needs --stages', 'Add stages, such as --stages 1,25%,100%.');
  const { tolerate, spread, untilStage, detach } = given;
  const hasOptions = (tolerate ?? spread ?? untilStage) !== undefined || detach;
  if (sizes == null && hasOptions)
    throw usageError(
      '--tolerate, --spread, --until-stage and --detach need stages',
      'Add stages, such as --stages 1,25%,100%.',
    );
  if (sizes == null) return null;
  return {
    isDefault: given.stages === undefined,
    sizes,
    bakeMs: given.bakeMs ?? policy?.bakeMs ?? given.defaultBakeMs ?? defaultBakeMs,
    timeoutMs: given.waitTimeoutMs,
    tolerate: tolerate ?? policy?.tolerate,
    spread: spread ?? policy?.spread,
    isOptional: policy !== null && !hasOptions && (given.stages ?? given.bakeMs) === undefined,
    isPreference: policy === null && !hasOptions && given.stages === undefined,
    untilStage,
    detach,
  };
}
