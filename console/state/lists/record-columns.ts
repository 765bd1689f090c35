/** Columns of the lists of entities, events, operations and backups. */

import { isFresh, type MemberRow } from '../../../messaging/health/members.js';
import { formatPosition } from '../../../messaging/position.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { OperationView } from '../../../messaging/schemas/operations.js';
import { formatAge, formatBytes, formatClock, formatDuration, formatTime } from '../../presentation/format.js';
import { currentStep, operationState } from '../../presentation/operation.js';
import { operationTitle, shortId } from '../../presentation/workflow-names.js';
import { glyphs, levelWords } from '../../theme.js';
import type { SnapshotRow } from '../data/snapshots.js';
import { type EventRow, type HistoryRow, knownUntil, type State } from '../state.js';
import { type Cell, type Column, none, numberCell } from './columns.js';

export const entityColumns: readonly Column<Entity>[] = [
  {
    key: 'name',
    title: 'Name',
    names: true,
    width: 18,
    widthMax: 40,
    cell: (row) => ({ text: row.name, tone: 'strong' }),
    by: (row) => row.name,
  },
  {
    key: 'id',
    title: 'Id',
    names: true,
    width: 16,
    widthMax: 40,
    cell: (row) => ({ text: row.id }),
    by: (row) => row.id,
  },
  {
    key: 'version',
    title: 'Version',
    width: 7,
    align: 'right',
    cell: (row) => numberCell(row.version),
    by: (row) => row.version,
  },
  {
    key: 'updated',
    title: 'Updated',
    width: 19,
    dropOrder: 1,
    cell: (row) => ({ text: formatTime(row.updatedAt), tone: 'dim' }),
    by: (row) => row.updatedAt,
  },
  {
    key: 'tags',
    title: 'Tags',
    width: 12,
    widthMax: 60,
    dropOrder: 2,
    cell: (row) => ({
      text: Object.entries(row.tags)
        .map(([key, value]) => `${key}=${value}`)
        .join(' '),
      tone: 'dim',
    }),
  },
];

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
    // The year is the only part that an operator can do without.
    cell: (row) => ({ text: formatTime(row.at).slice(5), tone: 'dim' }),
    by: (row) => row.at,
  },
  ...happenedColumns,
];

export const operationColumns: readonly Column<OperationView>[] = [
  {
    key: 'started',
    title: 'Started',
    width: 19,
    cell: (row) => ({ text: formatTime(row.startedAt), tone: 'dim' }),
    by: (row) => row.startedAt,
  },
  {
    key: 'what',
    title: 'Operation',
    width: 22,
    widthMax: 40,
    cell: (row) => ({ text: operationTitle(row), tone: 'strong' }),
    by: (row) => operationTitle(row),
  },
  { key: 'state', title: 'State', width: 14, cell: operationState, by: (row) => row.state },
  { key: 'id', title: 'Id', width: 8, dropOrder: 1, cell: (row) => ({ text: shortId(row.id), tone: 'dim' }) },
  {
    key: 'took',
    restless: true,
    title: 'Took',
    width: 7,
    align: 'right',
    dropOrder: 2,
    cell: (row, state) => ({ text: formatDuration((row.finishedAt ?? knownUntil(state)) - row.startedAt) }),
    by: (row) => (row.finishedAt ?? Number.MAX_SAFE_INTEGER) - row.startedAt,
  },
  {
    key: 'by',
    title: 'By',
    width: 10,
    widthMax: 24,
    dropOrder: 4,
    cell: (row) => ({ text: row.requestedBy }),
    by: (row) => row.requestedBy,
  },
  {
    key: 'step',
    title: 'Step',
    width: 16,
    widthMax: 80,
    dropOrder: 3,
    cell: (row) => ({
      text: row.error === null ? currentStep(row) : row.error.message,
      tone: row.error === null ? 'dim' : 'bad',
    }),
  },
];

type Backup = NonNullable<NonNullable<MemberRow['record']>['status']['backup']>;

function backupOf(row: MemberRow): Backup | null {
  return row.record?.status.backup ?? null;
}

/** A backup that is late by a whole interval counts as overdue. */
export function backupState(row: MemberRow, now: number): Cell {
  const backup = backupOf(row);
  if (backup === null) return { text: `${glyphs.info} none planned`, tone: 'dim' };
  if (backup.failure !== null) return { text: `${glyphs.bad} failed`, tone: 'bad' };
  if (now - backup.nextAt > backup.everyMs) return { text: `${glyphs.warn} overdue`, tone: 'warn' };
  return backup.last === null
    ? { text: `${glyphs.info} none yet`, tone: 'info' }
    : { text: `${glyphs.ok} verified`, tone: 'ok' };
}

/**
 * The backup state of a silent controller is shown as past, and without a countdown, because the controller may not take the next
 * one.
 */
function backupAsHeard(row: MemberRow, state: State): Cell {
  const cell = backupState(row, state.now);
  return backupOf(row) === null || isHeard(row, state) ? cell : { text: cell.text.replace(' ', ' was '), tone: 'dim' };
}

const isHeard = (row: MemberRow, state: State): boolean => row.record !== null && isFresh(state, row.record);

export const backupColumns: readonly Column<MemberRow>[] = [
  {
    key: 'id',
    title: 'Controller',
    names: true,
    width: 10,
    widthMax: 24,
    cell: (row) => ({ text: row.id, tone: 'strong' }),
    by: (row) => row.id,
  },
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
    cell: (row, state) => {
      const last = backupOf(row)?.last ?? null;
      return last === null ? none : { text: formatAge(Math.max(0, state.now - last.at)) };
    },
    by: (row) => backupOf(row)?.last?.at ?? 0,
  },
  {
    key: 'position',
    title: 'Position',
    width: 10,
    widthMax: 16,
    align: 'right',
    cell: (row) => ({ text: formatPosition(backupOf(row)?.last?.position ?? null) }),
    by: (row) => backupOf(row)?.last?.position.index ?? -1,
  },
  {
    key: 'size',
    title: 'Size',
    width: 9,
    align: 'right',
    cell: (row) => {
      const last = backupOf(row)?.last ?? null;
      return last === null ? none : { text: formatBytes(last.sizeBytes) };
    },
    by: (row) => backupOf(row)?.last?.sizeBytes ?? -1,
  },
  {
    key: 'next',
    restless: true,
    title: 'Next in',
    width: 8,
    align: 'right',
    dropOrder: 3,
    cell: (row, state) => {
      const backup = backupOf(row);
      if (backup === null || !isHeard(row, state)) return none;
      return { text: backup.nextAt <= state.now ? 'due' : formatDuration(backup.nextAt - state.now) };
    },
    by: (row) => backupOf(row)?.nextAt ?? 0,
  },
  {
    key: 'every',
    title: 'Every',
    width: 7,
    align: 'right',
    dropOrder: 4,
    cell: (row) => {
      const backup = backupOf(row);
      return backup === null ? none : { text: formatDuration(backup.everyMs) };
    },
    by: (row) => backupOf(row)?.everyMs ?? 0,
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

export const snapshotColumns: readonly Column<SnapshotRow>[] = [
  {
    key: 'created',
    title: 'Written',
    width: 19,
    cell: (row) => (row.createdAt === null ? none : { text: formatTime(row.createdAt) }),
    by: (row) => row.createdAt ?? 0,
  },
  {
    key: 'node',
    title: 'On',
    names: true,
    width: 8,
    widthMax: 20,
    cell: (row) => ({ text: row.node, tone: 'strong' }),
    by: (row) => row.node,
  },
  {
    key: 'position',
    title: 'Position',
    width: 10,
    widthMax: 16,
    align: 'right',
    cell: (row) => ({ text: formatPosition(row.position) }),
    by: (row) => row.position?.index ?? -1,
  },
  {
    key: 'size',
    title: 'Size',
    width: 9,
    align: 'right',
    cell: (row) => ({ text: formatBytes(row.sizeBytes) }),
    by: (row) => row.sizeBytes,
  },
  {
    key: 'origin',
    title: 'Origin',
    width: 9,
    dropOrder: 1,
    cell: (row) => (row.origin === null ? none : { text: row.origin, tone: 'dim' }),
    by: (row) => row.origin ?? '',
  },
  {
    key: 'name',
    title: 'Name or problem',
    width: 16,
    widthMax: 80,
    cell: (row) =>
      row.problem === null ? { text: row.name } : { text: `${glyphs.bad} ${row.name}: ${row.problem}`, tone: 'bad' },
    by: (row) => row.name,
  },
];
