/** Recognises the last rows of a table that are a total or a remark, and not entities. */
import type { Wanted } from './source.js';

/**
 * Matches the usual labels of a spreadsheet's totals row, and the row count that a database prints. A router may also
 * have such a name.
 */
const footerName =
  /^(?:(?:grand |sub)?(?:totals?|sum|summe|gesamt(?:summe|ergebnis)?)(?::.*| \(.*\))?|\(\d+ rows?\b.*\))$/i;

export function isFooterName(name: string): boolean {
  return footerName.test(name);
}

/** Whether more than its name marks the row as a total: it has a count in its name, or the sum of a column above it. */
export function isTotal({ name, spec }: Wanted, above: readonly Wanted[]): boolean {
  const sumOf = (field: string): number => above.reduce((sum, row) => sum + Number(row.spec[field] ?? 0), 0);
  const isSum = ([field, value]: readonly [string, unknown]): boolean =>
    typeof value === 'number' && value !== 0 && value === sumOf(field);
  return /\d/.test(name) || Object.entries(spec).some(isSum);
}
