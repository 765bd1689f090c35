/** Columns of the table of entities. */
import type { Entity } from '../../../messaging/schemas/model.js';
import { formatTime } from '../format.js';
import { type Column, numberCell } from './column.js';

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
