/** `quorate operations cancel` and `resume`: control an operation that was started. */
import type { ConfirmedPlan, OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { recheckForOlderLeader } from '../../../admin/recheck.js';
import { isFinished, resumptionSentences, titleOf } from '../../../presentation/operation.js';
import { clientSettings } from '../../config/common.js';
import { confirm } from '../../output/confirm.js';
import { planLines } from '../../output/operation-lines.js';
import { always, type CommandContext, inTarget } from '../command.js';
import { defineSessionCommand } from '../session.js';
import { understoodSettings } from './confirm-flags.js';
import { confirmPlan, detached, followOperation, operationArgument, operationSettings } from './operation-flow.js';
import { getOperation } from './operations.js';

export const operationCancelCommand = defineSessionCommand({
  path: ['operations', 'cancel'],
  summary: 'Cancel an operation, and undo what it has done',
  description:
    'Possible until a step begins that cannot be undone (docs/reference/workflows.md says which). From then on it is refused, with the reason and what to do instead. The request is replicated, so it survives a change of leader, and repeating it changes nothing. Follows the operation to its end. Exit code 0 if it was cancelled.',
  changes: always,
  args: { id: operationArgument('running-operation') },
  settings: { ...operationSettings, ...clientSettings },
  examples: {
    'Stop one': 'quorate operations cancel op-1f3a',
    'Cancel the running operation':
      'quorate operations cancel $(quorate operations --json | jq -r \'.operations[] | select(.state == "running").id\')',
  },
  async run(context, given, session) {
    const { out, signal } = context;
    const wanted = await out.during('Asking the leader', getOperation(session.client, given.id));
    const { id } = wanted;
    if (given.dryRun) {
      out.result(wanted, () => [...cancelLines(context, wanted), 'Nothing was changed (--dry-run).']);
      return 0;
    }
    await refuseReadOnly(session.connection, given);
    // Only an operator at a terminal is asked to confirm, so that existing scripts keep working without --yes.
    if (!given.yes && out.canAsk && !isFinished(wanted)) {
      out.note(cancelLines(context, wanted).join('\n'));
      const purpose = `cancel it${inTarget(context)}`;
      await confirm(context, {
        action: 'cancel',
        word: wanted.parameters.workflow,
        released: 'cancel',
        purpose,
        yes: false,
      });
    }
    const cancelled = session.client.request('operation.cancel', { id }, { signal });
    const operation = await out.during('Asking the leader', cancelled);
    if (given.detach) return detached(context, operation);
    out.note(`${out.style('bold', `Cancel: ${titleOf(operation)}`)}${inTarget(context)}`);
    return followOperation(context, session, operation, 'cancelled');
  },
});

function cancelLines(context: CommandContext, operation: OperationView): readonly string[] {
  const done = operation.steps.filter(({ state }) => state === 'done').map(({ title }) => `  ${title}`);
  return [
    `Cancel: ${titleOf(operation)}${inTarget(context)}`,
    ...(done.length === 0 ? ['No step is done yet: there is nothing to undo.'] : ['These steps are undone:', ...done]),
    'The leader refuses if a step has begun that cannot be undone.',
  ];
}

export const operationResumeCommand = defineSessionCommand({
  path: ['operations', 'resume'],
  summary: 'Resume an operation that has failed',
  description:
    'If everything was undone, it starts again, with all its checks. If it failed after a step that cannot be undone, it continues from there, and verifies the effect again. If the rollback failed, it retries the rollback. Not needed after the loss of a leader: the next leader continues automatically. Refused, with the reason, if the operation was cancelled or is done.',
  changes: always,
  args: { id: operationArgument('failed-operation') },
  settings: { ...operationSettings, ...understoodSettings, ...clientSettings },
  examples: {
    'How would it continue?': 'quorate operations resume op-1f3a --dry-run',
    'Resume it, after a typed confirmation': 'quorate operations resume op-1f3a',
  },
  async run(context, given, session) {
    const { out, signal } = context;
    const { id } = await out.during('Asking the leader', getOperation(session.client, given.id));
    const plan = await out.during('Running the checks', session.client.request('operation.plan-resume', { id }));
    const mayRun = plan.mayRun ? resumptionSentences[plan.how] : 'It cannot continue; nothing was changed.';
    if (given.dryRun) {
      out.result(plan, () => [...planLines(out, plan, inTarget(context), given), mayRun]);
      return plan.mayRun ? 0 : 1;
    }
    await refuseReadOnly(session.connection, given);
    const resume = async (confirmed?: ConfirmedPlan) => {
      await recheckForOlderLeader(session.client, { id, confirmed }, given.timeoutMs);
      return session.client.request('operation.resume', { id, confirmed }, { signal });
    };
    const operation = await (plan.how === 'none'
      ? out.during('Asking the leader', resume())
      : confirmPlan(context, given, plan, (_, confirmed) => resume(confirmed)));
    if (given.detach) return detached(context, operation);
    return followOperation(context, session, operation);
  },
});
