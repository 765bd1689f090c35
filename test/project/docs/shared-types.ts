/**
 * Shows each type once in the generated tables of the protocol and of the JSON output. Fields that an earlier table has
 * listed already are replaced by a link to that table. `expanded.ts` prints the pages without these links.
 */

/** The pages, in the order in which they get to list a type. */
export const pagesWithTypes = ['docs/reference/protocol.md', 'docs/reference/json.md'];

/** A link is no help for fewer rows. */
const rowsMin = 4;
const tablePattern = /^\| field \| type \| description \|\n.*\n((?:\| `.*\n)+)/gm;

interface Section {
  readonly page: string;
  readonly heading: string;
  /** The line that introduces the table, such as `Result`. */
  readonly caption: string | undefined;
}

const nameOf = (row: string): string => row.split('`')[1] ?? '';

export class SharedTypes {
  /** Where each list of rows was shown first. */
  readonly #first = new Map<string, Section & { readonly field?: string }>();

  /** Call it for each page, in the order of `pagesWithTypes`. */
  linked(name: string, text: string): string {
    const page = name.replace(/.*\//, '');
    return text.replace(tablePattern, (table: string, body: string, at: number) => {
      const before = text.slice(0, at);
      if (before.lastIndexOf('<!-- made from the code') <= before.lastIndexOf('<!-- end -->')) return table;
      const [heading = '', ...lines] = before.slice(before.lastIndexOf('\n#') + 1).split('\n');
      const caption = lines.findLast((line) => /^(Parameters|Result|Where .*):$/.test(line))?.slice(0, -1);
      const section = { page, heading: heading.replace(/^#+ /, ''), caption };
      const rows = body.trimEnd().split('\n');
      const earlier = this.#earlier(rows, section);
      if (earlier !== undefined) return `The fields are ${earlier}.\n`;
      return `${table.slice(0, -body.length)}${this.#withLinks(rows, section).join('\n')}\n`;
    });
  }

  #withLinks([row, ...rest]: readonly string[], section: Section): readonly string[] {
    if (row === undefined) return [];
    const field = nameOf(row);
    const prefixOf = (each: string) => [`${field}.`, `${field}[].`].find((prefix) => nameOf(each).startsWith(prefix));
    const nested = rest.flatMap((each) => (prefixOf(each) === undefined ? [] : each.replace(prefixOf(each) ?? '', '')));
    const earlier = this.#earlier(nested, section, field);
    if (earlier === undefined) return [row, ...this.#withLinks(rest, section)];
    const [name, type, said] = row.slice(0, -2).split(/(?<!\\) \| /);
    const description = [said?.replace(/\.?$/, '.'), `Its fields are ${earlier}.`].filter(Boolean).join(' ');
    return [`${name} | ${type} | ${description} |`, ...this.#withLinks(rest.slice(nested.length), section)];
  }

  /** Says where the rows were shown, or records that they are shown here. */
  #earlier(rows: readonly string[], section: Section, field?: string): string | undefined {
    if (rows.length < rowsMin) return undefined;
    const first = this.#first.get(rows.join('\n'));
    if (first === undefined) return void this.#first.set(rows.join('\n'), { ...section, ...(field && { field }) });
    const anchor = first.heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-');
    const link = `[${first.heading}](${first.page === section.page ? '' : first.page}#${anchor})`;
    const caption =
      first.caption === undefined ? '' : ` (${first.caption.replace(/^\w/, (letter) => letter.toLowerCase())})`;
    return `those of ${first.field === undefined ? '' : `\`${first.field}\` in `}${link}${caption}`;
  }
}
