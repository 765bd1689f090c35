/** Turns the columns of `presentation/columns` into those of a printed table. */
import type { Column as SharedColumn } from '../presentation/columns/column.js';
import type { Tone } from '../presentation/tones.js';
import type { Output, Style } from './output.js';
import type { Column } from './table.js';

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
