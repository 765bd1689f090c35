/** Shows the change of a text of several lines as a unified diff. Pure. */
import { diffArrays } from 'diff';
import { visibleLine } from '../../util/escapes.js';
import { plural } from '../../util/words.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';

/** One field that a change affects; a missing value is undefined. */
export interface FieldChange {
  readonly field: string;
  readonly before: unknown;
  readonly after: unknown;
}

export interface TextChange extends FieldChange {
  readonly before: string | undefined;
  readonly after: string | undefined;
}

interface Row {
  readonly mark: ' ' | '-' | '+';
  /** Includes the line feed, if there is one. */
  readonly line: string;
  /** Numbers of the old and the new lines that precede this row. */
  readonly oldAt: number;
  readonly newAt: number;
}

interface Anchor extends Pick<Row, 'oldAt' | 'newAt'> {
  readonly previous: Anchor | undefined;
}

const contextLines = 2;
/** The search takes quadratic time. If more lines than this have moved, the texts are first aligned at their unique lines. */
const movedLinesMax = 60;

export function differs({ before, after }: FieldChange): boolean {
  if (typeof before !== 'object' || typeof after !== 'object') return before !== after;
  return canonicalJson(before) !== canonicalJson(after);
}

const isNested = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Whether the value is, or contains, a text of several lines. */
export function hasLines(value: unknown): boolean {
  return isNested(value) ? Object.values(value).some(hasLines) : typeof value === 'string' && value.includes('\n');
}

export function isTextChange(change: FieldChange): change is TextChange {
  const sides = [change.before, change.after];
  return sides.every((side) => side === undefined || typeof side === 'string') && sides.some(hasLines);
}

/** Splits a change of nested data, so that each text of several lines is a change of its own. */
export function splitAtTexts(change: FieldChange): readonly FieldChange[] {
  const { field, before, after } = change;
  if (isTextChange(change) || !hasLines([before, after])) return [change];
  const isSameType = isNested(before) && isNested(after) && Array.isArray(before) === Array.isArray(after);
  if (!isSameType && before !== undefined && after !== undefined)
    return [
      { ...change, after: undefined },
      { ...change, before: undefined },
    ].flatMap(splitAtTexts);
  return innerChanges(field, before ?? {}, after ?? {}).flatMap(splitAtTexts);
}

/** The changes between two maps or two lists, by key. */
export function innerChanges(field: string, before: object, after: object): readonly FieldChange[] {
  const was = new Map(Object.entries(before));
  const is = new Map(Object.entries(after));
  const keys = [...new Set([...was.keys(), ...is.keys()])];
  return keys.map((key) => ({ field: `${field}.${key}`, before: was.get(key), after: is.get(key) })).filter(differs);
}

/**
 * Returns a summary such as `+3 -1 lines`, and lines that are safe to print.
 * @param changedMax number of changed lines to show; a last line counts the others
 */
export function lineDiff(
  { before = '', after = '' }: TextChange,
  changedMax = Infinity,
): { readonly summary: string; readonly lines: readonly string[] } {
  const rows = rowsOf(linesOf(before), linesOf(after));
  const changed = rows.filter(({ mark }) => mark !== ' ');
  const added = changed.filter(({ mark }) => mark === '+').length;
  const firstHidden = changed[changedMax];
  const shown = firstHidden === undefined ? rows : rows.slice(0, rows.indexOf(firstHidden));
  const lines = hunksOf(shown).flatMap(hunkLines);
  if (firstHidden !== undefined) lines.push(`… and ${plural(changed.length - changedMax, 'more changed line')}`);
  return { summary: `+${added} -${changed.length - added} lines`, lines };
}

const linesOf = (text: string): readonly string[] => text.match(/[^\n]*\n|[^\n]+/g) ?? [];

/** Aligns two sequences by their contents. */
export function rowsOf(was: readonly string[], is: readonly string[]): readonly Row[] {
  const rows: Row[] = [];
  let oldAt = 0;
  let newAt = 0;
  // The final undefined matches the end of both texts.
  for (const kept of [...(commonLines(was, is) ?? alignedLines(was, is)), undefined]) {
    for (; was[oldAt] !== kept; oldAt += 1) rows.push({ mark: '-', line: was[oldAt] ?? '', oldAt, newAt });
    for (; is[newAt] !== kept; newAt += 1) rows.push({ mark: '+', line: is[newAt] ?? '', oldAt, newAt });
    if (kept !== undefined) rows.push({ mark: ' ', line: kept, oldAt, newAt });
    oldAt += 1;
    newAt += 1;
  }
  return rows;
}

/** Lines that only one text has are left out of the search, so that a change of all line ends is quick. */
function commonLines(was: readonly string[], is: readonly string[]): readonly string[] | undefined {
  const [inOld, inNew] = [new Set(was), new Set(is)];
  const parts = diffArrays(
    was.filter((line) => inNew.has(line)),
    is.filter((line) => inOld.has(line)),
    { maxEditLength: movedLinesMax },
  );
  return parts?.flatMap(({ added, removed, value }) => (added || removed ? [] : value));
}

/** Keeps the longest series of unique lines that both texts have in the same order, and searches only between those. */
function alignedLines(was: readonly string[], is: readonly string[]): readonly string[] {
  const inNew = uniquePlaces(is);
  // The last anchor of the best series of each length.
  const ends: Anchor[] = [];
  for (const [line, oldAt] of uniquePlaces(was)) {
    const newAt = inNew.get(line) ?? -1;
    if (oldAt < 0 || newAt < 0) continue;
    const length = ends.findLastIndex((end) => end.newAt < newAt) + 1;
    ends[length] = { oldAt, newAt, previous: ends[length - 1] };
  }
  const parts: (readonly string[])[] = [];
  for (
    let anchor: Anchor | undefined = { oldAt: was.length, newAt: is.length, previous: ends.at(-1) };
    anchor;
    anchor = anchor.previous
  ) {
    const { oldAt = -1, newAt = -1 } = anchor.previous ?? {};
    const between = commonLines(was.slice(oldAt + 1, anchor.oldAt), is.slice(newAt + 1, anchor.newAt));
    parts.push(was.slice(anchor.oldAt, anchor.oldAt + 1), between ?? []);
  }
  return parts.reverse().flat();
}

/** The index of each line; -1 for one that occurs several times. */
function uniquePlaces(lines: readonly string[]): ReadonlyMap<string, number> {
  const places = new Map<string, number>();
  for (const [at, line] of lines.entries()) places.set(line, places.has(line) ? -1 : at);
  return places;
}

function hunksOf(rows: readonly Row[]): readonly (readonly Row[])[] {
  const ranges: { from: number; to: number }[] = [];
  for (const [at, { mark }] of rows.entries()) {
    if (mark === ' ') continue;
    const last = ranges.at(-1);
    const range = { from: Math.max(0, at - contextLines), to: at + contextLines + 1 };
    if (last !== undefined && range.from <= last.to) last.to = range.to;
    else ranges.push(range);
  }
  return ranges.map(({ from, to }) => rows.slice(from, to));
}

function hunkLines(rows: readonly Row[]): readonly string[] {
  const range = (other: Row['mark'], preceding = 0): string => {
    const count = rows.filter(({ mark }) => mark !== other).length;
    return `${count === 0 ? preceding : preceding + 1},${count}`;
  };
  const lines = [`@@ -${range('+', rows[0]?.oldAt)} +${range('-', rows[0]?.newAt)} @@`];
  for (const { mark, line } of rows) {
    if (line.endsWith('\n')) lines.push(mark + visibleLine(line.slice(0, -1)));
    else lines.push(mark + visibleLine(line), '\\ No newline at end of text');
  }
  return lines;
}
