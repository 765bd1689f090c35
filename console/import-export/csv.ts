/**
 * Reads and writes tables like spreadsheets do: cells separated by commas, semicolons or tabs, and quoted as in RFC 4180.
 * Spreadsheets turn texts that look like numbers, dates or formulas into those. An apostrophe at the beginning prevents this; it
 * is written here, and removed when reading.
 */
import { CsvError, type Options, parse } from 'csv-parse/sync';
import { invalidImport } from './invalid-import.js';

export interface Row {
  /** Number of the row's first line, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** Quotes within a cell that does not begin with one are text, as in `19" rack` and `="0815"`. */
const dialect: Options = { record_delimiter: '\n', relax_column_count: true, relax_quotes: true, ltrim: true };

/** The cells of the row with which `text` begins; empty if it is not a row with this separator. */
export function firstRow(text: string, separator: string): readonly string[] {
  try {
    return parse(text, { ...dialect, delimiter: separator, to: 1 })[0] ?? [];
  } catch {
    return [];
  }
}

/**
 * Calls `take` with each row that has any text. `text` begins with the line `firstLine` of its file.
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
      'Write a quote within quotes twice: "".',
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

/** With `relax_quotes`, the library accepts `"a"b` too, and returns it with its quotes. */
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

/** Another common way to mark text: ="0815". */
const formulaOfText = /^="(.*)"$/su;

/** The text of a cell; undefined if it is empty. */
export function textIn(cell: string | undefined): string | undefined {
  if (cell?.startsWith("'") === true && isMistaken(cell.slice(1))) return cell.slice(1);
  const text = cell?.trim() ?? '';
  return formulaOfText.exec(text)?.[1]?.replaceAll('""', '"') ?? (text === '' ? undefined : text);
}

export function writeRow(cells: readonly string[]): string {
  return `${cells.map((cell) => (/[",;\t\n]/.test(cell) ? quoted(cell) : cell)).join(',')}\r\n`;
}

/** A cell that every spreadsheet shows as this text. */
export function textCell(text: string): string {
  return isMistaken(text) ? `'${text}` : text;
}

/** What spreadsheets save in the place of a formula that has failed, in English and German, or of a cell that is too narrow. */
export const formulaError = /^(?:#N\/A|#NV|#NAME\?|#DIV\/0!|#[A-ZÜ]{3,9}!|#{3,}|Err:5\d\d)$/;

const months =
  /^(?:jan|feb|m[aä]r|apr|avr|abr|ma[iy]|ju[iln]|aug|ago|ao[uû]|sep|o[ck]t|nov|de[cz]|d[eé]c)\p{L}*[\s./-]*\d/iu;

/** Whether a spreadsheet would change or lose the text. This includes texts that begin with an apostrophe themselves. */
function isMistaken(given: string): boolean {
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
