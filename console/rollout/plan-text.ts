/** Describes the stages of a change before it is made, for the command line and the console. Pure. */

import { namesText } from '../../messaging/rules/rollout/reports.js';
import { exposedTo, repetitionText } from '../../messaging/rules/rollout-policy/failed-changes.js';
import { formatCount, plural } from '../presentation/format.js';
import { bakeText } from '../presentation/stages.js';
import { clean } from '../presentation/text.js';
import type { StagePlan } from './stage-plan.js';

export function planLines(
  { plan, unstaged, unable, unhealthy, stopped, repeated }: StagePlan,
  bakeMs: number,
): readonly string[] {
  const sizes = plan.stages.map((routers) => formatCount(routers.length)).join(' + ');
  const routers = plan.stages.flat().length === 1 ? 'router' : 'routers';
  const names = unstaged.map(({ kind, entity }) => `${kind} ${clean(entity.name)}`);
  const note = (listed: readonly string[], text: string) =>
    listed.length === 0 ? [] : [`${text}: ${namesText(listed, listed.length)}`];
  return [
    `${plural(plan.stages.length, 'stage')} (${sizes} ${routers}), ${bakeText(bakeMs)}`,
    ...(repeated === undefined ? [] : [clean(repetitionText(repeated))]),
    ...note(names, 'not staged, and written for all routers with the last stage'),
    ...note(unable, 'in the last stage, because their programs do not take part in stages'),
    ...note(stopped, 'disabled, deleted or left without a config; their stage cannot notice if that does harm'),
    ...note(
      unhealthy.filter((id) => !(plan.stages[0]?.includes(id) && exposedTo(repeated).includes(id))),
      'unhealthy or rejecting now; they are no evidence unless they recover',
    ),
  ];
}
