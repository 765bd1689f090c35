/** Prints tables. Columns are as wide as their contents, and cut only if the terminal is too narrow. */

import type { Column as SharedColumn } from '../presentation/columns/column.js';
import { type ColumnHead, fitColumns } from '../presentation/fit-columns.js';
import { cells, clean, cut, fitted } from '../presentation/text.js';
import type { Tone } from '../presentation/tones.js';
import type { Output, Style } from './output.js';

export interface Column<Row> extends ColumnHead {
  readonly value: (row: Row) => string;
  /** Column printed by `-o name`; default: the first column. */
  readonly isName?: boolean;
  /** Colours the text after it was cut and padded. */
  readonly paint?: (row: Row, text: string) => string;
  /** Narrowest width to which the column may be cut; without it, the column is never cut. */
  readonly widthMin?: number;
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
interface Filled<Row> extends Column<Row> {
  readonly texts: readonly string[];
  /** Width of the longest text, including the title. */
  readonly natural: number;
}

/** Formats a table as aligned lines. If `width` is null, nothing is cut or left out. */
export function renderTable<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  width: number | null,
  paintTitle: (text: string) => string = (text) => text,
): string[] {
  const placed = fitColumns(
    columns.map((column) => fill(rows, column)),
    {
      width: width ?? Number.POSITIVE_INFINITY,
      rangeOf: ({ natural, widthMin = natural }) => ({
        min: width === null ? natural : Math.min(widthMin, natural),
        goals: [natural],
      }),
      gapBetween: () => gap,
    },
  );
  const line = (
    textOf: (column: Filled<Row>) => string,
    paint: (column: Filled<Row>, text: string) => string,
  ): string =>
    placed
      .map(({ column, width: cellWidth }, index) => {
        const isOpenEnded = index === placed.length - 1 && column.align !== 'right';
        const text = textOf(column);
        return paint(column, isOpenEnded ? cut(text, cellWidth) : fitted(text, cellWidth, column.align));
      })
      .join(' '.repeat(gap))
      .trimEnd();
  return [
    line(
      ({ title }) => title,
      (_column, text) => paintTitle(text),
    ),
    ...rows.map((row, at) =>
      line(
        ({ texts }) => texts[at] ?? '',
        ({ paint }, text) => paint?.(row, text) ?? text,
      ),
    ),
  ];
}

function fill<Row>(rows: readonly Row[], column: Column<Row>): Filled<Row> {
  const texts = rows.map((row) => clean(column.value(row)));
  const natural = texts.reduce((widest, text) => Math.max(widest, cells(text)), cells(column.title));
  return { ...column, texts, natural };
}

const styles: Readonly<Partial<Record<Tone, Style>>> = {
  strong: 'bold',
  dim: 'dim',
  ok: 'good',
  info: 'accent',
  accent: 'accent',
  warn: 'warn',
  bad: 'bad',
};

/** Converts shared columns into table columns. `-o name` prints the first column that identifies the row. */
export function printedColumns<Row, Context>(
  out: Output,
  columns: readonly SharedColumn<Row, Context>[],
  context: Context,
): readonly Column<Row>[] {
  return columns.map(({ title, header, align, dropOrder, names, width, widthMax, cell }) => ({
    title: header ?? title.toUpperCase(),
    align,
    dropOrder,
    isName: names,
    // Numbers and columns of a fixed width are never cut.
    widthMin: widthMax === undefined || align === 'right' ? undefined : width,
    value: (row) => {
      const { plain, text } = cell(row, context);
      return plain ?? text;
    },
    paint: (row, text) => {
      const style = styles[cell(row, context).tone ?? 'plain'];
      return style === undefined ? text : out.style(style, text);
    },
  }));
}
