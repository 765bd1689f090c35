/** Describes the stages of a change before it is made, for the command line and the console. Pure. */

import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { exposedTo, repetitionText } from '../../../../messaging/rules/rollout-policy/failed-changes.js';
import { toleratedAmong } from '../../../../messaging/rules/rollout-policy/settings.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import { openingText } from '../../../../messaging/wire/kinds/window.js';
import { openStageOf } from '../../../../messaging/wire/schemas/stages.js';
import { formatCount, plural } from '../../../presentation/format.js';
import { bakeText } from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import type { Delivery, StagedWrite } from './plan-delivery.js';
import type { StagePlan } from './stage-plan.js';

export function planLines(
  { plan, unstaged, unable, unhealthy, stopped, repeated, holders, awaited = [] }: StagePlan,
  {
    bakeMs,
    awaitsProbation,
    tolerate,
    beginsAt = [],
  }: Pick<StagedWrite, 'bakeMs' | 'awaitsProbation' | 'tolerate' | 'beginsAt'>,
): readonly string[] {
  const sizes = plan.stages.map((routers) => formatCount(routers.length)).join(' + ');
  const routers = plan.stages.flat().length === 1 ? 'router' : 'routers';
  const names = unstaged.map(({ kind, entity }) => `${kind} ${clean(entity.name)}`);
  const { returning = [], untried = [] } = holders ?? {};
  const note = (listed: readonly string[], text: string) =>
    listed.length === 0 ? [] : [`${text}: ${namesText(listed, listed.length)}`];
  return [
    `${plural(plan.stages.length, 'stage')} (${sizes} ${routers}), ${bakeText({ bakeMs, awaitsProbation })}`,
    ...beginsAt.map((at, place) => `stage ${place + 1} can begin at ${openingText(at)}`),
    ...(tolerate === undefined ? [] : [toleranceText(plan.stages, tolerate)]),
    ...(repeated === undefined ? [] : [clean(repetitionText(repeated))]),
    ...note(returning, 'first returned to the stable data; those that fail with it join the first stage'),
    ...note(
      untried,
      `the first stage gives untried data to ${plural(untried.length, 'router')} of the replaced rollout`,
    ),
    ...note(awaited, `stage ${openStageOf(plan)} waits until one of these routers is online, and makes it the canary`),
    ...note(names, 'not staged, and written for all routers with the last stage'),
    ...note(unable, 'in the last stage, because their programs do not take part in stages'),
    ...note(stopped, 'disabled, deleted or left without a config; their stage cannot notice if that does harm'),
    ...note(
      unhealthy.filter((id) => !(plan.stages[0]?.includes(id) && exposedTo(repeated).includes(id))),
      'unhealthy or rejecting now; they are no evidence unless they recover',
    ),
  ];
}

/** A percentage is rounded down, and the last router is never excused, so a small stage may tolerate nothing. */
function toleranceText(stages: readonly (readonly string[])[], tolerate: string): string {
  const counts = stages.map((_, at) => {
    const reached = stages.slice(0, at + 1).flat().length;
    return formatCount(Math.max(0, Math.min(toleratedAmong(reached, tolerate), reached - 1)));
  });
  return `failed routers tolerated up to each stage (${tolerate}): ${counts.join(', ')}`;
}

export function stageLines({ staged }: Delivery): readonly string[] {
  return staged === undefined ? [] : planLines(staged.planned, staged).map((line) => `  ${line}`);
}

/** The keys that a plan adds to the JSON of a dry run. */
export function planJson({
  staged,
  lostServices,
  blockedBy,
}: Delivery & { readonly blockedBy?: QuorateError }): Record<string, unknown> {
  return {
    stages: staged?.planned.plan.stages.map((routers, at) => ({ routers, beginsAt: staged.beginsAt?.[at] })),
    unstaged: staged?.planned.unstaged.map(({ kind, entity: { id, name } }) => ({ kind, id, name })),
    lostServices,
    blockedBy: blockedBy?.toWire(),
  };
}
