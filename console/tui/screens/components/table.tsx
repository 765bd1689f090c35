/** Draws a list as a table. Only the visible rows are drawn, whatever the length of the list. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { joinPhrases } from '../../../../messaging/util/phrase.js';
import type { ColumnLayout } from '../../../presentation/columns/column.js';
import { type FittedColumn, fitColumns } from '../../../presentation/fit-columns.js';
import { capital, formatCount } from '../../../presentation/format.js';
import { cells, cut, cutNames, fitted, wrap } from '../../../presentation/text.js';
import { topOf } from '../../state/lists/rows.js';
import type { ShownList, ShownRow } from '../../state/lists/shown-list.js';
import type { ListView } from '../../state/state.js';
import { dim, Line, type Span, type Spans, spokenText } from './line.js';
import { useViewport } from './viewport.js';

/** A column with its index in the list's full set of columns, which does not change when other columns are dropped. */
type Placed = FittedColumn<ColumnLayout & { readonly index: number }>;

const markWidth = 2;
const gapWide = 2;
const wideFrom = 90;

/** Free space goes first to the columns that identify a row, and then to the other texts that would be cut. */
function placeColumns(columns: readonly ColumnLayout[], width: number, rows: readonly ShownRow[]): readonly Placed[] {
  const identifies = ({ names, dropOrder }: ColumnLayout): boolean => names === true && dropOrder === undefined;
  const share = Math.floor(width * 0.45);
  // The least important columns are dropped before a name is cut to less than this.
  const nameWidthMin = Math.floor((width < wideFrom ? width * 0.3 : share) / columns.filter(identifies).length);
  const measured = columns.map((column, index) => {
    return { ...column, index, needed: Math.max(0, ...rows.map((row) => cells(row.cell(index).text))) };
  });
  const hasLongNames = measured.some((column) => identifies(column) && column.needed > column.width);
  return fitColumns(
    measured.filter(({ needed, dropOrder }) => !hasLongNames || needed > 0 || dropOrder === undefined),
    {
      width: width - markWidth,
      rangeOf: ({ needed, widthMax = 0, ...column }) =>
        identifies(column)
          ? {
              min: Math.max(column.width, Math.min(needed, nameWidthMin)),
              goals: [Math.min(needed, share), needed, widthMax],
            }
          : { min: column.width, goals: [0, needed, widthMax] },
      // A text that follows a number needs the wider gap, so that the two are not read as one.
      gapBetween: (before, column) =>
        width >= 100 || (before.align === 'right' && column.align !== 'right') ? gapWide : 1,
    },
  );
}

/**
 * Number of rows that fit into `height`. For screen readers, rows are not truncated and may take several lines. Without
 * this limit, the table would push the cluster's health off the screen.
 */
export function useRowsInSight(list: ShownList, height: number): number {
  const { width } = useViewport();
  if (!useIsScreenReaderEnabled()) return height;
  const lines = list
    .slice(topOf(list.view.top, list.cursor, list.count, height), height)
    .map((row) => wrap(spokenText(spokenRow(row, list.columns, false)), width).length);
  // Screen readers skip the column titles and the empty line below.
  return Math.min(height, Math.max(1, Math.floor((height + 2) / Math.max(1, ...lines))));
}

export interface TableProps {
  readonly list: ShownList;
  readonly width: number;
  /** Number of rows, without the column titles. */
  readonly height: number;
  readonly titles?: boolean;
  /** Whether the cursor is in this list. */
  readonly active: boolean;
}

export function TableView({ list, width, height, titles = true, active }: TableProps) {
  const { columns, view, cursor } = list;
  const top = topOf(active ? view.top : 0, active ? cursor : 0, list.count, height);
  const visible = list.slice(top, height);
  const placed = placeColumns(columns, width, visible);
  const texts = placed.map(({ column, width: room }) => {
    const whole = visible.map((row) => row.cell(column.index).text);
    return column.names === true ? cutNames(whole, room) : whole;
  });
  const marks = new Set(view.marks);
  const spoken = useIsScreenReaderEnabled();
  const { keyOf } = useViewport();
  return (
    <Box flexDirection="column" width={width} height={height + (titles ? 1 : 0)} aria-role="table">
      {titles && !spoken ? <Line spans={titleSpans(placed, view.sort)} width={width} /> : null}
      {visible.length === 0 && height > 0 ? (
        <Line spans={[dim(`  ${emptyText(list, keyOf('back'))}`)]} width={width} />
      ) : null}
      {visible.map((row, index) => {
        const selected = active && list.hasSelection && top + index === cursor;
        const marked = marks.has(row.id);
        const look = { selected, marked, texts: texts.map((column) => column[index] ?? '') };
        const spans = spoken ? spokenRow(row, columns, marked) : rowSpans(row, placed, look);
        return <Line key={row.id} spans={spans} width={width} selected={selected} />;
      })}
    </Box>
  );
}

function emptyText({ view: { filter }, total, empty, unsearched }: ShownList, backKey: string): string {
  return filter !== '' && total > 0
    ? (unsearched ?? `None of ${formatCount(total)} matches "${filter}". ${capital(backKey)} clears the filter.`)
    : empty;
}

function titleSpans(placed: readonly Placed[], sort: ListView['sort']): Spans {
  return [
    { text: ' '.repeat(markWidth) },
    ...placed.flatMap(({ column, width, gap }): Span[] => {
      const marked = sort?.column === column.key;
      // The arrow for the sort order is never cut, but the title may be.
      const title = marked ? `${cut(column.title, width - 1)}${sort.descending ? '↓' : '↑'}` : column.title;
      return [{ text: ' '.repeat(gap) }, { text: fitted(title, width, column.align), tone: marked ? 'accent' : 'dim' }];
    }),
  ];
}

interface RowLook {
  readonly selected: boolean;
  readonly marked: boolean;
  /** The text for each placed column. */
  readonly texts: readonly string[];
}

function rowSpans(row: ShownRow, placed: readonly Placed[], look: RowLook): Spans {
  return [
    { text: `${look.selected ? '▸' : ' '}${look.marked ? '*' : ' '}`, tone: 'accent' },
    ...placed.flatMap(({ column, width, gap }, at): Span[] => [
      { text: ' '.repeat(gap) },
      { text: fitted(look.texts[at] ?? '', width, column.align), tone: row.cell(column.index).tone },
    ]),
  ];
}

/** A row for screen readers: all columns with their titles, except those that change constantly. */
function spokenRow(row: ShownRow, columns: readonly ColumnLayout[], marked: boolean): Spans {
  const said = columns.flatMap((column, index) => {
    const cell = row.cell(index);
    if (column.restless === true || cell.text === '-') return [];
    return [index === 0 ? cell : joinPhrases([column.title, cell], ' ')];
  });
  return [{ text: marked ? 'marked: ' : '' }, joinPhrases(said, ', ')];
}

/** Describes the filter, sort order and marks in the heading of a list. */
export function filterSpans({ view: { filter, sort, marks }, columns, count, total }: ShownList): Spans {
  const column = columns.find((each) => each.key === sort?.column);
  return [
    ...(filter === ''
      ? []
      : [{ text: `  /${filter}`, tone: 'accent' as const }, dim(` ${formatCount(count)} of ${formatCount(total)}`)]),
    ...(marks.length === 0 ? [] : [{ text: `  * ${formatCount(marks.length)} selected`, tone: 'accent' as const }]),
    ...(column === undefined ? [] : [dim(`  by ${column.title}${sort?.descending === true ? ', descending' : ''}`)]),
  ];
}

/**
 * The hint in a heading that shows how many rows are hidden, and the key that shows them all. If `width` is too small,
 * only the key is shown.
 */
export function moreSpans(list: ShownList, height: number, key: string, width: number): Spans {
  const hidden = list.count - height;
  if (hidden <= 0) return [];
  const count = height === 0 ? 'show all' : `${formatCount(hidden)} more`;
  const fits = cells(`  … ${count} (key 3)`) <= width;
  return [dim(fits ? `  … ${count}` : '  …'), ...keyHintSpans(key)];
}

export function keyHintSpans(key: string, tone: Span['tone'] = 'dim'): Spans {
  return [
    { text: ' (key ', tone },
    { text: key, tone: 'key' },
    { text: ')', tone },
  ];
}
