/**
 * Reads and writes tables like spreadsheets do: cells separated by commas, semicolons or tabs, and quoted as in RFC 4180.
 * Spreadsheets turn texts that look like numbers, dates or formulas into those. An apostrophe at the beginning prevents this; it
 * is written here, and removed when reading.
 */
import { invalidImport } from './invalid-import.js';

export interface Row {
  /** Number of the row's first line, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** Skips rows without any text. @throws QuorateError `import-invalid` if a quote is not closed */
export function* readRows(text: string, separator: string, where: string): Generator<Row> {
  const cell = new RegExp(`(?:"([^"]*(?:""[^"]*)*)"|([^${separator}\\n]*))(${separator}|\\n|$)`, 'y');
  let line = 1;
  let cells: string[] = [];
  let begins = line;
  while (cell.lastIndex < text.length || cells.length > 0) {
    const [, quoted, plain = '', end] = cell.exec(text) ?? [];
    if (plain.startsWith('"'))
      throw invalidImport(
        `${where}: line ${line}: a quote is not closed, or text follows it`,
        'Write a quote within quotes twice: "".',
      );
    cells.push(quoted?.replaceAll('""', '"') ?? plain);
    if (quoted?.includes('\n') === true) line += quoted.split('\n').length - 1;
    if (end === separator) continue;
    if (cells.some((each) => each.trim() !== '')) yield { line: begins, cells };
    cells = [];
    line += 1;
    begins = line;
    if (end === '') return;
  }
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
  return `${cells.map((cell) => (/[",;\t\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(',')}\r\n`;
}

/** A cell that every spreadsheet shows as this text. */
export function textCell(text: string): string {
  return isMistaken(text) ? `'${text}` : text;
}

const months =
  /^(?:jan|feb|m[aä]r|apr|avr|abr|ma[iy]|ju[iln]|aug|ago|ao[uû]|sep|o[ck]t|nov|de[cz]|d[eé]c)\p{L}*[\s./-]*\d/iu;

/** Whether a spreadsheet would change or lose the text. This includes texts that begin with an apostrophe themselves. */
function isMistaken(text: string): boolean {
  if (text.startsWith("'")) return isMistaken(text.slice(1));
  return (
    text === '' ||
    text !== text.trim() ||
    /^[=+\-@\d.,$€£%(]/u.test(text) ||
    /^(?:true|false)$/i.test(text) ||
    months.test(text)
  );
}
