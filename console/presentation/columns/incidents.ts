/** Columns of the table of incidents. */

import { type Incident, inSeconds, isOutage } from '../../../messaging/rules/history/incidents.js';
import { type Moment, wallTime } from '../../../messaging/util/steady-time.js';
import { formatDuration, formatTime } from '../format.js';
import { type Column, sortedNumber } from './column.js';

export const incidentColumns: readonly Column<Incident, Moment>[] = [
  { key: 'started', title: 'Started', width: 19, ...sortedNumber((row) => row.startedAt, formatTime) },
  {
    key: 'took',
    title: 'Took',
    restless: true,
    width: 8,
    align: 'right',
    cell: ({ startedAt, endedAt }, moment) => ({
      text:
        endedAt === null ? formatDuration(Math.max(0, wallTime(moment) - startedAt)) : inSeconds(endedAt - startedAt),
    }),
    by: ({ startedAt, endedAt }) => (endedAt ?? Number.MAX_SAFE_INTEGER) - startedAt,
  },
  {
    key: 'state',
    title: 'State',
    width: 7,
    cell: ({ endedAt }) => (endedAt === null ? { text: 'ongoing', tone: 'bad' } : { text: 'ended', tone: 'dim' }),
    by: ({ endedAt }) => Number(endedAt !== null),
  },
  {
    key: 'title',
    title: 'Incident',
    names: true,
    width: 16,
    widthMax: 40,
    cell: (row) => ({ text: row.longTitle ?? row.title, tone: isOutage(row) ? 'bad' : 'plain' }),
    by: (row) => row.title,
  },
  { key: 'cause', title: 'Cause', width: 20, widthMax: 400, dropOrder: 1, cell: (row) => ({ text: row.cause }) },
];
