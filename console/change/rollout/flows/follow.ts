/** Follows a staged rollout from the command line, and prints its progress and its outcome. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { judgeCommand, routerConfigsOf } from '../../../../messaging/rules/rollout/command-verdict.js';
import { pauseText } from '../../../../messaging/rules/rollout/events.js';
import { probationWarning } from '../../../../messaging/rules/rollout/probation.js';
import { excusedText } from '../../../../messaging/rules/rollout/report-verdict.js';
import { namesText, outcomeText } from '../../../../messaging/rules/rollout/reports.js';
import { awaitedText, waitingText } from '../../../../messaging/rules/rollout/windows.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import {
  earlyRouters,
  isMoving,
  isPaused,
  isUnfinished,
  type StagedRollout,
  stageTimeoutDefaultMs,
} from '../../../../messaging/wire/schemas/stages.js';
import { plural } from '../../../presentation/format.js';
import {
  causeText,
  heldText,
  progressText,
  returnText,
  rollCallText,
  sparedText,
  stageRoutersText,
  stageText,
  undoneText,
} from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import { type CommandContext, inTarget } from '../../../terminal/context.js';
import { delayingExit } from '../../../terminal/exit-delay.js';
import { StatusLine } from '../../../terminal/progress.js';
import { type DriveEvent, type DriveSettings, driveRollout } from '../drive/drive.js';
import { followWrite } from '../drive/follow-write.js';
import type { UnfinishedRollout } from '../drive/unfinished.js';
import { withRetryFlag } from '../plan/refusal-text.js';
import { movingRemedy, pausedIfInterrupted } from './interrupt.js';
import { rolloutCommand } from './rollout-command.js';
import { reportOutcome, undoAdvice, waitForRouters } from './wait.js';

type Context = Pick<CommandContext, 'out' | 'signal' | 'target'>;

export interface CompletedRollout {
  readonly rollout: StagedRollout;
  /** The state of the routers when the last stage passed. Absent if another operator completed the rollout. */
  readonly routers: ReportSummary | undefined;
}

export interface JudgedRollout extends CompletedRollout {
  /** Whether the rollout is complete, and a router has shown that it runs the change. */
  readonly isConfirmed: boolean;
}

/** How long to wait for the routers to confirm the state after an undo. */
const restoredMaxMs = 20_000;

/**
 * Follows the rollout until it is complete, has reached `untilStage`, or is left to the leader.
 * @param stages the routers of each stage
 * @throws QuorateError `rollout-failed` if it was undone; `rollout-running` if somebody else has paused it
 */
export async function followRollout(
  context: Context,
  client: ApiClient,
  { rollout, stages }: { readonly rollout: StagedRollout; readonly stages: readonly (readonly string[])[] },
  { timeoutMs = stageTimeoutDefaultMs, detach, untilStage, isGuest, resume, now }: DriveSettings,
): Promise<CompletedRollout> {
  const { out, signal } = context;
  const line = new StatusLine(out);
  const print = (text: string): void => {
    line.end();
    if (!out.json) out.print(text);
  };
  let [routers, hasFailed]: [ReportSummary | undefined, boolean] = [undefined, false];
  let isFollowing = false;
  const onEvent = (event: DriveEvent): void => {
    isFollowing = true;
    if (event.type === 'failed') {
      hasFailed = true;
      print(`  ${out.style('bad', '✖')} ${clean(event.reason)}`);
    } else if (event.type === 'roll-call') {
      print(`  ${rollCallText}`);
    } else if (event.type === 'held') {
      line.showText(clean(heldText(event.by)));
    } else if (event.type === 'return') {
      print(`  ${returnText(event.routers)}`);
    } else if (event.type === 'return-failed') {
      print(`  adding the routers that fail with the stable data: ${namesText(event.routers, event.routers.length)}`);
    } else if (event.type === 'stage') {
      const early = new Set(earlyRouters(event.rollout));
      const added = (stages[event.rollout.stage - 1] ?? []).filter((id) => !early.has(id));
      print(
        `  ${stageText(event.rollout.stage, stages.length)}: ${stageRoutersText(added, event.rollout.stage, event.rollout)}`,
      );
    } else if (event.type === 'canaries') {
      print(`  the change is not fully tested yet; adding ${namesText(event.routers, event.routers.length)}`);
    } else if (event.type === 'passed') {
      if (event.rollout.stage === stages.length || isPaused(event.rollout)) routers = event.progress.routers;
      const mark = event.progress.routers.counts.applied > 0 ? out.style('good', '✔') : ' ';
      print(`  ${mark} ${clean(outcomeText(event.progress.routers))}`);
      const { onProbation } = event.progress.routers;
      if (onProbation) out.warn(probationWarning(onProbation.routers, onProbation.count));
    } else line.showText(progressText(event.progress));
  };
  const ended = await delayingExit(
    driveRollout(client, rollout, { timeoutMs, detach, untilStage, isGuest, resume, now, signal, onEvent })
      .finally(() => line.end())
      .catch(async (error: unknown) => {
        await pausedIfInterrupted(context, client, rollout, isGuest);
        const { code, message } = toQuorateError(error);
        if (code === 'rollout-failed' || !(isMoving(rollout) || isFollowing)) throw error;
        const remedy = movingRemedy(context, rollout);
        throw QuorateError.fromWire({ code, message: `the leader goes on without this command: ${message}`, remedy });
      }),
  );
  if (ended.state === 'running') {
    const isAsked = isGuest || ended.stage >= (untilStage ?? Infinity);
    const hasReachedStop = isPaused(ended) && ended.pausedBy === undefined && isAsked;
    if (isMoving(ended) || hasReachedStop) return { rollout: ended, routers };
    throw new QuorateError('rollout-running', `the rollout of ${ended.title} is ${pauseText(ended)}`, {
      remedy: `Continue it with \`${rolloutCommand(context, 'resume', ended)}\`, or undo it with \`${rolloutCommand(context, 'abort', ended)}\`.`,
      details: { rollout: ended },
    });
  }
  if (ended.state === 'completed') {
    if (hasFailed)
      throw new QuorateError(
        'rollout-failed',
        `a stage has failed, but ${ended.endedBy} completed the rollout at that moment`,
        ended.position === null ? undefined : undoAdvice(context, ended.position),
      );
    if (routers === undefined)
      out.warn(`${ended.endedBy} completed the rollout; this command did not see its last stage pass`);
    return { rollout: ended, routers };
  }
  if (!hasFailed) print(`  ${out.style('bad', '✖')} ${clean(causeText(ended))}`);
  const restored = await followUndo(context, client, ended, stages);
  const flag = await client.request('status.get', {}, { node: 'leader' }).then(withRetryFlag, () => '');
  const advice = adviceAfterUndo(ended, stages[0] ?? [], restored.routers, flag);
  throw new QuorateError('rollout-failed', `the rollout was stopped and ${undoneText(ended)}; ${sparedText(ended)}`, {
    remedy: `${restored.text} ${advice}`,
    details: { rollout: ended, restored: restored.routers },
  });
}

function adviceAfterUndo(
  { reason, stage, unhealthy = [] }: StagedRollout,
  canaries: readonly string[],
  restored: ReportSummary | null,
  retryFlag: string,
): string {
  // By rule 6, a hub that needs the change keeps it, even if that cuts the others off. Only a correction on it helps.
  // Its report does not say whether it went back to the change, or to data that is older than the restored one.
  const keeper = restored?.rejections.find(({ reverted }) => reverted)?.router;
  if (keeper !== undefined)
    return `${keeper} fails with the restored data, so it may still run the change. If that harms other routers, correct the change, and begin \`--stages\` with \`@${keeper}\`. Otherwise, remove the cause, and make the change again${retryFlag}.`;
  const hadNoHealthyCanary = reason !== undefined && stage === 1 && canaries.every((id) => unhealthy.includes(id));
  return hadNoHealthyCanary
    ? `Correct the change. If these routers have a fault of their own, repeat it${retryFlag}, and begin \`--stages\` with the name of another (\`@ID\`).`
    : `Remove the cause, and make the change again${retryFlag}.`;
}

/** Warns about the changes that an undo had to keep, and says whether the routers of the stages accepted the undo. */
export async function followUndo(
  { out, signal }: Context,
  client: ApiClient,
  { position, stage, early, replaced, kept = [] }: StagedRollout,
  stages: readonly (readonly string[])[],
): Promise<{ readonly text: string; readonly routers: ReportSummary | null; readonly isConfirmed: boolean }> {
  for (const cause of kept) out.warn(`not undone: ${clean(cause)}`);
  if (replaced !== undefined)
    out.warn(
      `if the replaced rollout of ${clean(replaced.title)} changed routers or their own configs, and had passed with that or stood still, that stays; to take it back, apply the earlier files`,
    );
  if (position === null) return { text: 'Nothing had been written.', routers: null, isConfirmed: true };
  const following = followWrite(client, {
    position,
    timeoutMs: restoredMaxMs,
    signal,
    routers: async () => [...new Set([...stages.slice(0, stage).flat(), ...earlyRouters({ early })])],
  });
  const outcome = await out.during('Waiting for the routers', following).catch(() => null);
  if (outcome === null)
    return { text: "The routers' reports cannot be read; see `quorate routers`.", routers: null, isConfirmed: false };
  const { counts, unhealthy } = outcome.summary;
  const isConfirmed =
    outcome.verdict.faulty === 0 && unhealthy === undefined && counts.offline === 0 && !counts.waiting;
  const sick = unhealthy === undefined ? '' : `; ${plural(unhealthy.count, 'router')} still unhealthy`;
  const text = isConfirmed
    ? `The previous state is confirmed by ${plural(counts.applied + counts.received, 'router')}.`
    : `After the undo: ${clean(outcomeText(outcome.summary))}${sick}. See \`quorate routers${counts.offline > 0 ? ' --offline' : ''}\`.`;
  return { text, routers: outcome.summary, isConfirmed };
}

/**
 * Reports the leader's verdict on a completed rollout. One that has none, as after a promotion, is awaited like any other write.
 * @throws QuorateError see {@link waitForRouters}
 */
export async function judgeRollout(
  context: Context,
  client: ApiClient,
  ended: CompletedRollout,
): Promise<JudgedRollout> {
  const { rollout } = ended;
  if (rollout.state !== 'completed' || rollout.position === null) return { ...ended, isConfirmed: false };
  const isConfirmed = await confirm(context, client, rollout).catch((error: unknown) => {
    if (context.signal.aborted) throw error;
    const { message, details, ...rest } = toQuorateError(error).toWire();
    const whole = `the rollout is complete, but ${message}`;
    throw QuorateError.fromWire({ ...rest, message: whole, details: { ...details, rollout } });
  });
  return { ...ended, isConfirmed };
}

async function confirm(context: Context, client: ApiClient, rollout: StagedRollout): Promise<boolean> {
  const { position, tolerate, verdict, drive } = rollout;
  const excused = rollout.excused?.map(({ router }) => router) ?? [];
  const waitTimeoutMs = drive?.timeoutMs ?? stageTimeoutDefaultMs;
  if (verdict === undefined) {
    const settings = { wait: true, undoOnReject: false, tolerate, waitTimeoutMs };
    return (
      (await waitForRouters(context, client, settings, { position, excused, hasPassedStages: true }))?.isConfirmed ===
      true
    );
  }
  const { routers: summary, outcome, faulty } = verdict;
  const configs = routerConfigsOf(verdict.configs);
  const found = {
    summary,
    configs,
    verdict: { ...judgeCommand({ summary, configs, tolerate, excused }), outcome, faulty },
  };
  if (outcome === 'failed' && !context.out.json) context.out.print(`  ${clean(outcomeText(summary))}`);
  const failure = reportOutcome(context, found, { position, excused, foreign: [], unadopted: [] }, waitTimeoutMs);
  if (failure !== null) throw failure;
  return outcome === 'confirmed';
}

/** Prints the outcome of a rollout that is complete, paused or detached. `more` is added to the JSON. */
export function printCompleted(
  context: CommandContext,
  { rollout, routers, isConfirmed }: JudgedRollout,
  more: object = {},
): void {
  const { out } = context;
  const { position, title } = rollout;
  if (rollout.excused !== undefined) out.warnInJson(clean(excusedText(rollout.excused)));
  if (out.json) return out.printJson({ ...more, position, routers, rollout });
  if (rollout.excused !== undefined) out.print(`  ${out.style('warn', '!')} ${clean(excusedText(rollout.excused))}`);
  if (isUnfinished(rollout)) {
    const what = `The rollout of ${clean(title)}`;
    if (rollout.waiting)
      out.print(`  waiting for ${awaitedText(rollout.waiting)}: ${clean(waitingText(rollout.waiting))}`);
    if (rollout.heldBy) out.print(`  ${clean(heldText(rollout.heldBy))}`);
    return out.print(
      isPaused(rollout)
        ? `${out.style('good', '✔')} ${what} is ${pauseText(rollout)}${inTarget(context)}\n  Continue it: ${rolloutCommand(context, 'resume', rollout)}`
        : `  ${what} continues on the leader${inTarget(context)}\n  Follow it: ${rolloutCommand(context, 'status --watch', rollout)}`,
    );
  }
  out.print(
    `${isConfirmed ? out.style('good', '✔') : ' '} The rollout of ${clean(title)} is complete${inTarget(context)}`,
  );
  if (position !== null) out.print(out.style('dim', `  ${undoAdvice(context, position)}`));
}

/** Continues an unfinished rollout. */
export function continueRollout(
  context: Context,
  client: ApiClient,
  { rollout, details }: Pick<UnfinishedRollout, 'rollout' | 'details'>,
  settings: DriveSettings,
): Promise<CompletedRollout> {
  const at = stageText(rollout.stage, rollout.stages.length);
  if (!isPaused(rollout) && (!rollout.waiting || settings.now))
    context.out.note(
      `${isMoving(rollout) ? 'Following' : 'Continuing'} the rollout of ${clean(rollout.title)} at ${at}, with its own stages and bake time.`,
    );
  return followRollout(context, client, { rollout, stages: details.stages }, settings);
}
