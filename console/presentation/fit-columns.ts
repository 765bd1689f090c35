/** Fits the columns of a table into a width, for the command line and the console. Pure. */

/** The column properties that the command line's tables and the console's tables have in common. */
export interface ColumnHead {
  readonly title: string;
  readonly align?: 'left' | 'right';
  /**
   * If the table does not fit, the columns with the highest `dropOrder` are dropped first. Columns without one are
   * never dropped.
   */
  readonly dropOrder?: number;
}

export interface WidthRange {
  readonly min: number;
  /** The widths to which the column grows. All columns reach their first goal before any grows towards its second. */
  readonly goals: readonly number[];
}

export interface FittedColumn<Column> {
  readonly column: Column;
  readonly width: number;
  /** Number of spaces before the column. */
  readonly gap: number;
}

export interface FitOptions<Column> {
  readonly width: number;
  readonly rangeOf: (column: Column) => WidthRange;
  readonly gapBetween: (before: Column, column: Column) => number;
}

/** Drops columns until the rest fit at their minimum widths, and then distributes the free space among them. */
export function fitColumns<Column extends ColumnHead>(
  columns: readonly Column[],
  { width, rangeOf, gapBetween }: FitOptions<Column>,
): readonly FittedColumn<Column>[] {
  const narrowest = (kept: readonly Column[]) =>
    kept.map((column, at) => {
      const before = kept[at - 1];
      const range = rangeOf(column);
      return { column, range, width: range.min, gap: before === undefined ? 0 : gapBetween(before, column) };
    });
  let fitted = narrowest(columns);
  const free = (): number => fitted.reduce((left, each) => left - each.width - each.gap, width);
  while (free() < 0) {
    const last = Math.max(...fitted.map(({ column }) => column.dropOrder ?? 0));
    if (last <= 0) break;
    fitted = narrowest(fitted.map(({ column }) => column).filter((column) => column.dropOrder !== last));
  }
  // Columns grow in turn, one cell at a time, until each has reached its goal.
  for (let goal = 0, left = free(); left > 0 && fitted.some(({ range }) => goal < range.goals.length);) {
    const growing = fitted.filter((each) => each.width < (each.range.goals[goal] ?? 0)).slice(0, left);
    for (const each of growing) each.width += 1;
    left -= growing.length;
    if (growing.length === 0) goal += 1;
  }
  return fitted;
}
