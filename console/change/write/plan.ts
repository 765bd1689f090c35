/** The plan of every write of the model, whichever command or dialog it comes from. It changes nothing, and prints nothing. */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { UnfinishedRollout } from '../rollout/drive/unfinished.js';
import { type Change, changeOfWrites, withAllowedRemovals } from '../rollout/plan/edit-plan.js';
import { lockConflict } from '../rollout/plan/in-the-way.js';
import type { Delivery } from '../rollout/plan/plan-delivery.js';
import { planDelivery } from '../rollout/plan/plan-delivery.js';
import { pausedRefusal, withNoStagesRemedy } from '../rollout/plan/refusal-text.js';
import { asReplacement } from '../rollout/plan/replace.js';
import type { RolloutState } from '../rollout/plan/rollout-state.js';
import { withoutRollouts } from '../rollout/plan/rollout-state.js';
import { writeChecks } from './checks.js';
import type { Author, Intent } from './intent.js';

export interface WritePlan extends Delivery {
  /** The unfinished rollouts that already deliver the whole change. The command then only continues or follows them. */
  readonly continues?: readonly UnfinishedRollout[];
  /** The rollouts that must be aborted first. That changes the model, so the write is then planned again. */
  readonly aborts?: readonly UnfinishedRollout[] | undefined;
  /** Only in a dry run: why an unfinished rollout would refuse the write now. */
  readonly blockedBy?: QuorateError;
}

/**
 * Plans a write. A refusal is returned in the plan instead of thrown, together with the warnings that explain it.
 * @throws QuorateError if a request fails
 */
export async function planWrite(state: RolloutState, intent: Intent, author: Author): Promise<WritePlan> {
  const own = ownRollout(state, intent);
  // Matching input is not enough to continue the rollout: the same files may also have to revert changes that were made since.
  const comparison = intent.files?.comparisons.find(({ unfinished }) => unfinished === own);
  const isCompared = comparison !== undefined && comparison.delivered.size > 0 && comparison.contradicted.length === 0;
  const continues = own && !isCompared ? [own] : rolloutsCoveringChange(intent);
  if (continues.length > 0) {
    const refusals = continues.map(({ rollout }) => pausedRefusal(rollout, intent.staging?.untilStage));
    const [refusal] = refusals;
    return refusal && refusals.every(Boolean) ? { continues, refusal, warnings: [] } : { continues, warnings: [] };
  }
  const plan = await planNewWrite(state, intent, author);
  if (plan.refusal === undefined || state.defaultStages === null) return plan;
  const atOnce = await planNewWrite({ ...state, defaultStages: null }, { ...intent, staging: null }, author);
  return atOnce.refusal ? plan : { ...plan, refusal: withNoStagesRemedy(plan.refusal) };
}

/** Plans a dry run. A conflicting rollout does not fail it, because the rollout may have ended by the time the change is made. */
export async function planDryRun(state: RolloutState, intent: Intent, author: Author): Promise<WritePlan> {
  const { refusal, ...plan } = await planWrite(state, intent, author);
  if (refusal === undefined || plan.continues) return plan;
  if (state.unfinished.length === 0) return { ...plan, refusal };
  const files = intent.files && { ...intent.files, comparisons: [], replaced: undefined };
  const alone = await planWrite(withoutRollouts(state, state.unfinished), { ...intent, files }, author);
  return alone.refusal ? alone : { ...alone, blockedBy: refusal };
}

/** The rollouts that deliver parts of the files, if together they leave nothing for the command to write. Otherwise empty. */
function rolloutsCoveringChange({ files, writes }: Intent): readonly UnfinishedRollout[] {
  if (
    !files ||
    files.replaced ||
    writes.length > 0 ||
    files.comparisons.some(({ contradicted }) => contradicted.length > 0)
  )
    return [];
  return files.comparisons.flatMap(({ unfinished, delivered }) => (delivered.size > 0 ? unfinished : []));
}

async function planNewWrite(state: RolloutState, intent: Intent, author: Author): Promise<WritePlan> {
  const wanted = intent.change
    ? { ...intent.change, input: intent.input ?? '' }
    : await changeOfWrites(state, intent.writes);
  const { files } = intent;
  const inTheWay = author.mayAbort ? state.unfinished.filter((each) => contradictsRollout(each, intent, wanted)) : [];
  const aborts = inTheWay.length > 0 ? inTheWay : undefined;
  const change = (files?.replaced && asReplacement(files.replaced, wanted, files.held)) || wanted;
  const delivery = aborts ? { warnings: [] } : await deliveryOf(state, change, intent, author);
  const facts = { state: withoutRollouts(state, inTheWay), intent, change, delivery, author };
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
  return unfinished.find(({ rollout }) => intent.mayContinue && rollout.input === intent.input);
}

function contradictsRollout(unfinished: UnfinishedRollout, { files, claims = [] }: Intent, change: Change): boolean {
  const comparison = files?.comparisons.find((each) => each.unfinished === unfinished);
  const stepped = new Set(change.steps.map(({ entity }) => entityKey(entity)));
  const locked = new Set(unfinished.details.entities);
  return (
    Boolean(comparison?.contradicted.length) ||
    lockConflict(unfinished, change) !== undefined ||
    claims.some((key) => locked.has(key) && !(key.startsWith('router/') && stepped.has(key)))
  );
}

function deliveryOf(state: RolloutState, change: Change, intent: Intent, { args }: Author): Promise<Delivery> {
  const { isCopy, retry } = intent;
  // Only a rollout can replace another.
  const staging = intent.staging ?? (change.replacement ? { sizes: [], bakeMs: 0 } : null);
  return planDelivery(state, withAllowedRemovals(change, state.allowRemoval), { staging, isCopy, retry, args });
}
