/** Reverts a change of the model. */

import { isTextChange } from '../../messaging/rules/model/line-diff.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { newRequestId, seriesPrefix } from '../../messaging/wire/identifiers.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { ApiResult } from '../../messaging/wire/schemas/api.js';
import type { UndoObstacle, UndoPlan } from '../../messaging/wire/schemas/changes.js';
import { formatCount, formatTime, plural } from '../presentation/format.js';
import {
  changeText,
  countsText,
  fieldsOfStep,
  fieldText,
  totalOf,
  undoPartsText,
  undoVerbs,
  undoWarnings,
} from '../presentation/past-changes.js';
import { stepsOfUndo } from '../rollout/edit-plan.js';
import { continueRollout, printCompleted } from '../rollout/flows/follow.js';
import { abortForOverride, abortNotice, rolloutInTheWay } from '../rollout/flows/override.js';
import { runAndPrint } from '../rollout/flows/parts.js';
import { checkedPlan, checkedWrites, planJson, type StageFlags, stageLines, stagingOf } from '../rollout/flows/plan.js';
import { prepareWait, type WaitSettings, waitForRouters } from '../rollout/flows/wait.js';
import type { SeriesPlan } from '../rollout/plan-parts.js';
import { type RolloutState, readRolloutState } from '../rollout/plan-write.js';
import { hasLaterParts } from '../rollout/start.js';
import { requireAccess } from '../session/access.js';
import { undoDifferences } from '../session/recheck.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import { type ConfirmFlags, confirm, refuseOutdated, replanning } from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget } from '../terminal/context.js';
import { diffLines } from '../terminal/diff-lines.js';
import { refuseAdminWrites } from './admin-writes.js';
import { warnOfValidKeys } from './router-keys.js';

export interface UndoOptions extends ClientSettings, StageFlags, WaitSettings, ConfirmFlags {
  readonly change: string;
  readonly only: boolean;
  readonly overwrite: boolean;
}

const seriesOfUndo = (change: string): string => `undo ${change}`;

export async function undoChange(
  context: CommandContext,
  { change, only, overwrite, dryRun, yes, ...given }: UndoOptions,
): Promise<ExitCode> {
  const { requestId = newRequestId() } = given;
  const undo = async ({ client, connection }: Session, hasAborted = false): Promise<0 | 1> => {
    const { out, signal } = context;
    const ask = (through: number, writesFrom?: number) =>
      out.during(
        'Asking the leader',
        client.request(
          'model.plan-undo',
          { change, only, overwrite: through, writes: true, writesFrom },
          { requestId },
        ),
      );
    const first = await ask(0);
    const through = overwrite ? first.position.index : 0;
    const { writes, writeCount, ...asked } = first.mayRun || !overwrite ? first : await ask(through);
    const state = await readRolloutState(client, given);
    if (state.unfinished?.rollout.id.startsWith(seriesPrefix(seriesOfUndo(change))) && !dryRun && !state.isOverride) {
      const ended = await continueRollout(context, client, state.unfinished, { timeoutMs: given.waitTimeoutMs });
      if (ended.rollout.state === 'completed' && hasLaterParts(ended.rollout)) return undo({ client, connection });
      printCompleted(context, ended, { counts: asked.counts });
      return 0;
    }
    const unfinished = state.isOverride && !hasAborted ? state.unfinished : null;
    const inTheWay = asked.obstacles.some(isRolloutLock)
      ? unfinished?.rollout
      : rolloutInTheWay(unfinished, given, asked.steps);
    const plan = inTheWay ? withoutRolloutLocks(asked) : asked;
    // Only stages need the writes of a large undo.
    const mayStage = plan.mayRun && (given.stages != null || (asked.exceedsPolicy === true && state.policy !== null));
    const all =
      writeCount !== undefined && mayStage ? await readWrites(writeCount, (from) => ask(through, from)) : writes;
    const writePlan =
      plan.mayRun && !inTheWay ? await planUndo(context, state, { ...given, change }, all) : { warnings: [] };
    if (plan.mayRun) await refuseAdminWrites({ client, connection }, state.leader, given, all ?? []);
    if (plan.mayRun) await warnOfValidKeys(context, state, given, all ?? []);
    const { staged, stopping, lostServices } = writePlan;
    const lines = [...planLines(context, plan), ...stageLines(writePlan)];
    if (inTheWay && plan.mayRun) lines.push(abortNotice(inTheWay));
    if (dryRun) {
      out.result({ ...plan, ...planJson(writePlan) }, () => [...lines, 'Nothing was changed (--dry-run).']);
      return plan.mayRun ? 0 : 1;
    }
    out.noteData(lines.join('\n'));
    if (!plan.mayRun) throw refusal(plan);
    if (out.quiet) for (const warning of undoWarnings(plan)) out.warn(warning);
    await prepareWait(client, given);
    if (plan.steps.length > 0 && !yes) await requireAccess('deploy', connection, given);
    const recheck = async () => undoDifferences(asked, await ask(through));
    const question = { action: 'undo', word: given.cluster, purpose: `undo it${inTarget(context)}`, recheck };
    if (!yes && !hasAborted)
      await (plan.steps.length > 0 ? confirm(context, { ...question, yes }) : refuseOutdated(out, recheck()));
    if (inTheWay) return abortForOverride(context, state, inTheWay).then(() => undo({ client, connection }, true));
    if (staged !== undefined) {
      const { counts, failedBefore } = plan;
      await runAndPrint(context, state, { ...writePlan, staged }, { counts, failedBefore, lostServices });
      return 0;
    }
    const undoing = client.request('model.undo', { change, only, overwrite: through }, { requestId, signal });
    const done = await out.during('Undoing', undoing);
    if (!out.json) out.print(outcomeLine(context, done));
    const routers = await waitForRouters(
      context,
      client,
      { ...given, stopping },
      done.counts.length === 0 ? null : done.position,
    );
    if (out.json)
      out.printJson({
        counts: done.counts,
        position: done.position,
        routers,
        failedBefore: plan.failedBefore,
        lostServices,
      });
    return 0;
  };
  return withSession(context, { ...given, requestId }, (session) => replanning(() => undo(session)));
}

/**
 * The stages of the config file do not apply to an undo.
 * @param writes undefined if the leader has not listed them. It still enforces the policy before its first write.
 */
async function planUndo(
  context: CommandContext,
  state: RolloutState,
  given: StageFlags & Pick<UndoOptions, 'change'>,
  writes: ApiResult<'model.plan-undo'>['writes'],
): Promise<SeriesPlan> {
  const isLimited = writes?.some(({ kind }) => kind === 'config' || kind === 'router');
  const staging = stagingOf({ ...given, defaultStages: undefined }, isLimited ? state.policy : null);
  if (staging === null) return checkedWrites(context, state, given, writes ?? []);
  if (writes === undefined)
    throw new QuorateError('check-failed', 'this undo is too large for a rollout, or the leader is too old', {
      remedy: 'Nothing was changed. Roll out the earlier files with `quorate apply`, in parts if necessary.',
    });
  return checkedPlan(context, state, await stepsOfUndo(state.client, writes, context.signal), {
    staging,
    retry: given.retry,
    inPartsAs: seriesOfUndo(given.change),
  });
}

/** @throws QuorateError `version-mismatch` */
async function readWrites(count: number, pageFrom: (from: number) => Promise<ApiResult<'model.plan-undo'>>) {
  const all: NonNullable<ApiResult<'model.plan-undo'>['writes']> = [];
  while (all.length < count) {
    const { writes, writeCount, mayRun } = await pageFrom(all.length);
    if (!writes?.length || writeCount !== count || !mayRun)
      throw new QuorateError(
        'version-mismatch',
        'the model was changed while the undo was being planned',
        'Run the undo again.',
      );
    all.push(...writes);
  }
  return all;
}

const isRolloutLock = ({ error }: UndoObstacle): boolean => error.code === 'rollout-running';

function withoutRolloutLocks(plan: UndoPlan): UndoPlan {
  const obstacles = plan.obstacles.filter((each) => !isRolloutLock(each));
  return { ...plan, obstacles, mayRun: obstacles.length === 0 };
}

function outcomeLine(context: CommandContext, { counts, position }: ApiResult<'model.undo'>): string {
  if (counts.length === 0) return 'Nothing was changed: the entities already have their earlier values.';
  const { out } = context;
  const at = formatPosition(position);
  return `${out.style('good', '✔')} ${countsText(counts)}${inTarget(context)}  ${out.style('dim', `position ${at}; to undo it: ${followUp(context, 'model undo', at)}`)}`;
}

/** Maximum number of entities that the preview lists. */
const shownMax = 20;

function planLines(context: CommandContext, plan: UndoPlan): readonly string[] {
  const { out } = context;
  const { change, counts, steps, obstacles } = plan;
  const shown = steps.slice(0, shownMax);
  const total = totalOf(counts);
  return [
    `${out.style('bold', `Undo: ${changeText(change)}`)}${inTarget(context)}`,
    out.style('dim', `${formatPosition(change.position)}, by ${change.by}, ${formatTime(change.at)}`),
    '',
    ...(steps.length === 0 ? ['Nothing would change: the entities already have their earlier values.'] : []),
    ...shown.flatMap((step) => {
      const name = (step.before ?? step.after)?.name ?? step.id;
      const changes = step.type === 'updated' ? fieldsOfStep(step) : [];
      const fields = changes
        .filter((each) => !isTextChange(each))
        .map(fieldText)
        .join(', ');
      return [
        `  ${undoVerbs[step.type]} ${step.kind} ${name}${fields && `: ${fields}`}`,
        ...diffLines(out, changes, '      '),
      ];
    }),
    ...(total > shown.length && shown.length > 0
      ? [
          `  ${out.style('dim', `… and ${formatCount(total - shown.length)} more; in all: ${countsText(counts, undoVerbs)}`)}`,
        ]
      : []),
    ...(total > 1 ? [out.style('dim', undoPartsText(total))] : []),
    ...undoWarnings(plan).map((warning) => `${out.style('warn', '▲')} ${warning}`),
    ...obstacles.flatMap((each) => obstacleLines(context, each)),
    '',
  ];
}

function obstacleLines({ out }: CommandContext, { error, later }: UndoObstacle): readonly string[] {
  return [
    `${out.style('bad', '✖')} ${error.message}`,
    ...(later === undefined ? [] : [`    ${formatPosition(later.position)} ${later.by}: ${changeText(later)}`]),
  ];
}

function refusal({ obstacles }: UndoPlan): QuorateError {
  const [first] = obstacles;
  const more = obstacles.length > 1 ? ` (and ${plural(obstacles.length - 1, 'more reason')})` : '';
  return QuorateError.fromWire({
    code: first?.error.code ?? 'internal',
    message: `${first?.error.message ?? 'it cannot be undone'}${more}; nothing was changed`,
    remedy: first?.error.remedy ?? '',
    details: { obstacles },
  });
}
