/**
 * Every write of the model passes through this folder, whichever command or dialog it comes from. A change has these phases:
 *
 * 1. Read. `input/` reads the files of `apply` and `import`.
 * 2. Compare. `reconcile/` matches them with the model, orders the writes, and tries them on a copy of the model.
 * 3. Intend. The command in `flows/` states its writes and the stages that it asks for (`write/intent.ts`).
 * 4. Plan. `write/plan.ts` runs all checks (`write/checks.ts`), and `rollout/plan/` divides the change into stages. The result
 *    is a refusal, or the warnings, the stages, and the rollout to abort or continue. Nothing is printed or changed yet.
 * 5. Confirm. `runWrite`, in this file, ends a dry run here. Otherwise, it tests the access and asks the operator.
 * 6. Write. The command's own requests write at once, or `rollout/drive/` starts a rollout, which the leader then drives.
 * 7. Wait. `rollout/flows/` follows the routers' reports, which decide the exit code.
 *
 * After the abort of another rollout, the change is planned again. The console's dialogs get the same plan from
 * `write/dialogs.ts`, but never abort a rollout for an override.
 */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { toQuorateError } from '../../messaging/wire/errors.js';
import type { Position } from '../../messaging/wire/position.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { ReportSummary } from '../../messaging/wire/schemas/rollout.js';
import type { StagedRollout } from '../../messaging/wire/schemas/stages.js';
import { isPaused } from '../../messaging/wire/schemas/stages.js';
import { clean } from '../presentation/text.js';
import { type Operator, requireAccess } from '../session/access.js';
import type { Session } from '../session/session.js';
import { type ConfirmFlags, confirm, type Question } from '../terminal/confirm.js';
import type { CommandContext, ExitCode } from '../terminal/context.js';
import { delayingExit } from '../terminal/exit-delay.js';
import { type Described, describedIn } from './rollout/drive/own-configs.js';
import { prepareRollout } from './rollout/drive/start.js';
import type { UnfinishedRollout } from './rollout/drive/unfinished.js';
import {
  type CompletedRollout,
  continueRollout,
  followRollout,
  judgeRollout,
  printCompleted,
} from './rollout/flows/follow.js';
import { pausedIfInterrupted } from './rollout/flows/interrupt.js';
import { rolloutCommand } from './rollout/flows/rollout-command.js';
import {
  isWaiting,
  prepareWait,
  refuseUndoneRequest,
  type WaitSettings,
  waitForRouters,
} from './rollout/flows/wait.js';
import { pausedRefusal } from './rollout/plan/refusal-text.js';
import type { RolloutState } from './rollout/plan/rollout-state.js';
import { hasDefaults, readRolloutState } from './rollout/plan/rollout-state.js';
import { type StageFlags, stagingOf } from './rollout/plan/stage-flags.js';
import { isCheckedWhenNew } from './write/checks.js';
import { type Author, authorOf, type IntendedWrite, type Intent } from './write/intent.js';
import { abortForOverride, abortNotice } from './write/override.js';
import { planDryRun, planWrite, type WritePlan } from './write/plan.js';
import { uploadFiles } from './write/upload-files.js';

export interface RunSettings extends Operator, WaitSettings, Partial<Pick<ConfirmFlags, 'dryRun' | 'yes'>> {
  /** The value of `--stages`. */
  readonly stages?: unknown;
  readonly now?: boolean | undefined;
}

/**
 * Waits for the routers, unless the flags turn that off.
 * @param position of the last write; null if there was none
 * @param entities the entities of the command's files, if the intent does not describe them. If nothing was written, the wait
 * checks that the routers run these.
 */
export type AwaitRouters = (
  position: Position | null,
  entities?: Iterable<Pick<Entity, 'kind' | 'id'>>,
) => Promise<ReportSummary | undefined>;

/** The parts of a write that each command supplies: the change, the output, and the requests. */
export interface Write {
  /** Null if no check applies to the write. No request is then sent before it. */
  readonly state: RolloutState | null;
  readonly intent: Intent;
  /** See `Awaited`. */
  readonly otherTimeline?: string | undefined;
  /** Prints the result of a dry run. */
  preview?(plan: WritePlan): void;
  /** Prints the plan before anything is written. @returns the confirmation that the plan needs, if any */
  announce?(plan: WritePlan): Omit<Question, 'yes'> | undefined;
  /** Makes the change without stages, and prints its result. */
  writeAtOnce(plan: WritePlan, awaitRouters: AwaitRouters, waits: boolean): Promise<void>;
  /** Prints the result of a rollout, usually by calling `print` with further keys for the JSON. */
  reportRollout?(print: (json: object) => void, plan: WritePlan, ended: CompletedRollout): void | Promise<void>;
}

const outdatedPlansMax = 5;

/** One run of a command that writes. */
interface Run {
  readonly context: CommandContext;
  readonly session: Session;
  readonly given: RunSettings;
  /** The warnings that were printed. A write that is planned again does not repeat them. */
  readonly warned: Set<string>;
}

/**
 * @param prepare reads the model. It is called again after an abort, which changes the model.
 * It returns an exit code if there is nothing to plan.
 */
export async function runWrite(
  context: CommandContext,
  session: Session,
  given: RunSettings,
  prepare: (hasAborted: boolean, aborted: readonly UnfinishedRollout[]) => Promise<Write | ExitCode>,
): Promise<ExitCode> {
  const run: Run = { context, session, given, warned: new Set() };
  let aborted: readonly UnfinishedRollout[] = [];
  let outdated = 0;
  for (;;) {
    const hasAborted = aborted.length > 0;
    const write = await prepare(hasAborted, aborted);
    if (typeof write === 'number') return write;
    const plan = await checkedPlan(run, write, hasAborted);
    if (given.dryRun) {
      write.preview?.(plan);
      return 0;
    }
    if (plan.continues === undefined) await announceAndConfirm(run, write, plan);
    const outcome = await carryOut(run, write, plan).catch((error: unknown) => {
      const isOutdated = plan.staged?.replaces !== undefined && toQuorateError(error).code === 'version-mismatch';
      if (!isOutdated || outdated === outdatedPlansMax) throw error;
      outdated += 1;
      context.out.note('The rollout that this change replaces has moved on, so the change is planned again.');
      return 'outdated';
    });
    if (outcome === 'done') return 0;
    aborted = plan.aborts ?? [];
  }
}

/** Plans the write, and prints the warnings. @throws QuorateError the refusal of the plan */
async function checkedPlan(run: Run, write: Write, hasAborted: boolean): Promise<WritePlan> {
  const { context, session, given, warned } = run;
  const { out, args } = context;
  const { state, intent } = write;
  const author: Author = {
    ...authorOf(session.connection, given),
    args,
    isNow: given.now,
    mayAbort: state?.isOverride && !hasAborted,
  };
  const plan = state === null ? { warnings: [] } : await (given.dryRun ? planDryRun : planWrite)(state, intent, author);
  if (plan.note !== undefined) out.note(plan.note);
  for (const warning of plan.warnings.filter((each) => !warned.has(each))) {
    out.warn(clean(warning));
    warned.add(warning);
  }
  if (plan.blockedBy) out.warn(clean(`without --dry-run, this is refused now: ${plan.blockedBy.message}`));
  if (plan.refusal !== undefined) {
    // With --json, the error is the only result.
    if (given.dryRun && !out.json) write.preview?.(plan);
    throw plan.refusal;
  }
  if (!(plan.staged ?? plan.continues)) await refuseUndoneRequest(session.client, given);
  return plan;
}

/** Tests the access first, so that the operator does not confirm a write that NATS would refuse. */
async function announceAndConfirm({ context, session, given }: Run, write: Write, plan: WritePlan): Promise<void> {
  const question = write.announce?.(plan);
  if (question === undefined || given.yes) return;
  await requireAccess('deploy', session.connection, given);
  await confirm(context, { ...question, yes: false });
}

/** Unless the outcome is `done`, the write is planned again. */
async function carryOut(run: Run, write: Write, plan: WritePlan): Promise<'done' | 'aborted-rollout' | 'partial'> {
  const { context, given } = run;
  const { state, intent } = write;
  if (state !== null && plan.aborts !== undefined) {
    for (const { rollout } of plan.aborts) await abortForOverride(context, state, rollout);
    return 'aborted-rollout';
  }
  if (plan.continues === undefined)
    await uploadFiles(
      context,
      run.session.client,
      intent.writes.map(({ kind, patch }) => ({ kind, spec: patch.spec })),
    );
  const ended = state && (await rollOut(context, state, given, intent, plan));
  const isPartial = ended !== null && intent.files?.isPartial === true;
  if (ended === null) await writeAtOnce(run, write, plan);
  // The JSON is one document, and describes the last part.
  else if (!(isPartial && context.out.json)) await reportRollout(run, write, plan, ended);
  return isPartial ? 'partial' : 'done';
}

async function writeAtOnce({ context, session: { client }, given }: Run, write: Write, plan: WritePlan): Promise<void> {
  const { state, intent } = write;
  // An `apply` with stages from a policy or a flag always waits for the routers. When it is repeated and has nothing to write,
  // it must wait too, or it would succeed without a confirmation.
  const isRepeated = intent.files && intent.writes.length === 0 && (state?.policy ?? given.stages) != null;
  const flags = isRepeated && intent.staging ? { ...given, wait: true } : given;
  const waits = isWaiting(flags);
  // `--undo-on-reject` asks for an undo after the first rejection, so the policy must not weaken it.
  const { policy } = waits && !given.undoOnReject ? (state ?? (await readRolloutState(client))) : { policy: null };
  const settings = { ...flags, tolerate: given.tolerate ?? policy?.tolerate };
  await prepareWait(client, settings, intent.writes);
  const awaitRouters: AwaitRouters = async (position, entities) => {
    const described =
      waits && position === null && entities ? await describedIn(client, [...entities]) : describedBy(intent);
    if (position === null && described === undefined) return undefined;
    // A repeated run waits as long as the stages of the first run would have.
    const awaitsProbation = position === null ? intent.staging?.awaitsProbation : state !== null && hasDefaults(state);
    const awaited = {
      position,
      described,
      awaitsProbation,
      stopping: plan.stopping,
      otherTimeline: write.otherTimeline,
    };
    return (await waitForRouters(context, client, settings, awaited))?.routers;
  };
  await write.writeAtOnce(plan, awaitRouters, waits);
}

function describedBy({ files, described }: Intent): Described | undefined {
  return files && described && { entities: files.unchanged, configs: described };
}

async function reportRollout(
  { context, session: { client } }: Run,
  write: Write,
  plan: WritePlan,
  ended: CompletedRollout,
): Promise<void> {
  const judged = await judgeRollout(context, client, ended);
  const print = (json: object): void => printCompleted(context, judged, { ...json, lostServices: plan.lostServices });
  await write.reportRollout?.(print, plan, ended);
}

/** Continues or starts the rollouts of the plan, and follows them. Returns null if the plan has no rollout. */
async function rollOut(
  context: CommandContext,
  state: RolloutState,
  given: RunSettings,
  { staging, input, files }: Intent,
  { continues, staged }: WritePlan,
): Promise<CompletedRollout | null> {
  const { client } = state;
  const { waitTimeoutMs, requestId, now } = given;
  const drive = { ...staging, timeoutMs: waitTimeoutMs, now };
  let last: CompletedRollout | null = null;
  for (const each of continues ?? []) {
    const paused = pausedRefusal(each.rollout, staging?.untilStage);
    const isGuest = each.rollout.input !== input;
    if (isGuest && now && !each.rollout.now) context.out.warn(unhurriedWarning(context, each.rollout));
    if (paused !== null) context.out.warn(clean(paused.message));
    else last = await continueRollout(context, client, each, { ...drive, isGuest, now: now && !isGuest });
  }
  if (last !== null) return last;
  if (staged === undefined) return null;
  // A policy makes a rollout of a change for one router, which is still watched like any other such change.
  const isForOne = staged.isOptional && staged.planned.plan.stages.flat().length === 1 && isWaiting(given);
  const awaitsProbation = staged.awaitsProbation || isForOne;
  const start = await prepareRollout(client, { ...staged, awaitsProbation, plannedAt: files?.position }, requestId);
  context.signal.throwIfAborted();
  // If a signal arrives during the request, the rollout may have started, and must still be paused.
  const rollout = await delayingExit(start().then((started) => pausedIfInterrupted(context, client, started)));
  return followRollout(context, client, { rollout, stages: staged.planned.plan.stages }, drive);
}

/**
 * Warns that `--now` is not applied to a rollout that other files have started, because the rollout may belong to another team.
 */
function unhurriedWarning(context: CommandContext, rollout: StagedRollout): string {
  return `--now does not apply to the rollout of ${clean(rollout.title)}, which other files have started. Hurry it with \`${rolloutCommand(context, 'resume --now', rollout)}\``;
}

/** Describes what the plan would do with the unfinished rollouts. */
export function rolloutNotices({ aborts, continues }: WritePlan): readonly string[] {
  if (continues !== undefined)
    return continues.map(
      ({ rollout }) =>
        `The unfinished rollout${rollout.name ? ` of ${clean(rollout.title)}` : ''} would ${isPaused(rollout) ? 'stay paused' : 'continue'}.`,
    );
  return aborts === undefined ? [] : [abortNotice(aborts)];
}

/**
 * Builds the intent of a command that only creates entities. The rollout state is read only if a check needs it. Such commands
 * have no flag for a retry, so a retry is always allowed.
 */
export async function intentToCreate(
  client: ApiClient,
  given: Omit<StageFlags, 'retry'>,
  writes: readonly IntendedWrite[],
  isCopy?: boolean,
): Promise<Pick<Write, 'state' | 'intent'>> {
  const state = writes.some(isCheckedWhenNew) ? await readRolloutState(client, given) : null;
  const staging = state && stagingOf({ ...given, retry: true }, state);
  return { state, intent: { writes, retry: true, staging, isCopy } };
}
