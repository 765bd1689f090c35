/** Finds the header of a table, and the meaning of each column. The header need not be the first row. */
import { documentFields, specFields } from '../../messaging/wire/schemas/model.js';
import { nearest } from '../formats/suggest.js';
import { firstRow } from './csv.js';

export const separators = { ',': 'commas', ';': 'semicolons', '\t': 'tabs' } as const;
type Separator = keyof typeof separators;

/** The field that a column contains. */
export type Meaning =
  | { readonly what: 'kind' | 'id' | 'name' }
  | { readonly what: 'field'; readonly field: string }
  | { readonly what: 'tag'; readonly key: string };

export interface Header {
  readonly line: number;
  /** Position in the text at which the header begins. */
  readonly offset: number;
  readonly separator: Separator;
  readonly titles: readonly string[];
  readonly meanings: readonly (Meaning | null)[];
  /** Number of columns that have a meaning. */
  readonly known: number;
  /** The line number of an earlier row that could also be a header. The rows below that line would be lost. */
  readonly rivalLine?: number | undefined;
}

/** Number of lines that are searched for the header, which may follow a title, a date or an author. */
const headerRowsMax = 20;
/** Each candidate row is parsed from only this many characters, extended to the end of the line. */
const searchedCharacters = 65_536;

const allFields = [...new Set(Object.values(specFields).flatMap(Object.keys))];
const simplified = (title: string): string => title.toLowerCase().replaceAll(/[\s_-]/g, '');
const words: ReadonlyMap<string, Meaning> = new Map<string, Meaning>([
  ...(['kind', 'id', 'name'] as const).map((what) => [what, { what }] as const),
  ...allFields.map((field) => [simplified(field), { what: 'field', field }] as const),
  ...Object.values(documentFields).map((field) => [simplified(titleOfField(field)), { what: 'field', field }] as const),
]);

/**
 * The column title for a field. A field with nested JSON gets the suffix "(JSON)", because many spreadsheets have an
 * unrelated column "data".
 */
export function titleOfField(field: string): string {
  return Object.values(documentFields).includes(field) ? `${field} (JSON)` : field;
}

function meaningOf(title: string): Meaning | null {
  const [, key] = /^tags?[.:\s]\s*([A-Za-z0-9_.:/-]{1,128})$/i.exec(title) ?? [];
  return key === undefined ? (words.get(simplified(title)) ?? null) : { what: 'tag', key };
}

/** An ignored column whose title is probably a misspelling of `meant`. */
export interface MisspeltColumn {
  readonly at: number;
  readonly meant: string;
}

/**
 * Finds the ignored columns whose title resembles `name`, a tag or a field of this kind, unless the table also has the correct
 * column.
 */
export function misspeltColumns({ titles, meanings }: Header, kind: string): readonly MisspeltColumn[] {
  const document = documentFields[kind];
  const read = ['name', ...Object.keys(specFields[kind] ?? {}), ...(document ? [titleOfField(document)] : [])];
  const present = new Set(meanings.map((meaning) => JSON.stringify(meaning)));
  const meantBy = (title: string): string | undefined => {
    if (simplified(title) === document) return titleOfField(document);
    const [, prefix = '', key] = /^([a-z]+)[._:-]([\w.:/-]{1,128})$/i.exec(title) ?? [];
    return isSlipOf(prefix, 'tags') ? `tags.${key}` : read.find((each) => isSlipOf(title, each));
  };
  return titles.flatMap((title, at) => {
    const meant = meanings[at] === null ? meantBy(title) : undefined;
    return meant === undefined || present.has(JSON.stringify(meaningOf(meant))) ? [] : { at, meant };
  });
}

/** A different first letter usually makes another word, as with `host` and `cost`. */
function isSlipOf(written: string, title: string): boolean {
  const [given, word] = [simplified(written), simplified(title)];
  return given[0] === word[0] && nearest(given, [word]) !== undefined;
}

/** Interprets these cells as a header. Returns null if there is neither a name column nor an id column. */
export function columnsOf(cells: readonly string[]): Pick<Header, 'titles' | 'meanings' | 'known'> | null {
  // Remove invisible characters, which are common in text that is copied from a web page.
  const titles = cells.map((cell) => cell.replaceAll(/\p{Cf}/gu, '').trim());
  const meanings = titles.map(meaningOf);
  if (!meanings.some((meaning) => meaning?.what === 'name' || meaning?.what === 'id')) return null;
  return { titles, meanings, known: meanings.filter((meaning) => meaning !== null).length };
}

/**
 * Finds the header, which is the first row with two known columns, or failing that the first row with one. Returns null
 * if the text is not a table of entities.
 */
export function findHeader(text: string): Header | null {
  let best: Header | null = null;
  let rivalLine: number | undefined;
  let offset = 0;
  for (let line = 1; line <= headerRowsMax; line += 1) {
    const end = text.indexOf('\n', offset + searchedCharacters);
    const rest = text.slice(offset, end < 0 ? undefined : end);
    for (const separator of Object.keys(separators) as Separator[]) {
      const columns = columnsOf(firstRow(rest, separator));
      if (columns !== null && columns.known > (best?.known ?? 0))
        best = { ...columns, line, offset, separator, rivalLine };
    }
    if (best !== null && best.line < line && mayBeEntity(firstRow(rest.split('\n', 1).join(), best.separator)))
      rivalLine = best.line;
    const isWhole = best?.titles.filter((title) => title !== '').length === best?.known;
    offset = text.indexOf('\n', offset) + 1;
    if (offset === 0 || (best !== null && (best.known >= 2 || isWhole))) break;
  }
  return best;
}

/** The usual labels in a title block, in English and German. */
const label = /^(?:date|datum|stand|author|autor|owner|title|titel|version|created|erstellt|exported|updated)\b|:$/i;

/** Whether a row is neither empty, nor a sentence, nor a labelled value such as `Date,2026-01-05`. */
function mayBeEntity(cells: readonly string[]): boolean {
  const [first, ...others] = cells.map((cell) => cell.trim()).filter((cell) => cell !== '');
  return first !== undefined && !label.test(first) && (others.length > 0 || !first.includes(' '));
}

/** Recognises a table by a header with at least two known columns. */
export function isTable(text: string): boolean {
  return (findHeader(text)?.known ?? 0) >= 2;
}

/** A key that a title of the form `tags.KEY` may have, as near to `title` as possible. */
export function tagKeyFor(title: string): string {
  const words = title
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .match(/[\w.:/-]+/g);
  return words?.join('-').slice(0, 128) ?? 'KEY';
}
