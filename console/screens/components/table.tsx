/** Draws a list as a table. Only the visible rows are drawn, whatever the length of the list. */
import { Box, useIsScreenReaderEnabled } from 'ink';
import { type Digit, keyFor } from '../../keys.js';
import { type FittedColumn, fitColumns } from '../../presentation/fit-columns.js';
import { capital, formatCount } from '../../presentation/format.js';
import { cells, cut, cutMiddle, fitted, wrap } from '../../presentation/text.js';
import { keyHere } from '../../state/input/keys.js';
import type { Column as AnyColumn } from '../../presentation/columns/column.js';
import { cursorOf, shownRows, tableOf, topOf } from '../../state/lists/rows.js';
import type { ListName, State } from '../../state/state.js';
import { Line, type Span, type Spans, spokenText } from './line.js';

type Column<Row> = AnyColumn<Row, State>;
type Placed<Row> = FittedColumn<Column<Row>>;

const markWidth = 2;
const gapWide = 2;

/** Free space goes first to the columns that identify a row, up to the width that their `contents` need. */
function placeColumns<Row>(
  columns: readonly Column<Row>[],
  width: number,
  contents: (column: Column<Row>) => number,
): readonly Placed<Row>[] {
  return fitColumns(columns, {
    width: width - markWidth,
    rangeOf: (column) => ({
      min: column.width,
      max: column.widthMax ?? column.width,
      preferred: column.names === true ? contents(column) : undefined,
    }),
    // A text that follows a number needs the wider gap, so that the two are not read as one.
    gapBetween: (before, column) =>
      width >= 100 || (before.align === 'right' && column.align !== 'right') ? gapWide : 1,
  });
}

/**
 * Number of rows that fit into `height`. For screen readers nothing is cut, so a row may take several lines; without this limit
 * the table would push the cluster's health out of the terminal.
 */
export function useRowsInSight(state: State, name: ListName, height: number): number {
  if (!useIsScreenReaderEnabled()) return height;
  const { rows } = shownRows<ListName>(state, name);
  const { columns } = tableOf<ListName>(name);
  const top = topOf(state.view.lists[name].top, cursorOf(state, name), rows.length, height);
  const lines = rows
    .slice(top, top + height)
    .map((row) => wrap(spokenText(spokenRow(row, columns, state, false)), state.size.columns).length);
  // Screen readers skip the column titles and the empty line below.
  return Math.min(height, Math.max(1, Math.floor((height + 2) / Math.max(1, ...lines))));
}

interface TableProps<Name extends ListName> {
  readonly state: State;
  readonly name: Name;
  readonly width: number;
  /** Number of rows, without the column titles. */
  readonly height: number;
  readonly titles?: boolean;
  /** Whether the cursor is in this list. */
  readonly active: boolean;
}

export function TableView<Name extends ListName>({
  state,
  name,
  width,
  height,
  titles = true,
  active,
}: TableProps<Name>) {
  const table = tableOf(name);
  const { rows } = shownRows(state, name);
  const view = state.view.lists[name];
  const cursor = cursorOf(state, name);
  const top = topOf(active ? view.top : 0, active ? cursor : 0, rows.length, height);
  const visible = rows.slice(top, top + height);
  const placed = placeColumns(table.columns, width, (column) =>
    Math.max(0, ...visible.map((row) => cells(column.cell(row, state).text))),
  );
  const marks = new Set(view.marks);
  const spoken = useIsScreenReaderEnabled();
  return (
    <Box flexDirection="column" width={width} height={height + (titles ? 1 : 0)} aria-role="table">
      {titles && !spoken ? <Line spans={titleSpans(placed, view.sort)} width={width} /> : null}
      {visible.length === 0 && height > 0 ? (
        <Line spans={[{ text: `  ${emptyText(state, name)}`, tone: 'dim' }]} width={width} />
      ) : null}
      {visible.map((row, index) => {
        const selected = active && top + index === cursor;
        return (
          <Line
            key={table.id(row)}
            spans={
              spoken
                ? spokenRow(row, table.columns, state, marks.has(table.id(row)))
                : rowSpans(row, placed, state, { selected, marked: marks.has(table.id(row)) })
            }
            width={width}
            selected={selected}
          />
        );
      })}
    </Box>
  );
}

function emptyText<Name extends ListName>(state: State, name: Name): string {
  const { filter } = state.view.lists[name];
  const { total } = shownRows(state, name);
  return filter !== '' && total > 0
    ? `None of ${formatCount(total)} matches "${filter}". ${capital(keyHere(state, 'back'))} clears the filter.`
    : tableOf(name).empty(state);
}

function titleSpans<Row>(placed: readonly Placed<Row>[], sort: State['view']['lists'][ListName]['sort']): Spans {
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
}

function rowSpans<Row>(row: Row, placed: readonly Placed<Row>[], state: State, look: RowLook): Spans {
  return [
    { text: `${look.selected ? '▸' : ' '}${look.marked ? '*' : ' '}`, tone: 'accent' },
    ...placed.flatMap(({ column, width, gap }): Span[] => {
      const cell = column.cell(row, state);
      const text = column.names === true ? cutMiddle(cell.text, width) : cell.text;
      return [{ text: ' '.repeat(gap) }, { text: fitted(text, width, column.align), tone: cell.tone }];
    }),
  ];
}

/** A row for screen readers: all columns with their titles, except those that change constantly. */
function spokenRow<Row>(row: Row, columns: readonly Column<Row>[], state: State, marked: boolean): Spans {
  const said = columns.flatMap((column, index) => {
    const { text } = column.cell(row, state);
    if (column.restless === true || text === '-') return [];
    return [index === 0 ? text : `${column.title} ${text}`];
  });
  return [{ text: `${marked ? 'marked: ' : ''}${said.join(', ')}` }];
}

/** Describes the filter, sort order and marks in the heading of a list. */
export function filterSpans<Name extends ListName>(state: State, name: Name): Spans {
  const { filter, sort, marks } = state.view.lists[name];
  const { rows, total } = shownRows<ListName>(state, name);
  const column = sort === null ? undefined : tableOf<ListName>(name).columns.find((each) => each.key === sort.column);
  return [
    ...(filter === ''
      ? []
      : [
          { text: `  /${filter}`, tone: 'accent' as const },
          { text: ` ${formatCount(rows.length)} of ${formatCount(total)}`, tone: 'dim' as const },
        ]),
    ...(marks.length === 0 ? [] : [{ text: `  * ${formatCount(marks.length)} selected`, tone: 'accent' as const }]),
    ...(column === undefined
      ? []
      : [{ text: `  by ${column.title}${sort?.descending === true ? ', descending' : ''}`, tone: 'dim' as const }]),
  ];
}

/**
 * Tells in the heading how many rows are hidden, and the key that shows them all. If `width` is too small for that, only the key.
 */
export function moreSpans(state: State, name: ListName, height: number, screen: Digit, width: number): Spans {
  const hidden = shownRows(state, name).rows.length - height;
  if (hidden <= 0) return [];
  const count = height === 0 ? 'show all' : `${formatCount(hidden)} more`;
  const fits = cells(`  … ${count} (key 3)`) <= width;
  return [
    { text: fits ? `  … ${count} (key ` : '  … (key ', tone: 'dim' },
    { text: keyFor(state.keymap, `screen-${screen}`), tone: 'key' },
    { text: ')', tone: 'dim' },
  ];
}
