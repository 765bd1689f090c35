/** Columns of the table of backup schedules. */

import { type ClusterFacts, isFresh, type MemberRow } from '../../../messaging/rules/health/judge/members.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
import { formatAge, formatBytes, formatDuration } from '../format.js';
import { type Cell, type Column, none, numberCell, sortedNumber, stateCell } from './column.js';
import { memberColumns } from './members.js';

type Backup = NonNullable<NonNullable<MemberRow['record']>['status']['backup']>;

function backupOf(row: MemberRow): Backup | null {
  return row.record?.status.backup ?? null;
}

/** A backup that is late by a whole interval counts as overdue. */
export function backupState(row: MemberRow, now: number): Cell {
  const backup = backupOf(row);
  if (backup === null) return stateCell('info', 'no schedule', 'dim');
  if (backup.failure !== null) return stateCell('bad', 'failed');
  if (now - backup.nextAt > backup.everyMs) return stateCell('warn', 'overdue');
  return backup.last === null ? stateCell('info', 'none yet') : stateCell('ok', 'verified');
}

/**
 * The backup state cell. For a controller whose status is stale, the state is shown in the past tense and without a
 * countdown, because that controller may not make the next backup.
 */
function backupAsHeard(row: MemberRow, facts: ClusterFacts): Cell {
  const cell = backupState(row, wallTime(facts));
  return backupOf(row) === null || isHeard(row, facts) ? cell : stateCell('info', `was ${cell.plain}`, 'dim');
}

const isHeard = (row: MemberRow, facts: ClusterFacts): boolean => row.record !== null && isFresh(facts, row.record);

export const backupColumns: readonly Column<MemberRow, ClusterFacts>[] = [
  memberColumns.id,
  {
    key: 'state',
    title: 'Backups',
    width: 14,
    cell: backupAsHeard,
    by: (row) => backupOf(row)?.failure?.code ?? '',
  },
  {
    key: 'last',
    restless: true,
    title: 'Last',
    width: 8,
    align: 'right',
    cell: (row, facts) => {
      const last = backupOf(row)?.last ?? null;
      return last === null ? none : { text: formatAge(Math.max(0, wallTime(facts) - last.at)) };
    },
    by: (row) => backupOf(row)?.last?.at ?? 0,
  },
  {
    key: 'size',
    title: 'Size',
    width: 9,
    align: 'right',
    ...sortedNumber((row) => backupOf(row)?.last?.sizeBytes, formatBytes),
  },
  {
    key: 'next',
    restless: true,
    title: 'Next in',
    width: 8,
    align: 'right',
    dropOrder: 3,
    cell: (row, facts) => {
      const backup = backupOf(row);
      if (backup === null || !isHeard(row, facts)) return none;
      return { text: backup.nextAt <= wallTime(facts) ? 'due' : formatDuration(backup.nextAt - wallTime(facts)) };
    },
    by: (row) => backupOf(row)?.nextAt ?? 0,
  },
  {
    key: 'every',
    title: 'Every',
    width: 7,
    align: 'right',
    dropOrder: 4,
    ...sortedNumber((row) => backupOf(row)?.everyMs, formatDuration),
  },
  {
    key: 'keep',
    title: 'Kept',
    width: 5,
    align: 'right',
    dropOrder: 5,
    cell: (row) => numberCell(backupOf(row)?.keep),
    by: (row) => backupOf(row)?.keep ?? 0,
  },
  {
    key: 'where',
    title: 'Folder or problem',
    width: 20,
    widthMax: 90,
    dropOrder: 1,
    cell: (row) => {
      const backup = backupOf(row);
      if (backup?.failure != null) return { text: backup.failure.message, tone: 'bad' };
      return backup === null ? none : { text: backup.directory, tone: 'dim' };
    },
  },
];
