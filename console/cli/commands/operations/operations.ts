/** `quorate operations`: lists the workflows that were started, with their progress. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { OperationView } from '../../../../messaging/wire/schemas/operations.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { operationColumns } from '../../../presentation/columns/operations.js';
import { titleOf } from '../../../presentation/operation.js';
import { shortId } from '../../../presentation/workflow-names.js';
import { clientSettings, setting, watchSetting } from '../../config/common.js';
import { countValue } from '../../config/setting.js';
import { operationLines } from '../../output/operation-lines.js';
import type { Output } from '../../output/output.js';
import { printedColumns } from '../../output/shared-columns.js';
import { type Column, tableLines } from '../../output/table.js';
import { printList } from '../../output/watch.js';
import type { Command } from '../command.js';
import { defineSessionCommand } from '../session.js';
import { followOperation, operationArgument } from './operation-flow.js';
import { verboseSetting } from './verbose.js';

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

function listed(out: Output, operations: readonly OperationView[]): { json: unknown; lines: readonly string[] } {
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

export const operationCommands = [
  operationsCommand,
  operationsListCommand,
  operationShowCommand,
  operationWatchCommand,
];
