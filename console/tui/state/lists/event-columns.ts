/** Columns of the lists of events. The command line prints events as lines instead. */
import {
  type Column,
  dayAndTimeColumn,
  sortedNumber,
  sortedText,
  stateCell,
} from '../../../presentation/columns/column.js';
import { type EventRow, isWrite } from '../../../presentation/event-row.js';
import { formatClock } from '../../../presentation/format.js';
import { levelWords } from '../../../presentation/tones.js';
import { routerName, routerNameCutter } from '../data/router-entities.js';
import type { HistoryRow, State } from '../state.js';

/** The source of an event, by its name if it is a router. */
export function sourceName(row: HistoryRow, state: State): string {
  const isOfRouter = 'event' in row && ['router', 'alert'].includes(row.event.namespace);
  return isOfRouter ? routerName(state, row.source) : row.source;
}

/** The sentence with the name of its router, and without the position in the log, which the details show. */
function listedSentence(row: HistoryRow, state: State): string {
  const sentence = row.sentence.replace(/ at r\d+@\d+$/u, '');
  const cutName = routerNameCutter(state.routerEntities.entities);
  // A long name must leave room for the rest of the sentence.
  const shown = (name: string): string => cutName(name, Math.max(24, state.size.columns - 70));
  const written = isWrite(row) ? (row.event.finalState ?? row.event.initialState) : null;
  if (written?.kind === 'router') return sentence.replace(written.name, shown);
  const name = shown(sourceName(row, state));
  const words = sentence.split(' ');
  const at = words.findIndex((word) => word === row.source || word === `${row.source}:`);
  return words.map((word, index) => (index === at ? name + word.slice(row.source.length) : word)).join(' ');
}

/** Columns after the time, for events and incidents. */
const happenedColumns: readonly Column<HistoryRow, State>[] = [
  {
    key: 'level',
    title: 'Level',
    width: 7,
    dropOrder: 1,
    cell: (row) => stateCell(row.level, levelWords[row.level], row.level === 'info' ? 'dim' : row.level),
    by: (row) => row.level,
  },
  { key: 'type', title: 'Event', width: 20, widthMax: 26, dropOrder: 2, ...sortedText((row) => row.type) },
  {
    key: 'source',
    title: 'From',
    names: true,
    width: 8,
    widthMax: 20,
    dropOrder: 3,
    cell: (row, state) => ({ text: sourceName(row, state) }),
    by: (row) => row.source,
  },
  {
    key: 'sentence',
    title: 'What',
    width: 40,
    widthMax: 400,
    cell: (row, state) => ({ text: listedSentence(row, state), tone: row.level === 'bad' ? 'bad' : 'plain' }),
  },
];

export const eventColumns: readonly Column<EventRow, State>[] = [
  { key: 'at', title: 'Time', width: 8, ...sortedNumber((row) => row.at, formatClock, 'dim') },
  ...happenedColumns,
];

export const historyColumns: readonly Column<HistoryRow, State>[] = [dayAndTimeColumn, ...happenedColumns];
