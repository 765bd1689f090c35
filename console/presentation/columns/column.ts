/**
 * A column of a table, as data. Each column is defined once in this folder; the command line and the console choose the columns
 * that they show, and lay them out.
 */

import type { Phrase } from '../../../messaging/util/phrase.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { ColumnHead } from '../fit-columns.js';
import { formatCount, formatTime, positionPhrase } from '../format.js';
import { glyphs, type Level, type Tone } from '../tones.js';

export interface Cell extends Phrase {
  readonly tone?: Tone;
  /** The text for the command line, which scripts read: without a glyph or grouped digits. Default: `text`. */
  readonly plain?: string;
}

/** The properties of a column that do not depend on its rows. */
export interface ColumnLayout extends ColumnHead {
  readonly key: string;
  /** Title on the command line, where scripts may rely on it. Default: `title` in capitals. */
  readonly header?: string;
  readonly width: number;
  /** The width to which the column grows if there is room left once no text is cut. */
  readonly widthMax?: number;
  /** Whether the column holds names, which are cut so that they stay distinguishable. */
  readonly names?: boolean;
  /** Whether the value changes constantly. Screen readers skip such a column. */
  readonly restless?: boolean;
}

/** `Context` is the data that a cell needs besides its row, such as the time. */
export interface Column<Row, Context = unknown> extends ColumnLayout {
  readonly cell: (row: Row, context: Context) => Cell;
  /** The value to sort by; without it, the column cannot be sorted. */
  readonly by?: (row: Row, context: Context) => string | number;
}

export type Columns<Row, Context = unknown> = Readonly<Record<string, Omit<Column<Row, Context>, 'key'>>>;
type Keyed<All> = { readonly [Name in keyof All]: All[Name] & Pick<ColumnLayout, 'key'> };

/** Gives each column its name as its key. */
export function keyedByName<All extends Readonly<Record<string, object>>>(all: All): Keyed<All> {
  return Object.fromEntries(Object.entries(all).map(([key, column]) => [key, { key, ...column }])) as Keyed<All>;
}

/** The named columns, in the given order. */
export function pickColumns<All, Key extends keyof All>(all: All, keys: readonly Key[]): readonly All[Key][] {
  return keys.map((key) => all[key]);
}

export const positionColumn: Column<{ readonly position: Position | null }> = {
  key: 'position',
  title: 'Position',
  width: 10,
  widthMax: 16,
  align: 'right',
  cell: (row) => positionPhrase(row.position),
  by: (row) => row.position?.index ?? -1,
};

export const none: Cell = { text: '-', tone: 'dim' };

export function numberCell(value: number | null | undefined, tone?: Tone): Cell {
  return value === null || value === undefined ? none : { text: formatCount(value), plain: String(value), tone };
}

/** A state with the glyph of its level, such as `● online`. */
export function stateCell(level: Level, word: string, tone: Tone = level): Cell {
  return { text: `${glyphs[level]} ${word}`, plain: word, tone };
}

/** The cell and the order of a column that is sorted by the text that it shows. */
export function sortedText<Row>(by: (row: Row) => string, tone?: Tone) {
  return { by, cell: (row: Row): Cell => ({ text: by(row), tone }) };
}

/** The cell and the order of a column that shows a number in some format. A row without one is sorted first. */
export function sortedNumber<Row>(
  read: (row: Row) => number | undefined,
  format: (value: number) => string,
  tone?: Tone,
) {
  const cellOf = (value?: number): Cell => (value === undefined ? none : { text: format(value), tone });
  return { by: (row: Row) => read(row) ?? -1, cell: (row: Row) => cellOf(read(row)) };
}

/** Omits the year, which is the only part that an operator does not need. */
export const dayAndTimeColumn: Column<{ readonly at: number }> = {
  key: 'at',
  title: 'Time',
  width: 14,
  cell: ({ at }) => ({ text: formatTime(at).slice(5), tone: 'dim' }),
  by: ({ at }) => at,
};
