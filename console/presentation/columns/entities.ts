/** Columns of the table of entities. */

import { mapReferences } from '../../../messaging/contents/references.js';
import { type Labels, labelOf } from '../../../messaging/rules/model/selector.js';
import { withMasks } from '../../../messaging/util/masks.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { summaryOf } from '../../contents/views.js';
import { formatTime } from '../format.js';
import { type Column, type Columns, keyedByName, none, numberCell, sortedNumber, sortedText } from './column.js';

/**
 * The columns for entities of one kind. The columns for `tags` come after the name, and are dropped last on a narrow
 * screen.
 */
export function entityColumns(kind: string, tags: readonly string[]): readonly Column<Entity>[] {
  const type = kind === 'config' ? [labelColumn('spec.type', 'Type', 1, itself)] : [];
  return [
    entityFieldColumns.name,
    ...type,
    ...tags.map((tag, at) => labelColumn(tag, tag, at + 1, itself)),
    ...otherColumns(type.length + tags.length),
  ];
}

const itself = (entity: Entity): Labels => entity;

/** A column with the value of a tag, or of a field such as `spec.cost`. */
export function labelColumn<Row>(
  name: string,
  title: string,
  dropOrder: number | undefined,
  labelsOf: (row: Row) => Labels | undefined,
): Column<Row> {
  return {
    key: `tag:${name}`,
    title,
    names: true,
    width: 10,
    widthMax: 32,
    dropOrder,
    cell: (row) => {
      const text = withMasks({ name, value: labelOf(labelsOf(row), name) }).value;
      return text === '' ? none : { text };
    },
    by: (row) => labelOf(labelsOf(row), name),
  };
}

/** The remaining columns. `added` is the number of type and tag columns, which are dropped only after these. */
function otherColumns(added: number): readonly Column<Entity>[] {
  const { id, version, updated, tags } = entityFieldColumns;
  return [
    { ...id, dropOrder: added === 0 ? undefined : added + 1 },
    version,
    { ...updated, dropOrder: added + 2 },
    { ...tags, dropOrder: added + 3 },
  ];
}

function inline(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(withMasks(fields))
    .map(([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(' ');
}

export const entityFieldColumns = keyedByName({
  name: { title: 'Name', names: true, width: 18, widthMax: 40, ...sortedText((row) => row.name, 'strong') },
  id: { title: 'Id', names: true, width: 16, widthMax: 40, ...sortedText((row) => row.id) },
  version: {
    title: 'Version',
    width: 7,
    align: 'right',
    cell: (row) => numberCell(row.version),
    by: (row) => row.version,
  },
  updated: { title: 'Updated', width: 19, ...sortedNumber((row) => row.updatedAt, formatTime, 'dim') },
  tags: {
    title: 'Tags',
    width: 12,
    widthMax: 60,
    cell: (row) => ({ text: inline(row.tags), tone: 'dim' }),
  },
  spec: {
    title: 'Spec',
    width: 10,
    widthMax: 200,
    cell: (row) => ({ text: inline(Object(mapReferences(row.spec, summaryOf))) }),
  },
} satisfies Columns<Entity>);
