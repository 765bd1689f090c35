/** Divides the plan of `apply` between the unfinished rollouts and the command itself. */

import { targetsOf } from '../../../messaging/rules/rollout/targets.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { isPaused, isShownAsPaused } from '../../../messaging/wire/schemas/stages.js';
import { allRouters } from '../../client/read-routers.js';
import { plural } from '../../presentation/format.js';
import { clean } from '../../presentation/text.js';
import type { CommandContext } from '../../terminal/context.js';
import type { UnfinishedRollout } from '../rollout/drive/unfinished.js';
import { PlanView } from '../rollout/flows/plan-view.js';
import { rolloutCommand } from '../rollout/flows/rollout-command.js';
import { sharedPart } from '../rollout/plan/in-the-way.js';
import { compareWithRollout, type RolloutComparison, withoutDelivered } from '../rollout/plan/left-to-rollouts.js';
import type { RolloutState } from '../rollout/plan/rollout-state.js';
import { type Manifests, wantedModel } from './file-plan.js';

interface Planned {
  /** The plan that makes the model match the files, as if there were no rollouts. */
  readonly whole: PlanView;
  readonly manifests: Manifests;
  readonly held: readonly Entity[];
  /** The model from which `whole` was planned. */
  readonly before: readonly Entity[];
  /** The rollouts that this command has aborted. */
  readonly aborted: readonly UnfinishedRollout[];
  /** Whether the command has `--now`. */
  readonly now?: boolean | undefined;
}

export async function planAroundRollouts(context: CommandContext, state: RolloutState, planned: Planned) {
  const { whole, manifests, held, before, aborted } = planned;
  if (state.unfinished.length + aborted.length === 0) return { view: whole, shown: whole, comparisons: [] };
  const wanted = wantedModel(whole, manifests, held);
  const comparisons = state.unfinished.map((each) => compareWithRollout(each, wanted));
  const replaced = state.isOverride ? undefined : await replacedBy(state, planned, comparisons);
  const staying = comparisons.filter((each) => each !== replaced);
  const undone = aborted.map((each) => compareWithRollout(each, wanted));
  // A rollout can replace only one other rollout, so the write is planned again for each further replacement.
  const next = staying.filter((each) => replaced !== undefined && isReplaceable(each) && each.contradicted.length > 0);
  const plan = withoutDelivered(
    whole.plan,
    before,
    staying.map((each) => (next.includes(each) ? asFullyDelivered(each) : each)),
    undone,
  );
  const { out } = context;
  for (const note of plan.notes.slice(whole.plan.notes.length)) out.warn(clean(note));
  const countIn = ({ delivered }: RolloutComparison): number =>
    whole.plan.steps.filter(({ entity }) => delivered.has(entityKey(entity))).length;
  for (const each of undone.filter(countIn))
    out.warn(
      clean(
        `skipped ${plural(countIn(each), 'change')} of these files that belonged only to the aborted rollout. The next \`apply\` rolls ${countIn(each) === 1 ? 'it' : 'them'} out in stages`,
      ),
    );
  const delivering = staying.filter(({ delivered, contradicted }) => delivered.size > 0 && contradicted.length === 0);
  for (const { unfinished } of plan.steps.length > 0 ? delivering : []) {
    const { rollout, driven } = unfinished;
    const what = clean(`a part of these files is left to the rollout of ${rollout.title} by ${rollout.startedBy}`);
    const how = isShownAsPaused(unfinished) ? 'is paused' : driven ? undefined : 'stands still';
    if (how === undefined) out.note(`${what[0]?.toUpperCase()}${what.slice(1)}.`);
    else out.warn(`${what}, which ${how}. Continue it with \`${rolloutCommand(context, 'resume', rollout)}\``);
  }
  for (const { unfinished } of next)
    out.warn(clean(`the files also replace the rollout of ${unfinished.rollout.title}, with a rollout of its own`));
  const leftTo = delivering.map(({ unfinished: { rollout } }) => ({ id: rollout.id, title: rollout.title }));
  const view = plan === whole.plan ? whole : new PlanView(plan, before);
  return {
    view,
    shown:
      next.length === 0
        ? view
        : new PlanView(
            withoutDelivered(
              whole.plan,
              before,
              staying.filter((each) => !next.includes(each)),
            ),
            before,
          ),
    isPartial: next.length > 0,
    comparisons: comparisons.map((each) => (next.includes(each) ? asFullyDelivered(each) : each)),
    replaced: replaced?.unfinished,
    leftTo: leftTo.length > 0 ? leftTo : undefined,
  };
}

const isReplaceable = ({ unfinished, isCovered }: RolloutComparison): boolean =>
  unfinished.stalled !== undefined && isCovered;

function asFullyDelivered(comparison: RolloutComparison): RolloutComparison {
  const rest = comparison.contradicted.map((key) => [key, 'whole'] as const);
  return { ...comparison, delivered: new Map([...comparison.delivered, ...rest]), contradicted: [] };
}

/**
 * Returns the rollout that this `apply` replaces (rule 7). A rollout is replaced if the files give its entities other values. It
 * is also replaced if it overlaps with the rest of the change, unless it will end by itself soon, or is paused for an approval,
 * which the replacement would skip. An urgent change of one router needs no rollout, and leaves the others waiting.
 */
async function replacedBy(
  { client }: RolloutState,
  { whole, before, now }: Planned,
  comparisons: readonly RolloutComparison[],
) {
  const stalled = comparisons.filter(isReplaceable);
  const contradicted = stalled.find((each) => each.contradicted.length > 0);
  const unapproved = stalled.filter(
    ({ unfinished: { rollout, driven } }) => !isPaused(rollout) && (!driven || rollout.waiting),
  );
  if (contradicted !== undefined || unapproved.length === 0) return contradicted;
  const { writes, after } = withoutDelivered(whole.plan, before, comparisons);
  const rest = { steps: writes, before, after };
  if (now && targetsOf(rest).routers.length < 2) return undefined;
  const routers = await allRouters(client);
  return unapproved.find(({ unfinished }) => sharedPart(unfinished, rest, routers) !== undefined);
}
