/**
 * Reads a table with one entity per row: lists of routers and services from a spreadsheet, or a table from `quorate export`.
 * Columns are recognised by the names in the header row, which need not be the first. The operator sees how each column was
 * understood before anything is imported.
 */
import { identifierPattern } from '../../messaging/identifiers.js';
import { entityIdSchema, specFields } from '../../messaging/schemas/model.js';
import { specValue, typeOfField } from '../presentation/spec-values.js';
import { type Row, readRows, textIn } from './csv.js';
import { invalidImport } from './invalid-import.js';
import { isCutOff, madeFrom } from './made-id.js';
import type { Remark, Source, Wanted } from './plan.js';

const separators = { ',': 'commas', ';': 'semicolons', '\t': 'tabs' } as const;
type Separator = keyof typeof separators;

/** The field that a column contains. */
type Meaning =
  | { readonly what: 'kind' | 'id' | 'name' }
  | { readonly what: 'field'; readonly field: string }
  | { readonly what: 'tag'; readonly key: string };

interface Header {
  readonly line: number;
  readonly separator: Separator;
  readonly titles: readonly string[];
  readonly meanings: readonly (Meaning | null)[];
}

/** The header may follow a title, a date or an author. */
const headerRowsMax = 20;
const headerCharactersMax = 65_536;

const allFields = [...new Set(Object.values(specFields).flatMap(Object.keys))];
const simplified = (title: string): string => title.toLowerCase().replaceAll(/[\s_-]/g, '');
const words: ReadonlyMap<string, Meaning> = new Map<string, Meaning>([
  ...(['kind', 'id', 'name'] as const).map((what) => [what, { what }] as const),
  ...allFields.map((field) => [simplified(field), { what: 'field', field }] as const),
]);

function meaningOf(title: string): Meaning | null {
  const [, key] = /^tags?[.:\s]\s*([A-Za-z0-9_.:/-]{1,128})$/i.exec(title) ?? [];
  return key === undefined ? (words.get(simplified(title)) ?? null) : { what: 'tag', key };
}

/** The row whose names explain the most columns; null if the text is not a table of entities. */
function findHeader(text: string): Header | null {
  const beginning = text.slice(0, headerCharactersMax);
  let best: Header | null = null;
  for (const separator of Object.keys(separators) as Separator[]) {
    for (const [at, line] of beginning.split('\n', headerRowsMax).entries()) {
      const titles = line.split(separator).map((title) =>
        title
          .trim()
          .replace(/^"(.*)"$/, '$1')
          .trim(),
      );
      const meanings = titles.map(meaningOf);
      const known = count(meanings);
      const isNamed = meanings.some((meaning) => meaning?.what === 'name' || meaning?.what === 'id');
      if (isNamed && known > count(best?.meanings ?? [])) best = { line: at + 1, separator, titles, meanings };
    }
  }
  return best;
}

/** Recognises a table by a header with at least two known columns. */
export function isTable(text: string): boolean {
  return count(findHeader(text)?.meanings ?? []) >= 2;
}

function count(meanings: readonly (Meaning | null)[]): number {
  return meanings.filter((meaning) => meaning !== null).length;
}

/**
 * @param kind of every row, if the table has no column for it
 * @throws QuorateError `import-invalid` with the line, its contents and the remedy
 */
export function readTable(text: string, where: string, kind: string | undefined): Source {
  const header = findHeader(text);
  if (header === null)
    throw invalidImport(
      `${where} has no header with column names`,
      'Write a row with `name` above the entities, and beside it kind, id, roleAttributes or another field.',
    );
  const table = new Table(header, where, kind);
  for (const row of readRows(text, header.separator, where)) if (row.line > header.line) table.take(row);
  return table.source();
}

class Table {
  readonly #header: Header;
  readonly #where: string;
  readonly #kind: string | undefined;
  readonly #wanted: Wanted[] = [];
  readonly #changed: Remark[] = [];
  /** The line of each id and name. */
  readonly #lines = new Map<string, number>();

  constructor(header: Header, where: string, kind: string | undefined) {
    this.#header = header;
    this.#where = where;
    this.#kind = kind;
    const known = header.meanings.map((meaning) => JSON.stringify(meaning));
    const twice = header.titles[known.findIndex((each, at) => each !== 'null' && known.indexOf(each) !== at)];
    if (twice !== undefined)
      this.#refuse(header.line, `there are two columns "${twice}"`, 'Delete or rename one of them.');
    const saysKind = header.meanings.some((meaning) => meaning?.what === 'kind');
    if (!saysKind && kind === undefined)
      this.#refuse(
        header.line,
        'no column gives the kind of the rows',
        'Add a column `kind`, or give --kind router or --kind service.',
      );
  }

  take({ line, cells }: Row): void {
    const surplus = cells.findIndex((cell, at) => at >= this.#header.titles.length && textIn(cell) !== undefined);
    if (surplus >= 0)
      this.#refuse(
        line,
        `"${cells[surplus]}" has no column: the row has more cells than the header`,
        'Quote texts that hold the separator, or name the column.',
      );
    const given = { kind: this.#kind, id: undefined, name: undefined } as Record<
      'kind' | 'id' | 'name',
      string | undefined
    >;
    const tags: Record<string, string> = {};
    const spec: Record<string, unknown> = {};
    for (const [at, meaning] of this.#header.meanings.entries()) {
      const text = textIn(cells[at]);
      if (meaning === null || text === undefined) continue;
      if (/\p{Cc}/u.test(text))
        this.#refuse(
          line,
          `${JSON.stringify(text)} holds a line break or a control character`,
          'Write it in one line.',
        );
      if (meaning.what === 'tag') tags[meaning.key] = text;
      else if (meaning.what === 'field') spec[meaning.field] = this.#value(meaning.field, text, line);
      else given[meaning.what] = text;
    }
    this.#add(line, given, tags, spec);
  }

  #add(
    line: number,
    given: Readonly<Record<'kind' | 'id' | 'name', string | undefined>>,
    tags: Readonly<Record<string, string>>,
    spec: Readonly<Record<string, unknown>>,
  ): void {
    const kind = given.kind?.toLowerCase() ?? '';
    const fields = specFields[kind];
    if (fields === undefined)
      return this.#refuse(
        line,
        kind === '' ? 'the row has no kind' : `there is no kind "${given.kind}"`,
        `Write one of ${Object.keys(specFields).join(', ')}.`,
      );
    const name = given.name ?? given.id;
    if (name === undefined) return this.#refuse(line, 'the row has no name', 'Write one, or delete the row.');
    const foreign = Object.keys(spec).find((field) => !(field in fields));
    if (foreign !== undefined)
      this.#refuse(
        line,
        `a ${kind} has no ${foreign}`,
        `Empty the cell; a ${kind} has ${Object.keys(fields).join(', ')}.`,
      );
    const id = given.id ?? this.#idFrom(kind, name);
    if (!fits(kind)(id))
      this.#refuse(
        line,
        `"${id}" cannot be the id of a ${kind}`,
        'Use the characters A-Z a-z 0-9 _ -, or leave the cell empty: then one is made from the name.',
      );
    for (const key of [`${kind} with the id ${id}`, `${kind} called ${name}`]) {
      const before = this.#lines.get(key);
      if (before !== undefined)
        this.#refuse(line, `line ${before} has a ${key} already`, 'Correct one of the two rows, or delete it.');
      this.#lines.set(key, line);
    }
    if (sumName.test(name))
      this.#changed.push({ kind, name, why: `line ${line} looks like the sum of the rows above: if it is, delete it` });
    this.#wanted.push({ kind, id, name, tags, spec, entity: null });
  }

  #idFrom(kind: string, name: string): string {
    const lengthMax = idLengthMax(kind);
    const id = madeFrom(name, lengthMax, fits(kind));
    if (kind === 'router' && id !== name)
      this.#changed.push({ kind, name, why: `its id is ${id}: start it with that one` });
    else if (id !== name && isCutOff(name, lengthMax))
      this.#changed.push({ kind, name, why: `its id is cut off: ${id}` });
    return id;
  }

  #value(field: string, text: string, line: number): unknown {
    const type = typeOfField(field);
    if (type === 'texts') return text.split(/[\s,;|]+/).filter((each) => each !== '');
    const digit = type === 'boolean' && /^[01]$/.test(text);
    const value = digit ? text === '1' : specValue(field, text);
    const wants = type === 'boolean' ? 'yes or no' : type === 'number' ? 'a whole number' : null;
    if (wants !== null && typeof value !== type) this.#refuse(line, `${field} is "${text}"`, `Write ${wants}.`);
    return value;
  }

  source(): Source {
    const { line, separator, titles, meanings } = this.#header;
    const columns = titles.flatMap((title, at) => {
      const meaning = meanings[at] ?? null;
      if (title === '') return [];
      if (meaning === null) return [`column "${title}" is ignored; to import it as a tag, rename it to tags.${title}`];
      const what =
        meaning.what === 'field' ? meaning.field : meaning.what === 'tag' ? `tag ${meaning.key}` : meaning.what;
      return [`column "${title}" is imported as ${what}`];
    });
    return {
      title: `a table, separated by ${separators[separator]}, with its header in line ${line}`,
      wanted: this.#wanted,
      leftOut: [],
      changed: this.#changed,
      notes: columns,
      entitiesSha256: null,
    };
  }

  #refuse(line: number, problem: string, remedy: string): never {
    throw invalidImport(`${this.#where}: line ${line}: ${problem}`, remedy);
  }
}

/** Usual names of a spreadsheet's row of totals. A router may have such a name, too. */
const sumName = /^(grand |sub)?(totals?|sum|summe|gesamt)$/i;

const idLengthMax = (kind: string): number => (kind === 'router' ? 64 : 128);

const fits =
  (kind: string) =>
  (id: string): boolean =>
    kind === 'router' ? identifierPattern.test(id) : entityIdSchema.safeParse(id).success;
