/** A list as a screen draws it: texts and layout, without the type of its rows and without the rest of the state. */
import type { Cell, ColumnLayout } from '../../../presentation/columns/column.js';
import type { ListName, ListView, State } from '../state.js';
import { columnsOf, cursorOf, marksOf, selectedRow, shownRows, tableOf } from './rows.js';

export interface ShownRow {
  readonly id: string;
  /** The cell in the column with this index. */
  readonly cell: (column: number) => Cell;
}

export interface ShownList {
  readonly columns: readonly ColumnLayout[];
  readonly view: ListView;
  readonly cursor: number;
  readonly hasSelection: boolean;
  /** Number of rows that pass the filter, and of all rows. */
  readonly count: number;
  readonly total: number;
  /** Returns the visible rows. Only these are turned into text, because a list may have thousands of rows. */
  readonly slice: (from: number, count: number) => readonly ShownRow[];
  /** Text for a list without rows. */
  readonly empty: string;
  /** Text for a filter without a result, if some rows were not searched. */
  readonly unsearched: string | null;
}

export function shownList(state: State, name: ListName): ShownList {
  const table = tableOf<ListName>(name);
  const columns = columnsOf<ListName>(state, name);
  const { rows, total } = shownRows<ListName>(state, name);
  return {
    columns,
    view: { ...state.view.lists[name], marks: marksOf(state, name) },
    hasSelection: selectedRow(state, name) !== null,
    cursor: cursorOf(state, name),
    count: rows.length,
    total,
    slice: (from, count) =>
      rows.slice(from, from + count).map((row) => ({
        id: table.id(row),
        cell: (column) => columns[column]?.cell(row, state) ?? { text: '' },
      })),
    empty: table.empty(state),
    unsearched: table.unsearched?.(state) ?? null,
  };
}
