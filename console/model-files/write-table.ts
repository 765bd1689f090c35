/**
 * Writes the model as a table for spreadsheets, with one column for each field and tag. Text values are preserved when
 * a spreadsheet saves the table again.
 */

import { ownValue } from '../../messaging/rules/model/patch.js';
import { byCodeUnit } from '../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { toJson } from '../formats/yaml/serialize.js';
import { textCell, writeRow } from './csv.js';
import { titleOfField } from './table-header.js';

export interface Table {
  readonly header: string;
  readonly row: (entity: Entity) => string;
}

/** The table begins with a byte order mark, because Excel otherwise misreads characters beyond ASCII. */
export function tableOf(entities: readonly Entity[]): Table {
  const fields = new Set<string>();
  const tagKeys = new Set<string>();
  for (const { spec, tags } of entities) {
    for (const field of Object.keys(spec)) fields.add(field);
    for (const key of Object.keys(tags)) tagKeys.add(key);
  }
  const sorted = [...tagKeys].sort(byCodeUnit);
  return {
    header: `\ufeff${writeRow(['kind', 'id', 'name', ...[...fields].map(titleOfField), ...sorted.map((key) => `tags.${key}`)])}`,
    row: ({ kind, id, name, spec, tags }) =>
      writeRow([
        kind,
        textCell(id),
        textCell(name),
        ...[...fields].map((field) => valueCell(spec[field])),
        ...sorted.map((key) => valueCell(ownValue(tags, key))),
      ]),
  };
}

/** Booleans are written as words that no spreadsheet translates. */
function valueCell(value: unknown): string {
  if (value === undefined || value === null) return '';
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value === 'number') return String(value);
  if (Array.isArray(value))
    return value.length === 0 ? '' : textCell(value.join(value.some((item) => /\s/.test(item)) ? '; ' : ' '));
  return textCell(typeof value === 'string' ? value : toJson(value));
}

/** Whether a table begins with the columns that an export has. */
export const isExportedTable = (text: string): boolean => /^\ufeff?kind,id,name,/.test(text);
