/** Runs the rollouts of a series one after another. A failure stops the rest, and the completed parts stay. */

import { excusedText } from '../../../messaging/rules/rollout/report-verdict.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { plural } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { newPartId } from '../../../messaging/wire/identifiers.js';
import { isUnfinished } from '../../../messaging/wire/schemas/stages.js';
import { clean } from '../../presentation/text.js';
import type { CommandContext } from '../../terminal/context.js';
import type { SeriesPlan } from '../plan-parts.js';
import { planWrite, type RolloutState, readRolloutState, type StagedWrite } from '../plan-write.js';
import { type CompletedRollout, printCompleted } from './follow.js';
import { runStages } from './plan.js';
import { takeBack } from './wait.js';

/** Runs the one rollout of a plan, or all its parts, and prints the outcome. `more` is added to the JSON. */
export async function runAndPrint(
  context: CommandContext,
  { client, leader, isOverride }: RolloutState,
  { staged, series }: { readonly staged: StagedWrite } & Pick<SeriesPlan, 'series'>,
  more: object,
): Promise<void> {
  if (series === undefined) return printCompleted(context, await runStages(context, client, staged), more);
  const { out } = context;
  const { id, parts } = series;
  const writesFrom = (at: number): number => parts.slice(at).reduce((sum, { change }) => sum + change.steps.length, 0);
  const done: CompletedRollout[] = [];
  for (const [at, part] of parts.entries()) {
    if (!out.json) out.print(out.style('bold', `Part ${at + 1} of ${parts.length}`));
    try {
      // The planned canary may have gone while the earlier parts were running.
      const state = await readRolloutState(client, { overridePolicy: isOverride ? leader.cluster : undefined });
      const plan = await planWrite(state, part.change, { staging: part.staged, retry: part.staged.retry });
      if (plan.refusal !== undefined) throw plan.refusal;
      const partId = newPartId(id, writesFrom(at), writesFrom(at + 1));
      const ended = await runStages(context, client, plan.staged ?? part.staged, undefined, partId);
      done.push(ended);
      if (isUnfinished(ended.rollout) || done.length === parts.length)
        return printCompleted(
          context,
          ended,
          { ...more, parts: done },
          `${plural(writesFrom(0), 'change')} in ${plural(parts.length, 'part')}`,
        );
      const { excused } = ended.rollout;
      if (excused !== undefined) out.warn(clean(excusedText(excused)));
    } catch (error) {
      throw context.signal.aborted ? error : stopped(context, series, done, toQuorateError(error));
    }
  }
}

function stopped(
  context: CommandContext,
  { parts, isContinued }: NonNullable<SeriesPlan['series']>,
  done: readonly CompletedRollout[],
  { code, message, remedy, details }: QuorateError,
): QuorateError {
  const routers = parts.slice(0, done.length).flatMap(({ staged }) => staged.planned.plan.stages.flat());
  const position = done.at(-1)?.rollout.position;
  const which = done.length === 1 ? 'Part 1 stays' : `Parts 1 to ${done.length} stay`;
  const lines = [
    done.length === 0 ? remedy : remedy.replace('Nothing was changed. ', ''),
    ...(isContinued ? ['The parts that an earlier run has completed stay.'] : []),
    ...(done.length === 0 ? [] : [`${which}, on ${namesText(routers, routers.length)}.`]),
    'No later part has begun. The same command continues with the rest.',
    ...(position == null ? [] : [takeBack(context, position)]),
  ];
  return QuorateError.fromWire({
    code,
    message: `part ${done.length + 1} of ${parts.length}: ${message}`,
    remedy: lines.join('\n'),
    details: { ...details, partsDone: done.length, parts: parts.length },
  });
}
