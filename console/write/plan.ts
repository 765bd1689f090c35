/** The plan of every write of the model, whichever command or dialog it comes from. It changes nothing, and prints nothing. */

import { QuorateError } from '../../messaging/wire/errors.js';
import { configIdsOf } from '../../messaging/wire/kinds/config.js';
import { entityKey } from '../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { StagedRollout } from '../../messaging/wire/schemas/stages.js';
import type { Step } from '../model-access/step.js';
import type { UnfinishedRollout } from '../rollout/drive/start.js';
import { type Change, changeOfWrites } from '../rollout/plan/edit-plan.js';
import type { Delivery } from '../rollout/plan/plan-delivery.js';
import { planDelivery, type RolloutState } from '../rollout/plan/plan-delivery.js';
import { namingNoStages, pausedRefusal } from '../rollout/plan/refusal-text.js';
import { asReplacement } from '../rollout/plan/replace.js';
import { writeChecks } from './checks.js';
import type { Author, Intent } from './intent.js';

type Subject = Pick<Entity, 'kind' | 'id'>;

export interface WritePlan extends Delivery {
  /** The rollout that an earlier run of the same command has left. The command only continues it. */
  readonly continues?: UnfinishedRollout;
  /** The rollout that must be aborted first. That changes the model, so the write is then planned again. */
  readonly aborts?: StagedRollout;
}

/** Returns every refusal in the plan, next to the warnings that explain it. @throws QuorateError if a request fails */
export async function planWrite(state: RolloutState, intent: Intent, author: Author): Promise<WritePlan> {
  const continues = ownRollout(state, intent);
  if (continues !== undefined) {
    const refusal = pausedRefusal(continues.rollout, intent.staging?.untilStage);
    return refusal === null ? { continues, warnings: [] } : { refusal, warnings: [] };
  }
  const plan = await planNewWrite(state, intent, author);
  if (plan.refusal === undefined || !intent.staging?.isImplied) return plan;
  const atOnce = await planNewWrite(state, { ...intent, staging: null }, author);
  return atOnce.refusal ? plan : { ...plan, refusal: namingNoStages(plan.refusal) };
}

async function planNewWrite(state: RolloutState, intent: Intent, author: Author): Promise<WritePlan> {
  const wanted = intent.change
    ? { ...intent.change, input: intent.input ?? '' }
    : await changeOfWrites(state, intent.writes);
  const subjects = [...subjectsOfSteps(wanted.steps), ...(intent.files?.unchanged ?? [])];
  const { unfinished } = state;
  const aborts =
    author.mayAbort && unfinished && isInTheWay(unfinished, intent, subjects) ? unfinished.rollout : undefined;
  const change =
    (!aborts && unfinished && intent.files && asReplacement(unfinished, wanted, intent.files.held, subjects)) || wanted;
  const delivery = aborts ? { warnings: [] } : await deliveryOf(state, change, intent, author);
  const facts = { state: aborts ? { ...state, unfinished: null } : state, intent, change, delivery, author };
  const findings = (await Promise.all(Object.values(writeChecks).map((check) => check.run(facts)))).flat();
  const refusal = findings.find((each) => each instanceof QuorateError);
  const warnings = findings.filter((each) => typeof each === 'string');
  return refusal === undefined ? { ...delivery, aborts, warnings } : { refusal, warnings };
}

/** The unfinished rollout, if an earlier run of the same command has begun it. */
export function ownRollout(
  { unfinished }: RolloutState,
  intent: Pick<Intent, 'input' | 'mayContinue'>,
): UnfinishedRollout | undefined {
  return intent.mayContinue && unfinished !== null && unfinished.rollout.input === intent.input
    ? unfinished
    : undefined;
}

/** A rollout is in the way of a change of its entities, and of any other rollout. */
function isInTheWay(
  { details }: UnfinishedRollout,
  { staging, claims = [] }: Intent,
  subjects: readonly Subject[],
): boolean {
  const locked = new Set(details.entities);
  return [...claims, ...subjects.map(entityKey)].some((key) => staging != null || locked.has(key));
}

function deliveryOf(state: RolloutState, change: Change, intent: Intent, { args }: Author): Promise<Delivery> {
  const { guardsServices, isCopy, retry } = intent;
  // Only a rollout can replace another.
  const staging = intent.staging ?? (change.replacement ? { sizes: [], bakeMs: 0 } : null);
  return planDelivery(state, change, { staging, guardsServices, isCopy, retry, args });
}

/** The entities that the steps write, and the configs that they assign. A router's first config never conflicts. */
function subjectsOfSteps(steps: readonly Step[]): readonly Subject[] {
  return steps.flatMap(({ kind, entity, before }) => {
    const held = configIdsOf(before ?? { spec: {} });
    const added = kind === 'router' && held.length === 0 ? [] : configIdsOf(entity).filter((id) => !held.includes(id));
    return [entity, ...added.map((id) => ({ kind: 'config', id }))];
  });
}
