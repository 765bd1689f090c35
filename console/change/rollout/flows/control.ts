/** Shows, pauses, completes or undoes a rollout that another command has started. */

import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { pauseText } from '../../../../messaging/rules/rollout/events.js';
import {
  excusedText,
  failureText,
  promotionRefusal,
  refuseHalted,
} from '../../../../messaging/rules/rollout/report-verdict.js';
import { awaitedText, waitingText } from '../../../../messaging/rules/rollout/windows.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  isJudged,
  isReturning,
  isShownAsPaused,
  isUnfinished,
  type RolloutView,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { rolloutsOf } from '../../../../messaging/wire/schemas/status.js';
import { plural } from '../../../presentation/format.js';
import { messageText } from '../../../presentation/past-changes.js';
import {
  bakeText,
  causeText,
  heldText,
  indirectHarmWarnings,
  pausedText,
  progressText,
  returnText,
  sparedText,
  stageRoutersText,
  stageText,
  undoneText,
} from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import { requireAccess } from '../../../session/access.js';
import type { ClientSettings, Session } from '../../../session/session.js';
import { type ConfirmFlags, confirm, refuseWrongName } from '../../../terminal/confirm.js';
import { type CommandContext, type ExitCode, inTarget } from '../../../terminal/context.js';
import { watch } from '../../../terminal/watch.js';
import { endedElsewhereError, requestTimeoutMs } from '../drive/drive-options.js';
import { chosenRollout, type UnfinishedRollout } from '../drive/unfinished.js';
import { followUndo, judgeRollout, printCompleted } from './follow.js';
import { rolloutCommand } from './rollout-command.js';
import { prepareWait, undoAdvice, waitForRouters } from './wait.js';

export async function confirmAndPromote(
  context: CommandContext,
  given: ClientSettings &
    Omit<ConfirmFlags, 'dryRun'> & { readonly waitTimeoutMs?: number; readonly name?: string | undefined },
  { client, connection }: Session,
): Promise<void> {
  const { rollout: found, progress } = await unfinished(client, given.name);
  const { id, title, stage, stages } = found;
  refuseWrongName(given.understood, given.cluster);
  const unlessFailing = given.understood === undefined;
  const refuse = (error: unknown): never => {
    throw withPromoteRemedy(context, given.cluster, found, error);
  };
  const refusal = promotionRefusal({ rollout: found, progress });
  if (unlessFailing && refusal !== null) refuse(refusal);
  for (const warning of indirectHarmWarnings(progress)) context.out.warn(warning);
  const rest = stages.slice(stage).reduce((sum, count) => sum + count, 0);
  if (!given.yes) await requireAccess('deploy', connection, given);
  const purpose = `give ${clean(title)} to ${plural(rest, 'more router')} at once${inTarget(context)}`;
  await confirm(context, { action: 'promote', word: given.cluster, purpose, yes: given.yes });
  const waiting = { wait: true, undoOnReject: false, waitTimeoutMs: given.waitTimeoutMs, tolerate: found.tolerate };
  // A router that restarted while the rollout was paused does not count as lost because of the remaining changes.
  const lostAfter = await prepareWait(client, waiting);
  const rollout = await client
    .request('rollout.end', { id, as: 'completed', unlessFailing }, { overridePolicy: given.understood })
    .catch(refuse);
  if (rollout.state !== 'completed')
    throw new QuorateError(
      'rollout-failed',
      `the rollout had already been stopped by ${rollout.endedBy}, and is undone`,
    );
  const excused = rollout.excused?.map(({ router }) => router);
  const judged = await waitForRouters(context, client, waiting, { position: rollout.position, lostAfter, excused });
  printCompleted(context, { rollout, routers: judged?.routers, isConfirmed: judged?.isConfirmed === true });
}

export async function pauseRollout(
  context: CommandContext,
  client: ApiClient,
  name: string | undefined,
): Promise<void> {
  const { out } = context;
  const { rollout: found } = await unfinished(client, name);
  const rollout = await out.during('Pausing', client.request('rollout.pause', { id: found.id }));
  refuseHalted(rollout);
  if (rollout.state !== 'running')
    throw new QuorateError(
      'not-cancellable',
      `the rollout cannot be paused, because it is ${rollout.state === 'undoing' ? 'being undone' : rollout.state}`,
      `See \`${rolloutCommand(context, 'status', found)}\`.`,
    );
  if (rollout.waiting && !rollout.waiting[0]?.offline)
    out.warn(
      clean(`these routers already have the change, and apply it in their windows: ${waitingText(rollout.waiting)}`),
    );
  out.result(
    { rollout },
    () =>
      `${out.style('good', '✔')} The rollout of ${clean(rollout.title)} is ${pauseText(rollout)}${inTarget(context)}\n  Continue it: ${rolloutCommand(context, 'resume', found)}`,
  );
}

export async function abortAndFollow(
  context: CommandContext,
  client: ApiClient,
  name: string | undefined,
): Promise<ExitCode> {
  const { out } = context;
  const { rollout: found, details } = await unfinished(client, name);
  const rollout = await out.during('Undoing', client.request('rollout.end', { id: found.id, as: 'undone' }));
  if (rollout.state === 'completed')
    throw new QuorateError('not-cancellable', `the rollout had already been completed by ${rollout.endedBy}`, {
      remedy: rollout.position === null ? 'See `quorate model history`.' : undoAdvice(context, rollout.position),
    });
  const restored = await followUndo(context, client, rollout, details.stages);
  const mark = restored.isConfirmed && rollout.kept === undefined ? out.style('good', '✔') : ' ';
  out.result(
    { rollout, routers: restored.routers },
    () =>
      `${mark} The rollout of ${clean(rollout.title)} was ${undoneText(rollout)}${inTarget(context)}; ${sparedText(rollout)}.\n  ${out.aimed(restored.text)}`,
  );
  return rollout.kept === undefined && !restored.routers?.counts.rejected ? 0 : 1;
}

/** Adds the commands of the shell to the refusal of a promotion. Returns other errors unchanged. */
function withPromoteRemedy(context: CommandContext, cluster: string, rollout: StagedRollout, error: unknown): unknown {
  const { code, message } = toQuorateError(error);
  if (code === 'policy-violation')
    return new QuorateError('policy-violation', message, {
      remedy: `Nothing was changed. Continue with \`${rolloutCommand(context, 'resume', rollout)}\`. In an emergency, add ${shellOption('i-understand', cluster)}.`,
    });
  if (code !== 'check-failed') return error;
  return new QuorateError('check-failed', clean(message), {
    remedy: `Undo the rollout with \`${rolloutCommand(context, 'abort', rollout)}\`. To give the change to all routers anyway, add ${shellOption('i-understand', cluster)}.`,
  });
}

/** @throws QuorateError `rollout-failed` unless the rollout is completed or paused; see also {@link judgeRollout} */
export async function watchRollout(
  context: CommandContext,
  client: ApiClient,
  name: string | undefined,
): Promise<void> {
  const { out, signal } = context;
  let followed: StagedRollout | undefined;
  const show = async () => {
    const view = await (followed
      ? client.request('rollout.get', { id: followed.id, details: true }, { timeoutMs: requestTimeoutMs })
      : chosenRollout(client, name));
    if (followed !== undefined && view.rollout?.id !== followed.id) throw endedElsewhereError(view.replacedBy);
    followed = view.rollout ?? undefined;
    const isWaiting = isShownAsPaused(view) && view.progress?.state !== 'failed';
    return {
      json: view,
      lines: statusLines(context, view),
      isLast: followed === undefined || !isUnfinished(followed) || isWaiting || followed.halted !== undefined,
    };
  };
  await watch(out, signal, show);
  refuseHalted(followed);
  if (followed?.state === 'undone')
    throw new QuorateError('rollout-failed', `the rollout was ${undoneText(followed)}: ${clean(causeText(followed))}`);
  if (followed !== undefined) await judgeRollout(context, client, { rollout: followed, routers: undefined });
}

export async function unfinished(
  client: ApiClient,
  name: string | undefined,
): Promise<Omit<UnfinishedRollout, 'writes'>> {
  const { rollout, details, progress, driven } = await chosenRollout(client, name);
  if (rollout !== null && details !== undefined) return { rollout, details, progress, driven };
  const last = rollout === null ? '' : `; that of ${rollout.title} was ${rollout.state} by ${rollout.endedBy}`;
  throw new QuorateError('not-found', `there is no unfinished rollout${last}`, {
    remedy: 'Past changes are listed by `quorate model history`.',
  });
}

/** Without a name, this shows all unfinished rollouts. The JSON then has the keys of the oldest, and lists all. */
export async function showRollouts(
  context: CommandContext,
  client: ApiClient,
  name: string | undefined,
): Promise<void> {
  const read = async (): Promise<readonly RolloutView[]> => {
    const all = name === undefined ? rolloutsOf(await client.request('status.get', {}, { node: 'leader' })) : [];
    if (all.length < 2) return [await chosenRollout(client, name)];
    return Promise.all(all.map(({ id }) => client.request('rollout.get', { id, details: true })));
  };
  const views = await context.out.during('Asking the leader', read());
  context.out.result({ ...views[0], ...(views.length > 1 && { rollouts: views }) }, () =>
    views.flatMap((view, at) => [...(at > 0 ? [''] : []), ...statusLines(context, view)]),
  );
}

export function statusLines(context: CommandContext, view: RolloutView): readonly string[] {
  const [head = '', ...rest] = rolloutLines(context, view);
  const message = view.rollout?.message === undefined ? [] : [`  Message: ${messageText(view.rollout).trimEnd()}`];
  const name = view.rollout?.name === undefined ? [] : [`  Name: ${clean(view.rollout.name)}`];
  return [head, ...name, ...message, ...rest];
}

function rolloutLines(context: CommandContext, view: RolloutView): readonly string[] {
  const { out } = context;
  const { rollout, driven, progress, details } = view;
  if (rollout === null) return ['There is no staged rollout.'];
  const { state, stage, stages, kept = [] } = rollout;
  const at = stageText(stage, stages.length);
  const head = `Rollout of ${out.style('bold', clean(rollout.title))} by ${rollout.startedBy}`;
  if (state === 'completed')
    return [
      `${head}: completed by ${rollout.endedBy}`,
      ...(rollout.excused ? [`  ${clean(excusedText(rollout.excused))}`] : []),
      ...(rollout.verdict?.outcome === 'failed'
        ? [
            `  At that time, ${plural(rollout.verdict.faulty, 'router')} did not run it: see \`quorate routers configs\``,
          ]
        : []),
    ];
  if (!isUnfinished(rollout))
    return [
      `${head}: ${undoneText(rollout)} at ${at}; ${sparedText(rollout)}`,
      `  ${clean(causeText(rollout))}`,
      ...kept.map((cause) => `  not undone: ${clean(cause)}`),
    ];
  const rows = (details?.stages ?? []).map((routers, index) => {
    const mark =
      index + 1 < stage || index + 1 === rollout.passed ? out.style('good', '✔') : index + 1 === stage ? '▶' : ' ';
    return `  ${mark} stage ${index + 1}: ${stageRoutersText(routers, index + 1, rollout)}`;
  });
  const paused = isShownAsPaused(view);
  const moving = `${rollout.waiting ? `waiting for ${awaitedText(rollout.waiting)}` : 'running'}, ${at}`;
  const stopped = paused ? `${pauseText(rollout)}${pausedText(rollout, Date.now())}` : `standing still at ${at}`;
  const how = state === 'undoing' ? 'being undone' : paused || !driven ? stopped : moving;
  const failure = rollout.halted ?? (progress?.state === 'failed' ? failureText(progress) : undefined);
  return [
    `${head}: ${how}, ${bakeText(rollout)}`,
    ...rows,
    ...(isReturning(rollout) ? [`  ${returnText(rollout.returning)}`] : []),
    ...(progress === null ? [] : [`  ${clean(progressText(progress, driven || isJudged(rollout)))}`]),
    ...(rollout.heldBy === undefined ? [] : [`  ${clean(heldText(rollout.heldBy))}`]),
    ...(failure === undefined ? [] : [`  ${out.style('bad', '✖')} ${clean(failure)}`]),
    ...(paused ? [`Continue it: ${rolloutCommand(context, 'resume', rollout)}`] : []),
    ...(rollout.halted === undefined
      ? []
      : [
          'Run one of these:',
          ...['resume', 'promote', 'abort'].map((verb) => `  ${rolloutCommand(context, verb, rollout)}`),
        ]),
  ];
}
