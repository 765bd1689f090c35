/** Columns of the table of operations. */
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import { formatDuration, formatTime } from '../format.js';
import { currentStep, knownUntil, type Observation, operationState, titleOf } from '../operation.js';
import { operationTitle, shortId } from '../workflow-names.js';
import { type Cell, type Columns, keyedByName, sortedNumber, sortedText } from './column.js';

/** The command line prints a duration only for a finished operation. */
function tookCell({ startedAt, finishedAt }: OperationView, observation: Observation): Cell {
  const text = formatDuration((finishedAt ?? knownUntil(observation)) - startedAt);
  return finishedAt === null ? { text, plain: '-' } : { text };
}

export const operationColumns = keyedByName({
  started: { title: 'Started', width: 19, ...sortedNumber((row) => row.startedAt, formatTime, 'dim') },
  what: {
    title: 'Operation',
    width: 22,
    widthMax: 40,
    cell: (row) => ({ text: operationTitle(row), plain: titleOf(row), tone: 'strong' }),
    by: (row) => operationTitle(row),
  },
  state: {
    title: 'State',
    width: 14,
    cell: (row) => ({ ...operationState(row), plain: row.state }),
    by: (row) => row.state,
  },
  id: { title: 'Id', width: 8, dropOrder: 1, cell: (row) => ({ text: shortId(row.id), tone: 'dim' }) },
  took: {
    restless: true,
    title: 'Took',
    width: 7,
    align: 'right',
    dropOrder: 2,
    cell: tookCell,
    by: (row) => (row.finishedAt ?? Number.MAX_SAFE_INTEGER) - row.startedAt,
  },
  by: { title: 'By', width: 10, widthMax: 24, dropOrder: 4, ...sortedText((row) => row.requestedBy) },
  step: {
    title: 'Step',
    width: 16,
    widthMax: 80,
    dropOrder: 3,
    cell: (row) => ({
      text: row.error === null ? currentStep(row) : row.error.message,
      tone: row.error === null ? 'dim' : 'bad',
    }),
  },
  error: {
    title: 'Error',
    width: 10,
    widthMax: 200,
    dropOrder: 5,
    cell: (row) => ({ text: row.error?.message ?? '' }),
  },
} satisfies Columns<OperationView, Observation>);
