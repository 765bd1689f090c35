/**
 * Runs an operation from the command line: shows the plan and its checks, asks for confirmation, starts it and follows its
 * progress. The operation runs on the controllers, so killing this process does not affect it.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { attemptOf, safetyBackupName } from '../../messaging/rules/operations/attempts.js';
import { confirmedOf, planChangeOf, type ShownPlan } from '../../messaging/rules/operations/confirmed-plan.js';
import { shellOperands, shellOption } from '../../messaging/util/shell-word.js';
import { ignoring, isRetryable, QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import {
  type ConfirmedPlan,
  isDangerous,
  type OperationView,
  type WorkflowParameters,
} from '../../messaging/wire/schemas/operations.js';
import { isFinished, laterWritesText, resumptionSentences, titleOf } from '../presentation/operation.js';
import { advisedErrorOf } from '../presentation/operation-reasons.js';
import { operationTitle } from '../presentation/workflow-names.js';
import { requireAccess } from '../session/access.js';
import { roundTripMaxMs } from '../session/cluster-view.js';
import { type ClientSettings, type Session, withSession } from '../session/session.js';
import {
  type CheckFlags,
  type ConfirmFlags,
  confirm,
  namedInScript,
  refuseUnnamed,
  showDifferences,
} from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, followUp, inTarget } from '../terminal/context.js';
import { planLines } from '../terminal/operation-lines.js';
import { refusal } from '../terminal/refusal.js';
import { StepPrinter } from '../terminal/step-printer.js';
import { withShellAdvice } from './advice.js';
import { planOperation } from './plan-operation.js';
import { listSnapshots } from './snapshots.js';

export interface OperationSettings extends ClientSettings, CheckFlags {
  readonly detach: boolean;
  readonly requestId?: string;
  /** Lists the entities that a restore would change. */
  readonly list?: boolean;
}

/** Time limit for counting the changes of a restore. A million entities take about ten seconds. */
const countingMaxMs = 300_000;
/** Progress messages may be lost, so the command polls the operation if none has arrived for this long. */
const askAgainMs = 1000;

export async function runOperation(
  context: CommandContext,
  given: OperationSettings & { readonly dryRunWrites?: boolean },
  /** The parameters of the workflow, or a function that finds them. */
  wanted: WorkflowParameters | ((client: Session['client']) => Promise<WorkflowParameters>),
): Promise<ExitCode> {
  const { out, signal } = context;
  return withSession(context, given, async (session) => {
    await requireAccess('admin', session.connection, given);
    const parameters = typeof wanted === 'function' ? await wanted(session.client) : wanted;
    if (given.requestId !== undefined && (await isBegun(session.client, given.requestId))) {
      // This is a retry of an operation that has already begun. Skip the checks, because they would evaluate the
      // changes that the operation itself has made.
      const known = await session.client.request('operation.start', parameters, { requestId: given.requestId, signal });
      return given.detach ? detached(context, known) : followOperation(context, session, known);
    }
    refuseUnconfirmed(given, parameters);
    const timeoutMs = parameters.workflow === 'restore' ? Math.max(given.timeoutMs, countingMaxMs) : given.timeoutMs;
    const asked = planOperation(session.client, parameters, { timeoutMs, signal });
    const plan = await out.during(
      'Running the checks',
      asked.then((found) => withShellAdvice(session, given.cluster, found)),
    );
    if (given.dryRun) {
      out.result({ ...plan, diffs: undefined }, () => [
        ...planLines(out, plan, inTarget(context), given),
        plan.mayRun
          ? `Nothing was changed (--dry-run).\n  To skip the question: ${inScriptOf(parameters, plan.confirmation)}`
          : 'It cannot start; nothing was changed.',
      ]);
      return plan.mayRun ? 0 : 1;
    }
    const started = await confirmPlan(context, given, plan, (shown, confirmed) => {
      // The leader may have chosen the target, and the operator has confirmed that one.
      const params = confirmed === undefined ? parameters : { ...shown.parameters, confirmed };
      return session.client.request('operation.start', params, { requestId: given.requestId, timeoutMs, signal });
    });
    return given.detach ? detached(context, started) : followOperation(context, session, started);
  });
}

/** Shows a plan, asks for confirmation, and calls `start`. If the plan has changed by then, it asks again. */
export async function confirmPlan(
  context: CommandContext,
  given: OperationSettings,
  plan: ShownPlan,
  start: (shown: ShownPlan, confirmed: ConfirmedPlan | undefined) => Promise<OperationView>,
  coversWrites = false,
): Promise<OperationView> {
  const { out } = context;
  const { parameters, confirmation: word, how } = plan;
  out.noteData(planLines(out, plan, inTarget(context), given).join('\n'));
  if (!plan.mayRun) throw refusal(plan);
  if (how !== undefined) out.note(resumptionSentences[how]);
  refuseUnconfirmed(given, parameters, word);
  if (coversWrites && !given.yes && out.canAsk) out.warn(laterWritesText);
  await confirm(context, {
    action: parameters.workflow,
    word,
    purpose: `${how === undefined ? '' : 'continue: '}${operationTitle(plan)}${inTarget(context)}`,
    yes: given.yes,
    inScript: inScriptOf(parameters, word),
  });
  try {
    return await out.during('Starting', start(plan, given.yes ? undefined : confirmedOf(plan, coversWrites)));
  } catch (error) {
    const change = planChangeOf(toQuorateError(error));
    if (change === null) throw error;
    showDifferences(out, change.differences);
    return confirmPlan(context, given, change.plan, start, change.coversWrites);
  }
}

async function isBegun(client: Session['client'], id: string): Promise<boolean> {
  return (await client.request('operation.get', { id }).catch(ignoring('not-found'))) !== undefined;
}

export function detached(context: CommandContext, operation: OperationView): ExitCode {
  const { out } = context;
  out.result(operation, () => operation.id);
  out.note(`The operation is running. To follow it: ${followUp(context, 'operations watch', operation.id)}`);
  return 0;
}

/**
 * Shows each step as it begins and ends, until the operation has finished. The exit code is 0 only if the operation's
 * verifications confirmed its effect, or if `goal` is `cancelled` and the operation was cancelled.
 */
export async function followOperation(
  context: CommandContext,
  { client }: Session,
  first: OperationView,
  goal: 'done' | 'cancelled' = 'done',
): Promise<ExitCode> {
  const { out, signal } = context;
  const printer = new StepPrinter(out);
  let latest = first;
  let heardAt = performance.now();
  const hear = (operation: OperationView): void => {
    if (operation.id !== first.id || operation.updatedAt < latest.updatedAt) return;
    latest = operation;
    heardAt = performance.now();
    printer.show(operation);
  };
  hear(first);
  const stop = client.watchOperations(hear);
  try {
    while (!isFinished(latest) && !signal.aborted) {
      await sleep(50, undefined, { signal }).catch(() => undefined);
      if (signal.aborted || isFinished(latest) || performance.now() - heardAt < askAgainMs) continue;
      const askedAt = performance.now();
      heardAt = askedAt;
      try {
        hear(await client.request('operation.get', { id: first.id }));
      } catch (error) {
        if (!isRetryable(error)) throw error;
        // The request was retried for the whole timeout. Keep waiting only if a progress message arrived meanwhile.
        if (heardAt === askedAt) throw outcomeUnknown(context, toQuorateError(error), first.id);
      }
    }
  } finally {
    stop();
    printer.end();
  }
  if (signal.aborted && !isFinished(latest)) {
    out.note(`The operation continues: ${followUp(context, 'operations watch', first.id)}`);
    return 130;
  }
  return await finish(context, client, latest, goal);
}

function outcomeUnknown(context: CommandContext, { code, message }: QuorateError, id: string): QuorateError {
  return QuorateError.fromWire({
    code,
    message: `the outcome of the operation ${id} is not known: ${message}`,
    remedy: `It continues as soon as the cluster has a leader. Check \`quorate status\`, then \`${followUp(context, 'operations watch', id)}\`.`,
    details: { operation: id, mayBeDone: true },
  });
}

async function finish(
  context: CommandContext,
  client: Session['client'],
  operation: OperationView,
  goal: 'done' | 'cancelled',
): Promise<ExitCode> {
  const { out } = context;
  if (out.json) out.printJson(operation);
  if (operation.state === goal) {
    const said = goal === 'done' ? doneSentence(operation) : 'Cancelled: its steps are undone';
    if (!out.json) out.print(`${out.style('good', '✔')} ${said}${inTarget(context)}, operation ${operation.id}`);
    if (goal === 'done') for (const line of await afterwards(context, client, operation)) out.note(line);
    return 0;
  }
  const failure = advisedErrorOf(operation);
  if (failure !== null) throw QuorateError.fromWire(failure);
  throw new QuorateError('operation-failed', `the operation ${operation.id} ended as ${operation.state}`, {
    remedy: `See its steps: \`${followUp(context, 'operations show', operation.id)}\`.`,
  });
}

function doneSentence(operation: OperationView): string {
  return operation.outcome ?? `${titleOf(operation)}: done`;
}

/** Closing advice: how to undo the operation if that is possible, and the next step. */
async function afterwards(
  context: CommandContext,
  client: Session['client'],
  { id, parameters, resumptions }: OperationView,
): Promise<readonly string[]> {
  switch (parameters.workflow) {
    case 'restore': {
      // Search all controllers for the backup, because the leader that wrote it may no longer be the leader.
      const name = safetyBackupName('restore', id, attemptOf({ resumptions }));
      const members = (await client.collectStatus(roundTripMaxMs)).map(({ node }) => node);
      const backup = (await listSnapshots(client, members)).snapshots.find((each) => each.name === name);
      if (backup === undefined) return [];
      const options = ` ${shellOption('node', backup.node)}`;
      return [`To undo it: quorate restore ${shellOperands(name, options)}`];
    }
    case 'migrate': {
      const blank = (await client.collectStatus(roundTripMaxMs)).filter(({ state }) => state === 'blank');
      const ids = blank.map(({ node }) => node).toSorted();
      return ids.map((node) => `${node} can join: ${followUp(context, 'members join', node)}`);
    }
    default:
      return [];
  }
}

/** Flags that replace typing `word` in a script. */
export function inScriptOf({ workflow }: WorkflowParameters, word?: string): string {
  return isDangerous(workflow) ? namedInScript(word) : '--yes';
}

/**
 * Fails if the flags do not properly confirm the workflow. `word` is the text that the operator would have to type, or
 * undefined if it is not known yet.
 * @throws QuorateError `not-confirmed`
 */
export function refuseUnconfirmed(given: ConfirmFlags, { workflow }: WorkflowParameters, word?: string): void {
  if (given.dryRun) return;
  const yes = given.yes && isDangerous(workflow);
  refuseUnnamed({ ...given, yes }, `start an operation that cannot be undone: ${workflow}`, word);
}
