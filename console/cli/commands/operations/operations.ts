/** `quorate operations`: lists, follows, cancels and resumes operations. */

import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { confirmAndCancel, confirmAndResume, getOperation } from '../../../operations/control.js';
import { followOperation } from '../../../operations/run.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { operationColumns } from '../../../presentation/columns/operations.js';
import { titleOf } from '../../../presentation/operation.js';
import { shortId } from '../../../presentation/workflow-names.js';
import { operationLines } from '../../../terminal/operation-lines.js';
import type { Output } from '../../../terminal/output.js';
import { type Column, printedColumns, tableLines } from '../../../terminal/table.js';
import { printList, type Shown } from '../../../terminal/watch.js';
import { clientSettings, setting, verboseSetting, watchSetting } from '../../config/common.js';
import { countValue } from '../../config/setting.js';
import { operationArgument, operationSettings, understoodSettings } from '../../flags/operations.js';
import { always, type Command, defineSessionCommand } from '../../framework/command.js';

const operationsCommand = defineSessionCommand({
  path: ['operations'],
  summary: 'List operations, newest first; show, watch, cancel or resume one',
  settings: {
    limit: setting({
      flag: 'limit',
      describe: 'Show at most this many',
      ...countValue({ min: 1, max: 100, byDefault: 20 }),
    }),
    watch: watchSetting,
    ...clientSettings,
  },
  examples: {
    'What was done lately, and by whom': 'quorate operations',
    'Refresh every second': 'quorate operations --watch',
    'The running operation': 'quorate operations --json | jq \'.operations[] | select(.state == "running")\'',
  },
  async run(context, given, { client }) {
    const list = () => client.request('operation.list', { limit: given.limit });
    await printList(context, given, async () => listed(context.out, (await list()).operations));
  },
});

/** `quorate operations list`, an alias of `quorate operations`. */
const operationsListCommand: Command = {
  ...operationsCommand,
  path: ['operations', 'list'],
  summary: 'List operations, newest first',
};

function listed(out: Output, operations: readonly OperationView[]): Shown {
  const lines = operations.length === 0 ? ['No operation was started yet.'] : tableLines(out, operations, columns(out));
  return { json: { operations }, lines };
}

const operationShowCommand = defineSessionCommand({
  path: ['operations', 'show'],
  summary: 'Show one operation: its checks, steps and outcome',
  args: { id: operationArgument('operation') },
  settings: { verbose: verboseSetting(), ...clientSettings },
  examples: { 'Why did it fail?': 'quorate operations show op-1f3a' },
  async run(context, given, { client }) {
    const { out } = context;
    const operation = await out.during('Asking the leader', getOperation(client, given.id));
    out.result(operation, () => operationLines(out, operation, given.verbose));
  },
});

const operationWatchCommand = defineSessionCommand({
  path: ['operations', 'watch'],
  summary: 'Follow one operation to its end',
  description: 'Exit code 0 if it succeeded, 1 if it did not. Ctrl-C stops watching, not the operation.',
  args: { id: operationArgument('running-operation') },
  settings: clientSettings,
  examples: { 'Wait for one that was started with --detach': 'quorate operations watch op-1f3a' },
  async run(context, given, session) {
    const operation = await context.out.during('Asking the leader', getOperation(session.client, given.id));
    context.out.note(context.out.style('bold', titleOf(operation)));
    return followOperation(context, session, operation);
  },
});

function columns(out: Output): readonly Column<OperationView>[] {
  const now = Date.now();
  const shared = pickColumns(operationColumns, ['started', 'what', 'state', 'took', 'by', 'error']);
  return [
    {
      title: 'ID',
      // A terminal shows the end of the id, which commands accept; scripts get the whole id.
      value: (row) => (out.isTerminal && out.format === 'text' ? shortId(row.id) : row.id),
      isName: true,
    },
    ...printedColumns(out, shared, { now, connection: { up: true, since: now, lastHeardAt: now } }),
  ];
}

const operationCancelCommand = defineSessionCommand({
  path: ['operations', 'cancel'],
  summary: 'Cancel an operation, and undo what it has done',
  description:
    'Possible until a step begins that cannot be undone (docs/reference/workflows.md says which). From then on it is refused, with the reason and what to do instead. The request is replicated, so it survives a change of leader, and repeating it changes nothing. Follows the operation to its end. Exit code 0 if it was cancelled.',
  changes: always,
  args: { id: operationArgument('running-operation') },
  settings: { ...operationSettings, ...clientSettings },
  examples: {
    'Stop one': 'quorate operations cancel op-1f3a',
    'Cancel the running operation in a script':
      'quorate operations cancel --yes $(quorate operations --json | jq -r \'.operations[] | select(.state == "running").id\')',
  },
  run: confirmAndCancel,
});

const operationResumeCommand = defineSessionCommand({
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
  run: confirmAndResume,
});

export const operationCommands = [
  operationsCommand,
  operationsListCommand,
  operationShowCommand,
  operationWatchCommand,
  operationCancelCommand,
  operationResumeCommand,
];
