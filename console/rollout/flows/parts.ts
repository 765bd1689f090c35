/** Runs the rollouts of a series one after another. A failure stops the rest, and the completed parts stay. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { stayingSentences } from '../../../messaging/rules/rollout/parts.js';
import { excusedText } from '../../../messaging/rules/rollout/report-verdict.js';
import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { plural } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { parsePartId } from '../../../messaging/wire/identifiers.js';
import { type CompletedParts, isPaused, isUnfinished } from '../../../messaging/wire/schemas/stages.js';
import { capital } from '../../presentation/format.js';
import { causeText, stageText } from '../../presentation/stages.js';
import { clean } from '../../presentation/text.js';
import type { CommandContext } from '../../terminal/context.js';
import type { DriveSettings } from '../drive/drive-options.js';
import type { UnfinishedRollout } from '../drive/start.js';
import { type RolloutState, readRolloutState } from '../plan/plan-delivery.js';
import { partName, type Series, startPart, writesFrom } from '../plan/plan-parts.js';
import { completedPartsOf } from '../plan/series.js';
import { type CompletedRollout, followRollout } from './follow.js';
import { undoAdvice } from './wait.js';

export interface CompletedSeries extends CompletedRollout {
  /** Present for a change in parts: those of this run, and a title for them all. */
  readonly series?: { readonly parts: readonly CompletedRollout[]; readonly title: string };
}

export async function runParts(
  context: CommandContext,
  { client, leader, isOverride }: RolloutState,
  series: Series,
): Promise<CompletedSeries> {
  const { out } = context;
  const parts: CompletedRollout[] = [];
  for (const [at, part] of series.parts.entries()) {
    if (!out.json) out.print(out.style('bold', capital(partName(series, at))));
    const run = async (): Promise<CompletedRollout> => {
      const state = await readRolloutState(client, { overridePolicy: isOverride ? leader.cluster : undefined });
      const { rollout, staged } = await startPart(state, series, part);
      const { stages } = staged.planned.plan;
      if (!staged.isUnwatched) return followRollout(context, client, { rollout, stages }, staged);
      if (rollout.state !== 'completed')
        throw new QuorateError('rollout-failed', `the rollout was ${causeText(rollout)}`);
      const untried = stages.flat();
      if (untried.length > 0)
        out.warn(`no online router could try this part, which concerns ${namesText(untried, untried.length)}`);
      return { rollout, routers: parts.at(-1)?.routers };
    };
    const ended = await withStayingParts(context, client, series.id, run, {
      name: partName(series, at),
      details: { partsDone: at, parts: series.parts.length },
      completed: completedIn(series, parts),
    });
    parts.push(ended);
    const title = `${plural(writesFrom(series, 0), 'change')} in ${plural(series.parts.length, 'part')}`;
    if (isUnfinished(ended.rollout) || parts.length === series.parts.length)
      return { ...ended, series: { parts, title } };
    if (ended.rollout.excused !== undefined) out.warn(clean(excusedText(ended.rollout.excused)));
  }
  throw new Error('a series has no parts');
}

/** The parts that this run has completed. Undefined if an earlier run has completed some. */
function completedIn({ done, parts }: Series, ended: readonly CompletedRollout[]): CompletedParts | undefined {
  const routers = parts.slice(0, ended.length).flatMap(({ staged }) => staged.planned.plan.stages.flat());
  const position = ended.at(-1)?.rollout.position ?? null;
  return done > 0 ? undefined : { parts: ended.length, routers, routerCount: routers.length, position };
}

/** Runs one part. After a failure or an interruption, it reports which earlier parts remain in effect. */
async function withStayingParts(
  context: CommandContext,
  client: ApiClient,
  series: string,
  run: () => Promise<CompletedRollout>,
  part?: { readonly name: string; readonly details: object; readonly completed: CompletedParts | undefined },
): Promise<CompletedRollout> {
  const { out, signal } = context;
  const completed = part?.completed ?? (await completedPartsOf(client, series));
  const staying = stayingSentences(completed);
  const onAbort = (): void => out.warn([...staying, 'The same command continues with the rest.'].join(' '));
  if (signal.aborted) onAbort();
  signal.throwIfAborted();
  signal.addEventListener('abort', onAbort);
  try {
    return await run();
  } catch (error) {
    if (signal.aborted) throw error;
    const { code, message, remedy, details } = toQuorateError(error);
    const lines = [
      staying.length === 0 ? remedy : `For this part: ${remedy}`,
      ...staying,
      'The command that began the change continues with this part, and with any later ones, which have not begun.',
      ...(completed?.position == null ? [] : [undoAdvice(context, completed.position)]),
    ];
    throw QuorateError.fromWire({
      code,
      message: part === undefined ? message : `${part.name}: ${message}`,
      remedy: lines.join('\n'),
      details: { ...details, ...part?.details },
    });
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

/** Continues an unfinished rollout, which may be a part. */
export function continueRollout(
  context: CommandContext,
  client: ApiClient,
  { rollout, details }: UnfinishedRollout,
  settings: DriveSettings,
): Promise<CompletedRollout> {
  const at = stageText(rollout.stage, rollout.stages.length);
  if (!isPaused(rollout))
    context.out.note(`Continuing the rollout of ${clean(rollout.title)} at ${at}, with its own stages and bake time.`);
  const run = () => followRollout(context, client, { rollout, stages: details.stages }, settings);
  const series = parsePartId(rollout.id)?.series;
  return series === undefined ? run() : withStayingParts(context, client, series, run);
}
