/**
 * Reads a table with one entity per row, such as a list of routers and services from a spreadsheet, or a table from
 * `quorate export`. Columns are recognised by their titles in the header, which need not be the first row. The operator
 * is shown how each column was interpreted before anything is imported.
 */
import { someNames } from '../../messaging/util/words.js';
import { documentFields, specFields } from '../../messaging/wire/schemas/model.js';
import { formulaError, type Row, readRows, textIn } from './csv.js';
import { invalidImport } from './invalid-import.js';
import { applySetTag } from './key-tags.js';
import { idFromName, idLengthMax, isCutOff, isIdOf } from './made-id.js';
import type { Remark, Source, Wanted } from './source.js';
import { specValue, typeOfField } from './spec-values.js';
import { isFooterName, isTotal } from './table-footer.js';
import {
  columnsOf,
  findHeader,
  type Header,
  type Meaning,
  type MisspeltColumn,
  misspeltColumns,
  separators,
  tagKeyFor,
} from './table-header.js';
import { repeatedJsonKey } from './typed-json.js';

export interface TableSource extends Source {
  /** The subset of `notes` that reports what was ignored or assumed. */
  readonly warnings: readonly string[];
}

/**
 * @param kind the kind of every row, if the table has no `kind` column
 * @throws QuorateError `import-invalid` with the line, its contents and the remedy
 */
export function readTable(text: string, where: string, kind: string | undefined): TableSource {
  const header = findHeader(text);
  if (header === null)
    throw invalidImport(
      `${where} has no header with column names`,
      'Add a header row with `name`, and optionally kind, id, roleAttributes or other fields.',
    );
  const table = new Table(header, where, kind);
  const { separator, offset, line: firstLine } = header;
  readRows(text.slice(offset), { separator, where, firstLine }, (row) => table.take(row));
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
  /** Rows that repeat the header, as in files that were appended to each other. */
  readonly #repeatedHeaders: number[] = [];
  /** Rows with fewer cells than the header. Either the last cells are empty, or a missing one has shifted the others. */
  readonly #shortRows: number[] = [];
  /** Rows with text in a column that has no title. */
  readonly #untitledRows: number[] = [];
  /** Rows with a line break in a cell that is not imported. */
  readonly #longRows: number[] = [];
  /** Rows of an export with a text such as `#N/A`. */
  readonly #formulaRows: number[] = [];
  /** Rows with a cell in the column `configs`, although their kind has no configs. */
  readonly #configlessRows: number[] = [];
  /** Rows with the tag of a set. */
  readonly #memberRows: number[] = [];
  readonly #misspeltByKind = new Map<string, readonly MisspeltColumn[]>();
  /** The first row with the most cells, and the fewest cells of any row. */
  #widest: Row | null = null;
  #cellsMin = Number.POSITIVE_INFINITY;
  /** Index in `#wanted` of the first row of a trailing group that looks like totals or remarks instead of entities. */
  #footer: number | null = null;
  #lastLine: number;

  constructor(header: Header, where: string, kind: string | undefined) {
    this.#header = header;
    this.#where = where;
    this.#kind = kind;
    this.#lastLine = header.line;
    if (header.rivalLine !== undefined)
      this.#refuse(
        header.line,
        `this row looks like a second header, after the one in line ${header.rivalLine}`,
        'Put each table into a file of its own. If the lines above are only a title, delete them.',
      );
    const seen = new Set<string>();
    for (const [at, meaning] of header.meanings.entries()) {
      if (meaning !== null && seen.has(JSON.stringify(meaning)))
        this.#refuse(header.line, `there are two columns "${header.titles[at]}"`, 'Delete or rename one of them.');
      seen.add(JSON.stringify(meaning));
    }
    const saysKind = header.meanings.some((meaning) => meaning?.what === 'kind');
    if (!saysKind && kind === undefined)
      this.#refuse(
        header.line,
        'no column gives the kind of the rows',
        'Add a column `kind`, or give --kind router or --kind service.',
      );
  }

  take({ line, cells }: Row): void {
    if (line === this.#header.line || this.#isHeader({ line, cells })) return;
    this.#refuseStrayLine({ line, cells });
    this.#refuseSwallowedRows({ line, cells });
    const surplus = cells.findIndex((cell, at) => at >= this.#header.titles.length && textIn(cell) !== undefined);
    if (surplus >= 0)
      this.#refuse(
        line,
        `"${cells[surplus]}" has no column: the row has more cells than the header`,
        'Quote cells that contain the separator, or name the column.',
      );
    const given = { kind: this.#kind, id: undefined, name: undefined } as Record<
      'kind' | 'id' | 'name',
      string | undefined
    >;
    const tags = new Map<string, string>();
    const spec: Record<string, unknown> = {};
    for (const [at, meaning] of this.#header.meanings.entries()) {
      const text = textIn(cells[at]);
      if (meaning === null || text === undefined) continue;
      if (/\p{Cc}/u.test(text))
        this.#refuse(
          line,
          `${JSON.stringify(text)} contains a line break or a control character`,
          'Write it in one line.',
        );
      if (meaning.what !== 'field' || typeOfField(meaning.field) === 'text') this.#checkSpoilt(cells[at] ?? '', line);
      if (meaning.what === 'tag') tags.set(meaning.key, text);
      else if (meaning.what === 'field') spec[meaning.field] = this.#value(meaning.field, text, line);
      else given[meaning.what] = text;
    }
    if (tags.delete(applySetTag)) this.#memberRows.push(line);
    if ('configs' in spec && specFields[kindCalled(given.kind) ?? '']?.['configs'] === undefined) {
      delete spec['configs'];
      this.#configlessRows.push(line);
    }
    this.#refuseMisspeltColumn(cells, kindCalled(given.kind) ?? '');
    this.#add(line, given, Object.fromEntries(tags), spec);
    this.#noteShape({ line, cells }, given.name ?? given.id ?? '');
  }

  /** Refuses a cell below a misspelt title, because `apply` would empty the field that the title was meant to name. */
  #refuseMisspeltColumn(cells: readonly string[], kind: string): void {
    const { line, titles } = this.#header;
    for (const { at, meant } of this.#misspeltByKind.getOrInsertComputed(kind, () =>
      misspeltColumns(this.#header, kind),
    ))
      if (textIn(cells[at]) !== undefined)
        this.#refuse(
          line,
          `the column "${titles[at]}" resembles "${meant}", but would be ignored`,
          `Rename it to "${meant}". If it means something else, give it another title, such as "x-${titles[at]}".`,
        );
  }

  /**
   * Rejects a cell that has swallowed other rows. Two stray quotes, such as inch marks, turn all rows between them into
   * one cell. A genuine multi-line note looks the same, except that its lines have no kinds, numbers or booleans at the
   * positions of those columns.
   */
  #refuseSwallowedRows({ line, cells }: Row): void {
    const { separator, meanings } = this.#header;
    const lines = cells.join(separator).split('\n');
    if (lines.length === 1) return;
    this.#longRows.push(line);
    const rows = lines.map((each) => each.split(separator, meanings.length));
    if (meanings.some((meaning, at) => rows.filter((row) => isTypedValue(meaning, row[at])).length > 1))
      this.#refuse(
        line,
        `a quote joins the text into one cell up to line ${line + lines.length - 1}, although these lines look like rows`,
        'If they are rows, put each cell with a quote between quotes, and write its own quote twice: "19""". Otherwise write the cell in one line.',
      );
  }

  /** Finds a cell whose value a spreadsheet has replaced with a rounded number or a formula error. */
  #checkSpoilt(cell: string, line: number): void {
    const keep = `If it is correct, write '${cell}.`;
    if (roundedNumber.test(cell))
      this.#refuse(
        line,
        `"${cell}" looks like a long number that a spreadsheet has rounded`,
        `Format the column as text, and enter the value again. ${keep}`,
      );
    if (!formulaError.test(cell)) return;
    if (!this.#isExport())
      this.#refuse(line, `"${cell}" is the error of a formula in a spreadsheet`, `Correct the cell. ${keep}`);
    if (this.#formulaRows.at(-1) !== line) this.#formulaRows.push(line);
  }

  /** Whether the table begins as an export does. Version 0.2.0 exported texts such as `#N/A` without an apostrophe. */
  #isExport(): boolean {
    return this.#header.titles.slice(0, 3).join() === 'kind,id,name';
  }

  /** Records the properties of a row that can be checked only by comparison with the other rows. */
  #noteShape({ line, cells }: Row, name: string): void {
    const { titles, meanings } = this.#header;
    const filled = cells.flatMap((cell, at) => (cell.trim() === '' ? [] : at));
    if (cells.length < titles.findLastIndex((title) => title !== '') + 1) this.#shortRows.push(line);
    if (filled.some((at) => titles[at] === '')) this.#untitledRows.push(line);
    if (filled.length > 1 && cells.length > (this.#widest?.cells.length ?? titles.length))
      this.#widest = { line, cells };
    this.#cellsMin = Math.min(this.#cellsMin, cells.length);
    const standsApart = this.#footer !== null || line > this.#lastLine + 1;
    const isRemark = standsApart && titles.length > 1 && filled.length === 1 && name.includes(' ');
    const saysKind = meanings.some((meaning) => meaning?.what === 'kind');
    this.#footer = !saysKind && (isRemark || isFooterName(name)) ? (this.#footer ?? this.#wanted.length - 1) : null;
    this.#lastLine = line + cells.join('').split('\n').length - 1;
  }

  /** Whether the row repeats the header. Any other header is refused, because the columns below it would be misread. */
  #isHeader({ line, cells }: Row): boolean {
    const { titles, meanings, known } = this.#header;
    const kindAt = meanings.findIndex((meaning) => meaning?.what === 'kind');
    if (kindCalled(cells[kindAt]) !== undefined) return false;
    const columns = columnsOf(cells);
    if (columns === null) return false;
    const isSame = titles.every((title, at) => title.toLowerCase() === (columns.titles[at] ?? '').toLowerCase());
    if (isSame && columns.known === known && titles.length > 1) {
      this.#repeatedHeaders.push(line);
      return true;
    }
    if (!isSame && columns.known < 2 && !this.#isNamedLikeColumn(columns.titles)) return false;
    return this.#refuse(
      line,
      `this row looks like a second header, after the one in line ${this.#header.line}`,
      'Delete the row, or put each table into a file of its own. If it is an entity, add a column `kind`.',
    );
  }

  /** Whether the name that this row would give an entity is the title of a column, or the key of a tag. */
  #isNamedLikeColumn(cells: readonly string[]): boolean {
    const { titles, meanings } = this.#header;
    const nameAt = meanings.findIndex((meaning) => meaning?.what === 'name' || meaning?.what === 'id');
    const words = [...titles, ...meanings.flatMap((meaning) => (meaning?.what === 'tag' ? meaning.key : []))];
    return words.some((word) => word !== '' && word.toLowerCase() === cells[nameAt]?.toLowerCase());
  }

  /** Rejects a line that is not a row of this table, but would otherwise be imported as an entity. */
  #refuseStrayLine({ line, cells }: Row): void {
    const [first = '', ...others] = cells;
    if (cells.every((cell) => /^\s*(?:[-=]{2,}\s*)?$/.test(cell)))
      this.#refuse(line, 'this row looks like a ruled line, which a table cannot have', 'Delete the row.');
    const opened = cells.findIndex((cell) => /^[“„][^“”]*$/.test(cell));
    const isIntact = this.#isExport() && cells.length === this.#header.titles.length;
    if (opened >= 0 && !isIntact && cells.slice(opened + 1).some((cell) => /^[^“„]*[“”]$/.test(cell)))
      this.#refuse(line, 'typographic quotes do not keep a cell together', 'Replace them with straight quotes: ".');
    if (others.some((cell) => cell.trim() !== '')) return;
    if (/^(?:#\s|\/\/|```)/.test(first))
      this.#refuse(line, 'this row looks like a comment or markup, which a table cannot have', 'Delete the row.');
    const other = Object.entries(separators).find(([each]) => each !== this.#header.separator && first.includes(each));
    if (other !== undefined && others.length === 0 && this.#header.titles.length > 1)
      this.#refuse(
        line,
        `this row is separated by ${other[1]}, but the header by ${separators[this.#header.separator]}`,
        'Use the same separator in all rows.',
      );
  }

  #add(
    line: number,
    given: Readonly<Record<'kind' | 'id' | 'name', string | undefined>>,
    tags: Readonly<Record<string, string>>,
    spec: Readonly<Record<string, unknown>>,
  ): void {
    const kind = kindCalled(given.kind) ?? '';
    const fields = specFields[kind];
    if (fields === undefined)
      return this.#refuse(
        line,
        given.kind === undefined ? 'the row has no kind' : `there is no kind "${given.kind}"`,
        `Write one of ${Object.keys(specFields).join(', ')}.`,
      );
    const name = given.name ?? given.id;
    if (name === undefined) return this.#refuse(line, 'the row has no name', 'Write one, or delete the row.');
    const foreign = Object.keys(spec).find((field) => !(field in fields) && field !== documentFields[kind]);
    if (foreign !== undefined)
      this.#refuse(
        line,
        `a ${kind} has no ${foreign}`,
        `Empty the cell; a ${kind} has ${Object.keys(fields)
          .concat(documentFields[kind] ?? [])
          .join(', ')}.`,
      );
    const id = given.id ?? this.#idFrom(kind, name);
    if (!isIdOf(kind, id))
      this.#refuse(
        line,
        `"${id}" cannot be the id of a ${kind}`,
        'Use the characters A-Z a-z 0-9 _ -, or leave the cell empty to derive the id from the name.',
      );
    for (const key of [`${kind} with the id ${id}`, `${kind} called ${name}`]) {
      const before = this.#lines.get(key);
      if (before !== undefined)
        this.#refuse(line, `line ${before} already has a ${key}`, 'Correct one of the two rows, or delete it.');
      this.#lines.set(key, line);
    }
    this.#wanted.push({
      kind,
      id,
      name,
      tags,
      spec,
      entity: null,
      line,
      isIdMade: given.id === undefined || undefined,
    });
  }

  #idFrom(kind: string, name: string): string {
    const id = idFromName(kind, name);
    if (kind === 'router' && id !== name)
      this.#changed.push({ kind, name, why: `its id is ${id}: start the router with that id` });
    else if (id !== name && isCutOff(name, idLengthMax(kind)))
      this.#changed.push({ kind, name, why: `its id is shortened: ${id}` });
    return id;
  }

  #value(field: string, text: string, line: number): unknown {
    if (Object.values(documentFields).includes(field)) return this.#json(field, text, line);
    const type = typeOfField(field);
    if (type === 'texts') return text.split(/[\s,;|]+/).filter((each) => each !== '');
    // Countries use the point and the comma in opposite ways for thousands and decimals, so such a number is ambiguous.
    if (type === 'number' && /^[+-]?0*[1-9]\d{0,2}[.,]\d{3}$/.test(text))
      this.#refuse(
        line,
        `${field} is "${text}", which is ambiguous: the separator may mark thousands or decimals`,
        `Write it without a separator: ${Number(text.replace(/[.,]/, ''))} or ${Number(text.replace(',', '.'))}.`,
      );
    if (type === 'number' && /^\d{1,3}(?:[\s'’]\d{3})+$/.test(text)) return Number(text.replaceAll(/\D/g, ''));
    if (type === 'number' && /^\d+,0+$/.test(text)) return Number.parseInt(text, 10);
    const digit = type === 'boolean' && /^[01]$/.test(text);
    const value = digit ? text === '1' : specValue(field, text);
    const wants = type === 'boolean' ? 'yes or no' : type === 'number' ? 'a whole number' : null;
    if (wants !== null && typeof value !== type) this.#refuse(line, `${field} is "${text}"`, `Write ${wants}.`);
    return value;
  }

  #json(field: string, text: string, line: number): unknown {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch {
      this.#refuse(line, `${field} is not valid JSON`, 'Write it as in {"listen": 8080}.');
    }
    const { key } = repeatedJsonKey(text) ?? {};
    if (key !== undefined)
      this.#refuse(line, `${field} has the key ${JSON.stringify(key)} twice`, 'Remove one of them.');
    return value;
  }

  /** Refuses the last rows if they are totals or remarks. Returns the lines of those that only have the name of a total. */
  #checkFooter(): readonly number[] {
    if (this.#footer === null) return [];
    const above = this.#wanted.slice(0, this.#footer);
    const footer = this.#wanted.slice(this.#footer);
    const stray = footer.find((row) => !isFooterName(row.name) || isTotal(row, above));
    if (stray !== undefined)
      this.#refuse(
        stray.line ?? 0,
        `"${stray.name}" looks like a total or a note below the table`,
        'Delete the row. If it is an entity, move it up, or add a column `kind`.',
      );
    return footer.map(({ line = 0 }) => line);
  }

  source(): TableSource {
    const totals = this.#checkFooter();
    // Some programs end every row with a separator. If only some rows have extra cells, their cells have probably
    // shifted.
    if (this.#widest !== null && this.#widest.cells.length > this.#cellsMin)
      this.#refuse(
        this.#widest.line,
        'the row has more cells than the header and other rows, so its cells may have shifted',
        'Quote cells that contain the separator, or remove the separator at the end of the row.',
      );
    const { line, separator, titles, meanings } = this.#header;
    const warnings = [
      ...titles
        .filter((title, at) => title !== '' && meanings[at] === null)
        .map((title) => `column "${title}" is ignored; to import it as a tag, rename it to tags.${tagKeyFor(title)}`),
      ...linesNote('a cell is ignored, because its column has no title', this.#untitledRows),
      ...linesNote('a quoted cell continues in the next lines, which are not rows of their own', this.#longRows),
      ...linesNote('the row is read as an entity; if it is the total of the rows above, delete it', totals),
      ...linesNote('a cell looks like the error of a formula, and is read as text', this.#formulaRows),
      ...linesNote(
        'the column "configs" is ignored, because only routers and services have configs',
        this.#configlessRows,
      ),
      ...linesNote(`the tag ${applySetTag} is ignored; only --applyset adds an entity to a set`, this.#memberRows),
      ...linesNote('the header is repeated, and skipped', this.#repeatedHeaders),
      ...linesNote('there are fewer cells than columns, so the last columns are read as empty', this.#shortRows),
      ...linesNote(
        'there are more cells than columns; check that none has shifted',
        this.#widest !== null && this.#wanted.length === 1 ? [this.#widest.line] : [],
      ),
    ];
    const columns = meanings.map(
      (meaning, at) => meaning && `column "${titles[at]}" is imported as ${wordsFor(meaning)}`,
    );
    return {
      title: `a table, separated by ${separators[separator]}, with its header in line ${line}`,
      configsNote:
        columns[meanings.findIndex((each) => each?.what === 'field' && each.field === 'configs')] ?? undefined,
      wanted: this.#wanted,
      leftOut: [],
      changed: this.#changed,
      notes: [...columns.filter((note) => note !== null), ...warnings],
      warnings,
      entitiesSha256: null,
    };
  }

  #refuse(line: number, problem: string, remedy: string): never {
    throw invalidImport(`${this.#where}: line ${line}: ${problem}`, remedy);
  }
}

function wordsFor(meaning: Meaning): string {
  return meaning.what === 'field' ? meaning.field : meaning.what === 'tag' ? `tag ${meaning.key}` : meaning.what;
}

const linesNamedMax = 10;

function linesNote(what: string, lines: readonly number[]): readonly string[] {
  if (lines.length === 0) return [];
  return [`${lines.length === 1 ? 'line' : 'lines'} ${someNames(lines, linesNamedMax, { and: ', and ' })}: ${what}`];
}

/** Matches the notation in which spreadsheets save numbers of more than eleven digits, such as serial numbers. */
const roundedNumber = /^\d[.,]\d+E\+\d\d$/;

function isTypedValue(meaning: Meaning | null, cell = ''): boolean {
  if (meaning?.what === 'kind') return kindCalled(cell) !== undefined;
  return meaning?.what === 'field' && typeof specValue(meaning.field, cell.trim()) !== 'string';
}

function kindCalled(cell: string | undefined): string | undefined {
  return kindsInLowerCase.get(cell?.trim().toLowerCase() ?? '');
}
const kindsInLowerCase = new Map(Object.keys(specFields).map((kind) => [kind.toLowerCase(), kind]));
