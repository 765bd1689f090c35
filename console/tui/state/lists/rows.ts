/** The rows of a list after filtering and sorting, the cursor, and the visible part. */

import type { Column } from '../../../presentation/columns/column.js';
import { byText } from '../../../presentation/format.js';
import { type ListName, type ListView, type State, withList } from '../state.js';
import { matcher, splitFilter } from './search.js';
import { type RowOf, type Table, tables } from './tables.js';

interface Shown<Row = unknown> {
  readonly rows: readonly Row[];
  readonly total: number;
}

interface Memo {
  readonly from: readonly unknown[];
  readonly filter: string;
  readonly sort: ListView['sort'];
  readonly shown: Shown;
}

/** Caches the last result of each list, because filtering and sorting ten thousand rows for every frame is slow. */
const memos = new Map<ListName, Memo>();

export function tableOf<Name extends ListName>(name: Name): Table<RowOf<Name>> {
  // The name determines the table's type, but TypeScript cannot infer that from an index.
  return tables[name] as unknown as Table<RowOf<Name>>;
}

/** The columns of a list; those of the model depend on the kind, and on the tags that the operator has chosen. */
export function columnsOf<Name extends ListName>(state: State, name: Name): readonly Column<RowOf<Name>, State>[] {
  const { columns } = tableOf(name);
  return typeof columns === 'function' ? columns(state) : columns;
}

export function shownRows<Name extends ListName>(state: State, name: Name): Shown<RowOf<Name>> {
  const table = tableOf(name);
  const { filter, sort } = state.view.lists[name];
  const from = table.rows(state);
  const memo = memos.get(name);
  if (memo !== undefined && memo.from === from && memo.filter === filter && memo.sort === sort) {
    return memo.shown as Shown<RowOf<Name>>;
  }
  const shown = {
    rows: sorted(state, columnsOf(state, name), filtered(state, table, from, filter), sort),
    total: from.length,
  };
  memos.set(name, { from, filter, sort, shown });
  return shown;
}

function filtered<Row>(state: State, table: Table<Row>, rows: readonly Row[], filter: string): readonly Row[] {
  const { selectors, words } = splitFilter(filter);
  const kept = table.select?.(rows, selectors) ?? rows;
  const matches = matcher(table.select === undefined ? filter : words.join(' '));
  return matches === null ? kept : kept.filter((row) => matches(table.search(row, state)));
}

function sorted<Row>(
  state: State,
  columns: readonly Column<Row, State>[],
  rows: readonly Row[],
  sort: ListView['sort'],
): readonly Row[] {
  const by = sort === null ? undefined : columns.find((column) => column.key === sort.column)?.by;
  if (by === undefined || sort === null) return rows;
  const sign = sort.descending ? -1 : 1;
  return rows
    .map((row, order) => ({ row, order, value: by(row, state) }))
    .sort((a, b) => sign * compared(a.value, b.value) || a.order - b.order)
    .map((each) => each.row);
}

function compared(a: string | number, b: string | number): number {
  return typeof a === 'number' && typeof b === 'number' ? a - b : byText(String(a), String(b));
}

/**
 * Row number of the cursor. It follows the selected row if that row still exists, and otherwise stays at the same
 * index.
 */
export function cursorOf<Name extends ListName>(state: State, name: Name): number {
  const { rows } = shownRows(state, name);
  const { id, index } = state.view.lists[name];
  if (id === null || rows.length === 0) return 0;
  const table = tableOf(name);
  const near = rows[index];
  if (near !== undefined && table.id(near) === id) return index;
  const found = rows.findIndex((row) => table.id(row) === id);
  return found === -1 ? Math.min(index, rows.length - 1) : found;
}

/** Null if the chosen row has disappeared, so that a key never acts on the row that has moved into its place. */
export function selectedRow<Name extends ListName>(state: State, name: Name): RowOf<Name> | null {
  const row = shownRows(state, name).rows[cursorOf(state, name)];
  const { id } = state.view.lists[name];
  return row !== undefined && (id === null || id === tableOf(name).id(row)) ? row : null;
}

/** The marks of the rows that still exist. */
export function marksOf(state: State, name: ListName): readonly string[] {
  const { marks } = state.view.lists[name];
  if (marks.length === 0) return marks;
  const table = tableOf(name);
  const ids = new Set(table.rows(state).map((row) => table.id(row)));
  return marks.filter((id) => ids.has(id));
}

/** Selects the first row if the chosen one is gone because the operator has asked for other rows. */
export function withSelection(state: State, name: ListName | null): State {
  if (name === null || selectedRow(state, name) !== null) return state;
  return withList(state, name, { id: null, index: 0 });
}

/** Ties the cursor to its row before new rows arrive, so that a key acts on the row that the operator saw. */
export function pinCursor(state: State, name: ListName): State {
  const row = state.view.lists[name].id === null ? selectedRow(state, name) : null;
  return row === null ? state : withList(state, name, { id: tableOf(name).id(row) });
}

/** First visible row, chosen so that the cursor is visible and no space is wasted. */
export function topOf(top: number, cursor: number, count: number, height: number): number {
  const least = Math.max(0, cursor - height + 1);
  const most = Math.min(cursor, Math.max(0, count - height));
  return Math.max(0, Math.min(Math.max(top, least), Math.max(least, most)));
}

/** Moves the cursor to row `index`, or to the nearest existing row. */
export function withCursor<Name extends ListName>(state: State, name: Name, index: number, height: number): ListView {
  const { rows } = shownRows(state, name);
  const table = tableOf(name);
  const at = Math.max(0, Math.min(index, rows.length - 1));
  const row = rows[at];
  const id = row === undefined || (at === 0 && table.follows) ? null : table.id(row);
  return { ...state.view.lists[name], index: at, id, top: topOf(state.view.lists[name].top, at, rows.length, height) };
}

/** Cycles to the next sortable column. After the last column it returns null, which is the list's default order. */
export function nextSort(state: State, name: ListName): ListView['sort'] {
  const { sort } = state.view.lists[name];
  const keys = columnsOf(state, name)
    .filter((column) => column.by !== undefined)
    .map((column) => column.key);
  const at = sort === null ? -1 : keys.indexOf(sort.column);
  const key = keys[at + 1];
  return key === undefined ? null : { column: key, descending: false };
}
