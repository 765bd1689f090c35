/**
 * Rows marked by the operator. `y` copies them and `w` writes them to a file. Without marks, `y` copies the row under
 * the cursor and `w` writes the whole list.
 */

import { wallTime } from '../../../../messaging/util/steady-time.js';
import { clockStamp, plural } from '../../../presentation/format.js';
import { flashed } from '../input/navigation.js';
import { marksMax, savedRowsMax } from '../limits.js';
import type { Step } from '../messages.js';
import { type ListName, type State, withList } from '../state.js';
import type { FoldedRow } from './folded-events.js';
import { cursorOf, marksOf, selectedRow, shownRows, tableOf, withCursor } from './rows.js';

export function toggleMark(state: State, list: ListName, height: number): Step<State> {
  const row = selectedRow(state, list);
  if (row === null) return [state, []];
  const id = tableOf<ListName>(list).id(row);
  const marks = marksOf(state, list);
  const isMarked = marks.includes(id);
  if (!isMarked && marks.length >= marksMax)
    return flashed(state, 'info', `No more than ${plural(marksMax, 'row')} can be selected.`);
  const moved = withCursor(state, list, cursorOf(state, list) + 1, height);
  // Moving the cursor also stops the list from following its newest row, which would scroll the marked rows out of
  // view.
  const changed = { ...moved, marks: isMarked ? marks.filter((each) => each !== id) : [...marks, id] };
  return [withList(state, list, changed), []];
}

/** The values of marked rows that still exist. */
export function markedValues(state: State, list: ListName): readonly unknown[] {
  const marks = new Set(state.view.lists[list].marks);
  if (marks.size === 0) return [];
  const table = tableOf<ListName>(list);
  return valuesOf(shownRows<ListName>(state, list).rows.filter((row) => marks.has(table.id(row))));
}

/** A folded row stands for all of its events, each of which is taken once even if it is listed as well. */
function valuesOf(rows: readonly unknown[]): readonly unknown[] {
  return [...new Set(rows.flatMap((row) => (isFolded(row) ? row.parts.map(saidBy) : [saidBy(row)])))];
}

function isFolded(row: unknown): row is Required<FoldedRow> {
  return typeof row === 'object' && row !== null && 'parts' in row;
}

/** The controllers' original data, without the fields that the console added to the row. */
export function saidBy(row: unknown): unknown {
  if (typeof row !== 'object' || row === null) return row;
  if ('event' in row) return row.event;
  if ('member' in row) return { ...row, member: undefined };
  if ('incident' in row) return row.incident;
  if ('record' in row && typeof row.record === 'object' && row.record !== null && 'status' in row.record)
    return row.record.status;
  return row;
}

/** Writes a new file with one JSON document per line. */
export function saveRows(state: State, list: ListName): Step<State> {
  const marked = markedValues(state, list);
  const values = marked.length > 0 ? marked : valuesOf(shownRows<ListName>(state, list).rows.slice(0, savedRowsMax));
  if (values.length === 0) return flashed(state, 'info', 'There is no row to write to a file.');
  const name = list.replace('overview.', '');
  const fileName = `quorate-${state.cluster}-${name}-${clockStamp(wallTime(state))}.jsonl`;
  const text = `${values.map((value) => JSON.stringify(value)).join('\n')}\n`;
  return flashed(state, 'info', `Writing ${plural(values.length, 'row')} to ${fileName} ...`, [
    { type: 'save', fileName, text },
  ]);
}
