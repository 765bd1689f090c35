/** Columns of the table of snapshots. */

import { formatBytes, formatTime } from '../format.js';
import type { ListedSnapshot } from '../snapshots.js';
import { glyphs } from '../tones.js';
import { type Columns, keyedByName, none, positionColumn, sortedNumber, sortedText } from './column.js';

export const snapshotColumns = keyedByName({
  created: {
    title: 'Written',
    header: 'TIME',
    width: 19,
    dropOrder: 1,
    cell: ({ createdAt }) =>
      createdAt === null
        ? none
        : { text: formatTime(createdAt), plain: `${new Date(createdAt).toISOString().slice(0, 19)}Z` },
    by: (row) => row.createdAt ?? 0,
  },
  node: {
    title: 'On',
    header: 'NODE',
    names: true,
    width: 8,
    widthMax: 20,
    ...sortedText((row) => row.node, 'strong'),
  },
  position: positionColumn,
  size: { title: 'Size', width: 9, align: 'right', ...sortedNumber((row) => row.sizeBytes, formatBytes) },
  origin: {
    title: 'Origin',
    width: 9,
    dropOrder: 2,
    cell: ({ origin, problem }) =>
      problem === null
        ? { text: origin ?? '-', tone: 'dim' }
        : { text: origin ?? '-', plain: 'unreadable', tone: 'bad' },
    by: (row) => row.origin ?? '',
  },
  name: {
    title: 'Name',
    names: true,
    width: 16,
    widthMax: 80,
    cell: (row) =>
      row.problem === null ? { text: row.name } : { text: `${glyphs.bad} ${row.name}`, plain: row.name, tone: 'bad' },
    by: (row) => row.name,
  },
} satisfies Columns<ListedSnapshot>);
