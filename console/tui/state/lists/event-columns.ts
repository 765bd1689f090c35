/** Columns of the lists of events. The command line prints events as lines instead. */
import type { Column } from '../../../presentation/columns/column.js';
import type { EventRow } from '../../../presentation/event-row.js';
import { formatClock, formatTime } from '../../../presentation/format.js';
import { glyphs, levelWords } from '../../../presentation/tones.js';
import type { HistoryRow } from '../state.js';

/** Columns after the time, for events and incidents. */
const happenedColumns: readonly Column<HistoryRow>[] = [
  {
    key: 'level',
    title: 'Level',
    width: 7,
    dropOrder: 1,
    cell: (row) => ({
      text: `${glyphs[row.level]} ${levelWords[row.level]}`,
      tone: row.level === 'info' ? 'dim' : row.level,
    }),
    by: (row) => row.level,
  },
  {
    key: 'type',
    title: 'Event',
    width: 20,
    widthMax: 26,
    dropOrder: 2,
    cell: (row) => ({ text: row.type }),
    by: (row) => row.type,
  },
  {
    key: 'source',
    title: 'From',
    width: 8,
    widthMax: 20,
    dropOrder: 3,
    cell: (row) => ({ text: row.source }),
    by: (row) => row.source,
  },
  {
    key: 'sentence',
    title: 'What',
    width: 40,
    widthMax: 400,
    cell: (row) => ({ text: row.sentence, tone: row.level === 'bad' ? 'bad' : 'plain' }),
  },
];

export const eventColumns: readonly Column<EventRow>[] = [
  {
    key: 'at',
    title: 'Time',
    width: 8,
    cell: (row) => ({ text: formatClock(row.at), tone: 'dim' }),
    by: (row) => row.at,
  },
  ...happenedColumns,
];

export const historyColumns: readonly Column<HistoryRow>[] = [
  {
    key: 'at',
    title: 'Time',
    width: 14,
    // Omit the year, which is the only part that an operator does not need.
    cell: (row) => ({ text: formatTime(row.at).slice(5), tone: 'dim' }),
    by: (row) => row.at,
  },
  ...happenedColumns,
];
