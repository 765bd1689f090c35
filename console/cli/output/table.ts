/** Prints tables. Columns are as wide as their contents, and cut only if the terminal is too narrow. */

import { cells, clean, cut, fitted } from '../../presentation/text.js';
import type { Output } from './output.js';

export interface Column<Row> {
  readonly title: string;
  readonly value: (row: Row) => string;
  /** Column printed by `-o name`; default: the first column. */
  readonly isName?: boolean;
  readonly align?: 'left' | 'right';
  /** Colours the text after it was cut and padded. */
  readonly paint?: (row: Row, text: string) => string;
  /** Narrowest width to which the column may be cut; without it, the column is never cut. */
  readonly widthMin?: number;
  /** Order in which columns are left out if cutting is not enough, the highest number first. Columns without it stay. */
  readonly dropOrder?: number;
}

const gap = 2;

/**
 * Formats a table for the chosen output. A terminal gets aligned columns; a pipe gets values separated by tabs, so that `cut -f2`
 * works whatever they contain.
 */
export function tableLines<Row>(out: Output, rows: readonly Row[], columns: readonly Column<Row>[]): string[] {
  if (out.format === 'name') {
    const name = columns.find((column) => column.isName === true) ?? columns[0];
    return rows.map((row) => clean(name?.value(row) ?? ''));
  }
  if (out.format !== 'wide' && !out.isTerminal)
    return [columns.map(({ title }) => title), ...rows.map((row) => columns.map(({ value }) => clean(value(row))))].map(
      (values) => values.join('\t'),
    );
  return renderTable(rows, columns, out.format === 'wide' ? null : out.columns, (title) => out.style('dim', title));
}

/** A column with its texts. Each value is read, cleaned and measured only once. */
interface Filled<Row> {
  readonly column: Column<Row>;
  readonly texts: readonly string[];
  /** Width of the longest text, including the title. */
  readonly natural: number;
}

/** Formats aligned lines. `width` null: nothing is cut or left out. */
export function renderTable<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  width: number | null,
  paintTitle: (text: string) => string = (text) => text,
): string[] {
  let kept = columns.map((column) => fill(rows, column));
  let widths = kept.map(({ natural }) => natural);
  if (width !== null) {
    widths = shrink(kept, width);
    while (total(widths) > width) {
      const drop = dropNext(kept);
      if (drop === undefined) break;
      kept = kept.filter((each) => each !== drop);
      widths = shrink(kept, width);
    }
  }
  const line = (texts: readonly string[]): string => texts.join(' '.repeat(gap)).trimEnd();
  const cell = (text: string, index: number): string => {
    const columnWidth = widths[index] ?? 0;
    const align = kept[index]?.column.align ?? 'left';
    const last = index === kept.length - 1 && align === 'left';
    return last ? cut(text, columnWidth) : fitted(text, columnWidth, align);
  };
  const title = line(kept.map(({ column }, index) => paintTitle(cell(column.title, index))));
  const body = rows.map((row, at) =>
    line(
      kept.map(({ column, texts }, index) => {
        const shown = cell(texts[at] ?? '', index);
        return column.paint === undefined ? shown : column.paint(row, shown);
      }),
    ),
  );
  return [title, ...body];
}

function fill<Row>(rows: readonly Row[], column: Column<Row>): Filled<Row> {
  const texts = rows.map((row) => clean(column.value(row)));
  const natural = texts.reduce((widest, text) => Math.max(widest, cells(text)), cells(column.title));
  return { column, texts, natural };
}

/** Narrows the widest column that may be cut, one character at a time, until the table fits. */
function shrink<Row>(columns: readonly Filled<Row>[], width: number): number[] {
  const widths = columns.map(({ natural }) => natural);
  while (total(widths) > width) {
    let widest = -1;
    for (const [index, { column }] of columns.entries()) {
      const current = widths[index] ?? 0;
      if (column.widthMin !== undefined && current > column.widthMin && (widest < 0 || current > (widths[widest] ?? 0)))
        widest = index;
    }
    if (widest < 0) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
  }
  return widths;
}

function dropNext<Row>(columns: readonly Filled<Row>[]): Filled<Row> | undefined {
  return columns.reduce<Filled<Row> | undefined>(
    (found, each) => ((each.column.dropOrder ?? 0) > (found?.column.dropOrder ?? 0) ? each : found),
    undefined,
  );
}

function total(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, 0) + gap * Math.max(0, widths.length - 1);
}
