/** Reverts a change of the model. */

import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { isTextChange } from '../../../messaging/rules/model/line-diff.js';
import { likenessOfStep, mostUnusual } from '../../../messaging/rules/model/unusual-changes.js';
import { withMasks } from '../../../messaging/util/masks.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { newRequestId } from '../../../messaging/wire/identifiers.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { UndoObstacle, UndoPlan } from '../../../messaging/wire/schemas/changes.js';
import { writeIn } from '../../client/past-change.js';
import { loadUndoFiles } from '../../contents/past-files.js';
import { withFiles } from '../../contents/views.js';
import { formatCount, formatTime, plural } from '../../presentation/format.js';
import {
  changeText,
  countsText,
  fieldsOfStep,
  fieldText,
  totalOf,
  undoPartsText,
  undoVerbs,
  undoWarnings,
} from '../../presentation/past-changes.js';
import { undoDifferences } from '../../session/recheck.js';
import { type ClientSettings, withSession } from '../../session/session.js';
import { type ConfirmFlags, refuseOutdated, replanning } from '../../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget } from '../../terminal/context.js';
import { diffLines } from '../../terminal/diff-lines.js';
import { pending } from '../../terminal/output.js';
import { rolloutNotices, runWrite, type Write } from '../index.js';
import type { WaitSettings } from '../rollout/flows/wait.js';
import { planJson, stageLines } from '../rollout/plan/plan-text.js';
import { noStagesFlags } from '../rollout/plan/refusal-text.js';
import { readRolloutState } from '../rollout/plan/rollout-state.js';
import type { StageFlags } from '../rollout/plan/stage-flags.js';
import { ownRollout, type WritePlan } from '../write/plan.js';
import { isRolloutLock, readUndoPlan, undoIntent } from '../write/undo-intent.js';

export interface UndoOptions extends ClientSettings, StageFlags, WaitSettings, ConfirmFlags {
  readonly change: string;
  /** `KIND/NAME` */
  readonly entity?: string | undefined;
  readonly only: boolean;
  readonly overwrite: boolean;
}

export async function undoChange(context: CommandContext, options: UndoOptions): Promise<ExitCode> {
  const requestId = options.requestId ?? newRequestId();
  return withSession(context, options, async (session) => {
    const { entity, change } = options;
    const part = entity === undefined ? {} : { change: await writeIn(session.client, change, entity), only: true };
    const given = { ...options, ...part, requestId };
    return replanning(() =>
      runWrite(context, session, options, (hasAborted) => prepareUndo(context, session.client, given, hasAborted)),
    );
  });
}

async function prepareUndo(
  context: CommandContext,
  client: ApiClient,
  given: UndoOptions,
  hasAborted: boolean,
): Promise<Write | ExitCode> {
  const { out, signal } = context;
  const { change, only, requestId } = given;
  const ask = (through: number) =>
    out.during('Asking the leader', readUndoPlan(client, { change, only, overwrite: through }, { requestId }));
  const first = await ask(0);
  const params = { change, only, overwrite: given.overwrite ? first.position.index : 0 };
  const answer = first.mayRun || !given.overwrite ? first : await ask(params.overwrite);
  const { writes: _writes, writeCount: _count, ...asked } = answer;
  await loadUndoFiles(client, asked);
  const state = await readRolloutState(client, given);
  const plan = state.isOverride && state.unfinished.length > 0 && !hasAborted ? withoutRolloutLocks(asked) : asked;
  const emergencyLine = `  In an emergency, ${noStagesFlags(state.policy)} reaches all routers at once, and \`--now\` ignores their windows.`;
  const linesOf = (writePlan: WritePlan) => [
    ...planLines(context, plan, writePlan.staged !== undefined),
    ...stageLines(writePlan),
    ...(writePlan.staged ? [emergencyLine] : []),
    ...rolloutNotices(writePlan),
  ];
  const preview = (writePlan: WritePlan): void =>
    out.result({ ...withMasks(out.json ? withFiles(plan) : plan), ...planJson(writePlan) }, () => [
      ...linesOf(writePlan),
      'Nothing was changed (--dry-run).',
    ]);
  const intent = await undoIntent(state, params, answer, {
    flags: given,
    signal,
    mayContinue: !given.dryRun && !state.isOverride,
  });
  if (!plan.mayRun && ownRollout(state, intent) === undefined) {
    if (given.dryRun) {
      preview({ warnings: [] });
      return 1;
    }
    out.noteData(planLines(context, plan).join('\n'));
    throw refusal(plan);
  }
  const recheck = async () => undoDifferences(asked, await ask(params.overwrite));
  const question = { action: 'undo', word: given.cluster, purpose: `undo it${inTarget(context)}`, recheck };
  const { counts, failedBefore } = plan;
  return {
    state,
    intent,
    preview,
    announce(writePlan) {
      out.noteData(linesOf(writePlan).join('\n'));
      if (out.quiet) for (const warning of undoWarnings(plan, writePlan.staged !== undefined)) out.warn(warning);
      return plan.steps.length > 0 && !hasAborted ? question : undefined;
    },
    reportRollout: (print) => print({ counts, failedBefore }),
    async writeAtOnce({ lostServices }, awaitRouters) {
      if (plan.steps.length === 0 && !given.yes && !hasAborted) await refuseOutdated(out, recheck());
      const done = await out.during('Undoing', client.request('model.undo', params, { requestId, signal }));
      if (!out.json) out.print(outcomeLine(context, done));
      const routers = await awaitRouters(done.counts.length === 0 ? null : done.position);
      if (out.json)
        out.printJson({ counts: done.counts, position: done.position, routers, failedBefore, lostServices });
    },
  };
}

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

function planLines(context: CommandContext, plan: UndoPlan, hasStages = false): readonly string[] {
  const { out } = context;
  const { change, counts, steps, obstacles } = plan;
  const shown = mostUnusual(steps, steps.map(likenessOfStep), shownMax);
  const total = totalOf(counts);
  return [
    `${out.style('bold', `Undo: ${changeText(change, true)}`)}${inTarget(context)}`,
    out.style('dim', `${formatPosition(change.position)}, by ${change.by}, ${formatTime(change.at)}`),
    '',
    ...(steps.length === 0 && plan.mayRun
      ? ['Nothing would change: the entities already have their earlier values.']
      : []),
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
    ...undoWarnings(plan, hasStages).map((warning) => pending(out, warning)),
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
