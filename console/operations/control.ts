/** Cancels or resumes an operation that was started. */

import type { ApiClient } from '../../messaging/clients/api/client.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { ConfirmedPlan, OperationView } from '../../messaging/wire/schemas/operations.js';
import { isFinished, resumptionSentences, titleOf } from '../presentation/operation.js';
import { requireAccess } from '../session/access.js';
import type { Session } from '../session/session.js';
import { confirm } from '../terminal/confirm.js';
import { type CommandContext, type ExitCode, inTarget } from '../terminal/context.js';
import { planLines } from '../terminal/operation-lines.js';
import { withShellAdvice } from './advice.js';
import { confirmPlan, detached, followOperation, type OperationSettings } from './run.js';

type ControlOptions = OperationSettings & { readonly id: string };

/** Finds an operation by its id, or by the end of the id. */
export async function getOperation(client: ApiClient, id: string): Promise<OperationView> {
  try {
    return await client.request('operation.get', { id });
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code !== 'not-found') throw error;
    const { operations } = await client.request('operation.list', { limit: 100 });
    const [found, another] = operations.filter((each) => each.id.endsWith(id));
    if (found !== undefined && another === undefined) return found;
    throw new QuorateError('not-found', found === undefined ? error.message : `several operations end with ${id}`, {
      remedy: 'List them with their whole ids: `quorate operations -o wide`.',
      cause: error,
    });
  }
}

export async function confirmAndCancel(
  context: CommandContext,
  given: ControlOptions,
  session: Session,
): Promise<ExitCode> {
  const { out, signal } = context;
  const wanted = await out.during('Asking the leader', getOperation(session.client, given.id));
  const { id } = wanted;
  if (given.dryRun) {
    out.result(wanted, () => [...cancelLines(context, wanted), 'Nothing was changed (--dry-run).']);
    return 0;
  }
  await requireAccess('admin', session.connection, given);
  if (!given.yes && !isFinished(wanted)) {
    out.note(cancelLines(context, wanted).join('\n'));
    const purpose = `cancel it${inTarget(context)}`;
    await confirm(context, { action: 'cancel', word: wanted.parameters.workflow, purpose, yes: false });
  }
  const cancelled = session.client.request('operation.cancel', { id }, { signal });
  const operation = await out.during('Asking the leader', cancelled);
  if (given.detach) return detached(context, operation);
  out.note(`${out.style('bold', `Cancel: ${titleOf(operation)}`)}${inTarget(context)}`);
  return followOperation(context, session, operation, 'cancelled');
}

function cancelLines(context: CommandContext, operation: OperationView): readonly string[] {
  const done = operation.steps.filter(({ state }) => state === 'done').map(({ title }) => `  ${title}`);
  return [
    `Cancel: ${titleOf(operation)}${inTarget(context)}`,
    ...(done.length === 0 ? ['No step is done yet: there is nothing to undo.'] : ['These steps are undone:', ...done]),
    'The leader refuses if a step has begun that cannot be undone.',
  ];
}

export async function confirmAndResume(
  context: CommandContext,
  given: ControlOptions,
  session: Session,
): Promise<ExitCode> {
  const { out, signal } = context;
  const { id } = await out.during('Asking the leader', getOperation(session.client, given.id));
  const asked = session.client.request('operation.plan-resume', { id });
  const plan = await out.during(
    'Running the checks',
    asked.then((found) => withShellAdvice(session, given.cluster, found)),
  );
  const mayRun = plan.mayRun ? resumptionSentences[plan.how] : 'It cannot continue; nothing was changed.';
  if (given.dryRun) {
    out.result({ ...plan, diffs: undefined }, () => [...planLines(out, plan, inTarget(context), given), mayRun]);
    return plan.mayRun ? 0 : 1;
  }
  await requireAccess('admin', session.connection, given);
  const resume = (confirmed?: ConfirmedPlan) =>
    session.client.request('operation.resume', { id, confirmed }, { signal });
  const operation = await (plan.how === 'none'
    ? out.during('Asking the leader', resume())
    : confirmPlan(context, given, plan, (_, confirmed) => resume(confirmed)));
  if (given.detach) return detached(context, operation);
  return followOperation(context, session, operation);
}
