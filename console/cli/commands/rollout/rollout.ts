/** `quorate rollout`: shows a staged rollout, and continues, completes or undoes it from any machine. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import {
  excusedText,
  failureText,
  promotionRefusal,
  refuseHalted,
} from '../../../../messaging/rules/rollout/report-verdict.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  isPaused,
  isUnfinished,
  type RolloutView,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { plural } from '../../../presentation/format.js';
import {
  bakeText,
  causeText,
  pausedText,
  progressText,
  sparedText,
  stageText,
  undoneText,
} from '../../../presentation/stages.js';
import { clean } from '../../../presentation/text.js';
import { endedElsewhereError, requestTimeoutMs } from '../../../rollout/drive-options.js';
import { promoteRollout } from '../../../rollout/older-leader.js';
import type { UnfinishedRollout } from '../../../rollout/start.js';
import { clientSettings, understoodSetting, watchSetting, yesSetting } from '../../config/common.js';
import { confirm, refuseWrongName } from '../../output/confirm.js';
import { watch } from '../../output/watch.js';
import { always, type CommandContext, defineGroup, inTarget } from '../command.js';
import { takeBack } from '../model/take-back.js';
import { prepareWait, waitForRouters, waitSettings } from '../routers/wait.js';
import { defineSessionCommand } from '../session.js';
import { driveSettings } from './drive-settings.js';
import { type CompletedRollout, followUndo, rolloutCommand } from './follow.js';
import { continueRollout } from './stages.js';

const group = defineGroup({
  path: ['rollout'],
  summary: 'Show, continue, complete or undo a staged rollout',
  description: 'A rollout is started with --stages, by `quorate apply` or by an edit of a config.',
  examples: { 'Start a rollout': 'quorate apply -f fleet/ --stages 1,25%,100% --bake 1m' },
});

const statusCommand = defineSessionCommand({
  path: ['rollout', 'status'],
  summary: 'Show the current or most recent staged rollout',
  settings: {
    watch: { ...watchSetting, describe: 'Follow the rollout until it ends or pauses; exit with 1 if it was undone' },
    ...clientSettings,
  },
  examples: { 'Wait for the outcome of a detached rollout': 'quorate rollout status --watch' },
  async run(context, given, { client }) {
    const { out } = context;
    if (given.watch) return watchRollout(context, client);
    const view = await out.during('Asking the leader', client.request('rollout.get', { details: true }));
    out.result(view, () => statusLines(context, view));
  },
});

const resumeCommand = defineSessionCommand({
  path: ['rollout', 'resume'],
  summary: 'Continue a rollout that is paused, or whose command has ended',
  description:
    'The plan is in the model, so the files are not needed. The bake time of the current stage starts again, unless that stage has passed.',
  changes: always,
  settings: { waitTimeoutMs: waitSettings.waitTimeoutMs, ...driveSettings, ...clientSettings, yes: yesSetting },
  examples: { 'Continue, stage by stage': 'quorate rollout resume' },
  async run(context, given, { client }) {
    printCompleted(
      context,
      await continueRollout(context, client, await unfinished(client), { ...given, timeoutMs: given.waitTimeoutMs }),
    );
  },
});

const promoteCommand = defineSessionCommand({
  path: ['rollout', 'promote'],
  summary: 'Complete a rollout at once, without its remaining stages and bake times',
  description: 'It then waits for the routers, as --wait does.',
  changes: always,
  settings: {
    waitTimeoutMs: waitSettings.waitTimeoutMs,
    ...clientSettings,
    yes: yesSetting,
    understood: understoodSetting(
      'CLUSTER',
      'Complete it although a router rejects the change, was lost or is unhealthy, or although the rollout policy forbids it',
    ),
  },
  examples: { 'Give the change to all routers now': 'quorate rollout promote' },
  async run(context, given, { client, connection }) {
    const { rollout: found, progress } = await unfinished(client);
    const { id, title, stage, stages } = found;
    refuseWrongName(given.understood, given.cluster);
    const unlessFailing = given.understood === undefined;
    const refuse = (error: unknown): never => {
      throw withPromoteRemedy(context, given.cluster, error);
    };
    const refusal = promotionRefusal({ rollout: found, progress });
    if (unlessFailing && refusal !== null) refuse(refusal);
    const rest = stages.slice(stage).reduce((sum, count) => sum + count, 0);
    if (!given.yes) await refuseReadOnly(connection, given);
    const purpose = `give ${clean(title)} to ${plural(rest, 'more router')} at once${inTarget(context)}`;
    await confirm(context, { action: 'promote', word: given.cluster, purpose, yes: given.yes });
    const waiting = { wait: true, undoOnReject: false, waitTimeoutMs: given.waitTimeoutMs };
    // A router that restarted while the rollout stood still was not lost to the remaining changes.
    const lostAfter = await prepareWait(client, waiting);
    const rollout = await promoteRollout(client, id, unlessFailing, given.understood).catch(refuse);
    if (rollout.state !== 'completed')
      throw new QuorateError(
        'rollout-failed',
        `the rollout had already been stopped by ${rollout.endedBy}, and is undone`,
      );
    const routers = await waitForRouters(context, client, waiting, rollout.position, lostAfter);
    printCompleted(context, { rollout, routers });
  },
});

const abortCommand = defineSessionCommand({
  path: ['rollout', 'abort'],
  summary: 'Stop a rollout, and undo all that it has written',
  changes: always,
  settings: { ...clientSettings, yes: yesSetting },
  examples: { 'Return the routers of the stages to the previous state': 'quorate rollout abort' },
  async run(context, _given, { client }) {
    const { out } = context;
    const { rollout: found, details } = await unfinished(client);
    const rollout = await out.during('Undoing', client.request('rollout.end', { id: found.id, as: 'undone' }));
    if (rollout.state === 'completed')
      throw new QuorateError('not-cancellable', `the rollout had already been completed by ${rollout.endedBy}`, {
        remedy: rollout.position === null ? 'See `quorate model history`.' : takeBack(context, rollout.position),
      });
    const restored = await followUndo(context, client, rollout, details.stages);
    const mark = restored.isConfirmed && rollout.kept === undefined ? out.style('good', '✔') : ' ';
    out.result(
      { rollout, routers: restored.routers },
      () =>
        `${mark} The rollout of ${clean(rollout.title)} was ${undoneText(rollout)}${inTarget(context)}; ${sparedText(rollout)}.\n  ${restored.text}`,
    );
    return rollout.kept === undefined && !restored.routers?.counts.rejected ? 0 : 1;
  },
});

export const rolloutCommands = [group, statusCommand, resumeCommand, promoteCommand, abortCommand];

/** Prints the outcome of a rollout that is complete, paused or detached. `more` is added to the JSON. */
export function printCompleted(
  context: CommandContext,
  { rollout, routers }: CompletedRollout,
  more: object = {},
): void {
  const { out } = context;
  const { position, title } = rollout;
  if (out.json) return out.printJson({ ...more, position, routers, rollout });
  if (rollout.excused !== undefined) out.print(`  ${out.style('warn', '!')} ${clean(excusedText(rollout.excused))}`);
  if (isUnfinished(rollout)) {
    const what = `The rollout of ${clean(title)}`;
    return out.print(
      isPaused(rollout)
        ? `${out.style('good', '✔')} ${what} is paused after ${stageText(rollout.stage, rollout.stages.length)}${inTarget(context)}\n  Continue it: ${rolloutCommand(context, 'resume')}`
        : `  ${what} continues on the leader${inTarget(context)}\n  Follow it: ${rolloutCommand(context, 'status --watch')}`,
    );
  }
  out.print(
    `${routers === undefined ? ' ' : out.style('good', '✔')} The rollout of ${clean(title)} is complete${inTarget(context)}`,
  );
  if (position !== null) out.print(out.style('dim', `  ${takeBack(context, position)}`));
}

/** Adds the commands of the shell to the refusal of a promotion. Returns other errors unchanged. */
function withPromoteRemedy(context: CommandContext, cluster: string, error: unknown): unknown {
  const { code, message } = toQuorateError(error);
  if (code === 'policy-violation')
    return new QuorateError('policy-violation', message, {
      remedy: `Nothing was changed. Continue with \`${rolloutCommand(context, 'resume')}\`. In an emergency, add ${shellOption('i-understand', cluster)}.`,
    });
  if (code !== 'check-failed') return error;
  return new QuorateError('check-failed', clean(message), {
    remedy: `Undo the rollout with \`${rolloutCommand(context, 'abort')}\`. To give the change to all routers anyway, add ${shellOption('i-understand', cluster)}.`,
  });
}

/** @throws QuorateError `rollout-failed` unless the rollout is completed or paused */
async function watchRollout(context: CommandContext, client: ApiClient): Promise<void> {
  const { out, signal } = context;
  let followed: StagedRollout | undefined;
  const show = async () => {
    const view = await client.request('rollout.get', { details: true }, followed && { timeoutMs: requestTimeoutMs });
    if (followed !== undefined && view.rollout?.id !== followed.id) throw endedElsewhereError();
    followed = view.rollout ?? undefined;
    const isWaiting = followed !== undefined && isPaused(followed) && view.progress?.state !== 'failed';
    return {
      json: view,
      lines: statusLines(context, view),
      isLast: followed === undefined || !isUnfinished(followed) || isWaiting || followed.halted !== undefined,
    };
  };
  await watch(out, { signal, show });
  refuseHalted(followed);
  if (followed?.state === 'undone')
    throw new QuorateError('rollout-failed', `the rollout was ${undoneText(followed)}: ${clean(causeText(followed))}`);
}

async function unfinished(client: ApiClient): Promise<UnfinishedRollout & Pick<RolloutView, 'progress'>> {
  const { rollout, details, progress } = await client.request('rollout.get', { details: true });
  if (rollout !== null && details !== undefined) return { rollout, details, progress };
  const last = rollout === null ? '' : `; that of ${rollout.title} was ${rollout.state} by ${rollout.endedBy}`;
  throw new QuorateError('not-found', `there is no unfinished rollout${last}`, {
    remedy: 'Past changes are listed by `quorate model history`.',
  });
}

function statusLines(context: CommandContext, { rollout, driven, progress, details }: RolloutView): readonly string[] {
  const { out } = context;
  if (rollout === null) return ['There is no staged rollout.'];
  const { state, stage, stages, kept = [] } = rollout;
  const at = stageText(stage, stages.length);
  const head = `Rollout of ${out.style('bold', clean(rollout.title))} by ${rollout.startedBy}`;
  if (state === 'completed')
    return [
      `${head}: completed by ${rollout.endedBy}`,
      ...(rollout.excused ? [`  ${clean(excusedText(rollout.excused))}`] : []),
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
    return `  ${mark} stage ${index + 1}: ${namesText(routers, routers.length) || 'no further routers'}`;
  });
  const moving = isPaused(rollout) ? `paused after ${at}${pausedText(rollout, Date.now())}` : `running, ${at}`;
  const how = state === 'undoing' ? 'being undone' : driven ? moving : `standing still at ${at}`;
  const failure = rollout.halted ?? (progress?.state === 'failed' ? failureText(progress) : undefined);
  const verbs = state === 'undoing' ? ['abort'] : ['resume', 'promote', 'abort'];
  return [
    `${head}: ${how}, ${bakeText(rollout.bakeMs)}`,
    ...rows,
    ...(progress === null ? [] : [`  ${clean(progressText(progress, driven))}`]),
    ...(failure === undefined ? [] : [`  ${out.style('bad', '✖')} ${clean(failure)}`]),
    ...(isPaused(rollout) ? [`Continue it: ${rolloutCommand(context, 'resume')}`] : []),
    ...(driven
      ? []
      : ['No command is driving it. Run one of these:', ...verbs.map((verb) => `  ${rolloutCommand(context, verb)}`)]),
  ];
}
