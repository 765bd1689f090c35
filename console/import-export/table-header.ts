/** Finds the header of a table, and the meaning of each column. The header need not be the first row. */
import { documentFields, specFields } from '../../messaging/schemas/model.js';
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
  /** The line of an earlier row that could be a header too, with rows below it that would be lost. */
  readonly rivalLine?: number | undefined;
}

/** The header may follow a title, a date or an author. */
const headerRowsMax = 20;
/** Only this much text, up to the end of its last line, is searched for each row. */
const searchedCharacters = 65_536;

const allFields = [...new Set(Object.values(specFields).flatMap(Object.keys))];
const simplified = (title: string): string => title.toLowerCase().replaceAll(/[\s_-]/g, '');
const words: ReadonlyMap<string, Meaning> = new Map<string, Meaning>([
  ...(['kind', 'id', 'name'] as const).map((what) => [what, { what }] as const),
  ...allFields.map((field) => [simplified(field), { what: 'field', field }] as const),
  ...Object.values(documentFields).map((field) => [simplified(titleOfField(field)), { what: 'field', field }] as const),
]);

/** Many spreadsheets have a column "data" of their own, so the title of a field with nested JSON says so. */
export function titleOfField(field: string): string {
  return Object.values(documentFields).includes(field) ? `${field} (JSON)` : field;
}

function meaningOf(title: string): Meaning | null {
  const [, key] = /^tags?[.:\s]\s*([A-Za-z0-9_.:/-]{1,128})$/i.exec(title) ?? [];
  return key === undefined ? (words.get(simplified(title)) ?? null) : { what: 'tag', key };
}

/** The columns that these cells would define; null if none of them names the entities. */
export function columnsOf(cells: readonly string[]): Pick<Header, 'titles' | 'meanings' | 'known'> | null {
  // Invisible characters come with text that is copied from a web page.
  const titles = cells.map((cell) => cell.replaceAll(/\p{Cf}/gu, '').trim());
  const meanings = titles.map(meaningOf);
  if (!meanings.some((meaning) => meaning?.what === 'name' || meaning?.what === 'id')) return null;
  return { titles, meanings, known: meanings.filter((meaning) => meaning !== null).length };
}

/**
 * The first row that names two known columns, else the first that names one; null if the text is not a table of entities.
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
