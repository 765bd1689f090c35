/**
 * Reads and writes tables as spreadsheets do: cells are separated by commas, semicolons or tabs, and quoted as in RFC
 * 4180. Spreadsheets convert text that looks like a number, a date or a formula. A leading apostrophe prevents this, so
 * it is added when writing and removed when reading.
 */

import { CsvError, type Options, parse } from 'csv-parse/sync';
import { tryOr } from '../../messaging/util/try-or.js';
import { invalidImport } from './invalid-import.js';

export interface Row {
  /** Number of the row's first line, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** In a cell that does not begin with a quote, quotes are ordinary text, as in `19" rack` and `="0815"`. */
const dialect: Options = { record_delimiter: '\n', relax_column_count: true, relax_quotes: true, ltrim: true };

/** The cells of the row with which `text` begins; empty if it is not a row with this separator. */
export function firstRow(text: string, separator: string): readonly string[] {
  return tryOr(() => parse(text, { ...dialect, delimiter: separator, to: 1 })[0] ?? [], []);
}

/**
 * Calls `take` with each row that is not empty. `firstLine` is the line number in the file at which `text` begins.
 * @throws QuorateError `import-invalid` if a quote is not closed
 */
export function readRows(
  text: string,
  { separator, where, firstLine }: { readonly separator: string; readonly where: string; readonly firstLine: number },
  take: (row: Row) => void,
): void {
  let line = firstLine;
  const badQuote = (): Error =>
    invalidImport(
      `${where}: line ${line}: a quote is not closed, or text follows it`,
      'Inside a quoted cell, write each quote twice: "".',
    );
  const onRecord = (wrapped: unknown): null => {
    // With `raw`, the library wraps each record, which its types do not express.
    const { record: cells, raw } = wrapped as { readonly record: readonly string[]; readonly raw: string };
    if (hasTextAfterQuote(cells, raw)) throw badQuote();
    if (cells.some((cell) => cell.trim() !== '')) take({ line, cells });
    for (const cell of cells) if (cell.includes('\n')) line += cell.split('\n').length - 1;
    line += 1;
    return null;
  };
  try {
    parse(text, { ...dialect, delimiter: separator, raw: true, on_record: onRecord });
  } catch (error) {
    throw error instanceof CsvError ? badQuote() : error;
  }
}

/**
 * Detects a cell such as `"a"b`. With `relax_quotes`, the library accepts such a cell, and returns it with its quotes.
 */
function hasTextAfterQuote(cells: readonly string[], raw: string): boolean {
  let from = 0;
  for (const cell of cells.filter((each) => each.startsWith('"'))) {
    from = raw.indexOf(quoted(cell), from) + 1;
    if (from === 0) return true;
  }
  return false;
}

function quoted(cell: string): string {
  return `"${cell.replaceAll('"', '""')}"`;
}

/** Besides the apostrophe, the other common way to mark a cell as text: ="0815". */
const formulaOfText = /^="(.*)"$/su;

/** The text of a cell; undefined if it is empty. */
export function textIn(cell: string | undefined): string | undefined {
  if (cell?.startsWith("'") === true && needsSpreadsheetEscape(cell.slice(1))) return cell.slice(1);
  const text = cell?.trim() ?? '';
  return formulaOfText.exec(text)?.[1]?.replaceAll('""', '"') ?? (text === '' ? undefined : text);
}

export function writeRow(cells: readonly string[]): string {
  return `${cells.map((cell) => (/[",;\t\n]/.test(cell) ? quoted(cell) : cell)).join(',')}\r\n`;
}

/** A cell that every spreadsheet shows as this text. */
export function textCell(text: string): string {
  return needsSpreadsheetEscape(text) ? `'${text}` : text;
}

/**
 * Matches the placeholders that spreadsheets save for a failed formula (in English and German) or for a cell that is
 * too narrow.
 */
export const formulaError = /^(?:#N\/A|#NV|#NAME\?|#DIV\/0!|#[A-ZÜ]{3,9}!|#{3,}|Err:5\d\d)$/;

const months =
  /^(?:jan|feb|m[aä]r|apr|avr|abr|ma[iy]|ju[iln]|aug|ago|ao[uû]|sep|o[ck]t|nov|de[cz]|d[eé]c)\p{L}*[\s./-]*\d/iu;

/** Whether a spreadsheet would change or lose the text. This includes texts that begin with an apostrophe themselves. */
function needsSpreadsheetEscape(given: string): boolean {
  const text = given.replace(/^'+/, '');
  return (
    text === '' ||
    text !== text.trim() ||
    /^[=+\-@\d.,$€£%(]/u.test(text) ||
    /^(?:true|false)$/i.test(text) ||
    months.test(text) ||
    formulaError.test(text)
  );
}
