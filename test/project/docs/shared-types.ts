/**
 * Shortens the generated tables of the protocol and of the JSON output. A type that an earlier table has listed is replaced
 * by a link to that table, also if further fields are added to it. `expanded.ts` prints the pages with every field in a row
 * of its own.
 */

/** The pages, in the order in which they get to list a type. */
export const pagesWithTypes = ['docs/reference/protocol.md', 'docs/reference/json.md'];

/** A link is no help for fewer rows. */
const rowsMin = 4;
const tablePattern = /^\| field \| type \| description \|\n.*\n((?:\| `.*\n)+)/gm;
const optionalPattern = /^may be left out$| \(may be left out\)$/;

interface Place {
  readonly page: string;
  readonly heading: string;
  /** The line that introduces the table, such as `Result`. */
  readonly caption: string | undefined;
  /** The path of a nested type within the table. */
  readonly path?: string;
}

interface Row {
  readonly path: string;
  readonly type: string;
  readonly description: string;
  readonly isOptional: boolean;
}

interface Field extends Row {
  readonly fields: readonly Field[];
}

export class SharedTypes {
  readonly #listed: { readonly fields: readonly Field[]; readonly rows: number; readonly place: Place }[] = [];

  /** Call it for each page, in the order of `pagesWithTypes`. */
  linked(name: string, text: string): string {
    const page = name.replace(/.*\//, '');
    return text.replace(tablePattern, (table: string, body: string, at: number) => {
      const before = text.slice(0, at);
      if (before.lastIndexOf('<!-- made from the code') <= before.lastIndexOf('<!-- end -->')) return table;
      const [heading = '', ...lines] = before.slice(before.lastIndexOf('\n#') + 1).split('\n');
      const caption = lines.findLast((line) => /^(Parameters|Result|Where .*):$/.test(line))?.slice(0, -1);
      const place = { page, heading: heading.replace(/^#+ /, ''), caption };
      const { link, rows } = this.#shorten(nest(body.trimEnd().split('\n').map(parseRow)), place);
      const shortTable = `${table.slice(0, -body.length)}${printRows(rows)}`;
      if (link === undefined) return shortTable;
      return rows.length === 0 ? `The fields of ${link}.\n` : `The fields of ${link}, and:\n\n${shortTable}`;
    });
  }

  /** Links to the largest listed type that `fields` include, and returns the rows of the other fields. */
  #shorten(fields: readonly Field[], place: Place): { link: string | undefined; rows: readonly Row[] } {
    const [base] = this.#listed
      .filter((listed) => listed.rows >= rowsMin && areRepeated(listed.fields, fields))
      .sort((one, other) => other.rows - one.rows);
    this.#listed.push({ fields, rows: countRows(fields), place });
    const rows = fields
      .filter((field) => base?.fields.some((listed) => repeats(field, listed)) !== true)
      .flatMap((field) => {
        const nested = this.#shorten(field.fields, { ...place, path: field.path });
        if (nested.link === undefined) return [field, ...nested.rows];
        const note = `Has the fields of ${nested.link}${nested.rows.length > 0 ? ', and those below' : ''}.`;
        return [{ ...field, description: `${field.description} ${note}`.trim() }, ...nested.rows];
      });
    return { link: base && linkTo(base.place, place.page), rows };
  }
}

function parseRow(line: string): Row {
  const [path = '', type = '', said = ''] = line.slice(2, -2).split(/(?<!\\) \| /);
  const description = said.replace(optionalPattern, '').replace(/([^.])$/, '$1.');
  return { path: path.slice(1, -1), type, description, isOptional: optionalPattern.test(said) };
}

function nest([row, ...rest]: readonly Row[]): readonly Field[] {
  if (row === undefined) return [];
  const inner = rest.filter(({ path }) => path.startsWith(`${row.path}.`) || path.startsWith(`${row.path}[].`));
  return [{ ...row, fields: nest(inner) }, ...nest(rest.slice(inner.length))];
}

/** Whether `field` says nothing that `listed` does not, apart from its page and the field that contains it. */
function repeats(field: Field, listed: Field): boolean {
  const shapeOf = ({ path, type, isOptional, fields }: Field): string =>
    [path.split('.').at(-1), type.replaceAll('(protocol.md#', '(#'), isOptional, fields.length].join();
  return (
    ['', listed.description].includes(field.description) &&
    shapeOf(field) === shapeOf(listed) &&
    areRepeated(listed.fields, field.fields)
  );
}

function areRepeated(listed: readonly Field[], fields: readonly Field[]): boolean {
  return listed.every((each) => fields.some((field) => repeats(field, each)));
}

function countRows(fields: readonly Field[]): number {
  return fields.reduce((sum, field) => sum + 1 + countRows(field.fields), 0);
}

function linkTo({ page, heading, caption, path }: Place, fromPage: string): string {
  const anchor = heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  const link = `[${heading}](${page === fromPage ? '' : page}#${anchor})`;
  const which = caption === undefined ? '' : ` (${caption.replace(/^\w/, (letter) => letter.toLowerCase())})`;
  return `${path === undefined ? '' : `\`${path}\` in `}${link}${which}`;
}

/** Fields of one object share a row if they have the same simple type, and need no description. */
function printRows(rows: readonly Row[]): string {
  const groups = Map.groupBy(rows, (row) =>
    row.description === '' && !row.type.includes('object') ? `${row.path.replace(/[^.]*$/, '')} ${row.type}` : row,
  );
  return [...groups.values()]
    .map((group) => {
      const names = group.map(({ path, isOptional }) => `\`${path}${isOptional ? '?' : ''}\``).join(', ');
      return `| ${[names, group[0]?.type, group[0]?.description].filter(Boolean).join(' | ')} |\n`;
    })
    .join('');
}
