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
  readonly max: number;
  /** The column gets this width before any other column grows. */
  readonly preferred?: number;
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
  for (const each of fitted)
    each.width += Math.max(0, Math.min(free(), Math.min(each.range.max, each.range.preferred ?? 0) - each.width));
  // Columns grow in turn, one cell at a time, until each has the width that it can use.
  for (let left = free(), hasGrown = true; left > 0 && hasGrown; ) {
    const growing = fitted.filter((each) => each.width < each.range.max).slice(0, left);
    for (const each of growing) each.width += 1;
    left -= growing.length;
    hasGrown = growing.length > 0;
  }
  return fitted;
}
