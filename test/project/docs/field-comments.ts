/** Reads the descriptions of fields from the comments in the source of the schemas, so that each is written only once. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';

/**
 * A field is addressed as `schema.outer.inner`. `schema` is the name of a constant or a verb. For one variant of a union, it is
 * followed by a colon and the value that distinguishes the variant.
 */
export class FieldComments {
  readonly #comments = new Map<string, string>();
  /** For a schema or a field, the other schemas whose fields it includes. */
  readonly #included = new Map<string, readonly string[]>();

  constructor() {
    const schemas = readdirSync(path.join(checkoutRoot, 'messaging', 'wire', 'schemas'));
    const files = [
      ...schemas.map((name) => `messaging/wire/schemas/${name}`),
      'messaging/wire/position.ts',
      'messaging/wire/errors.ts',
      'messaging/wire/protocol.ts',
      'test/project/docs/json-output.ts',
      'test/project/docs/json-output-local.ts',
    ];
    for (const file of files) this.#read(readFileSync(path.join(checkoutRoot, file), 'utf8'));
  }

  of(field: string): string | undefined {
    const own = this.#comments.get(field);
    if (own !== undefined) return own;
    for (let dot = field.lastIndexOf('.'); dot > 0; dot = field.lastIndexOf('.', dot - 1)) {
      for (const schema of this.#included.get(field.slice(0, dot)) ?? []) {
        const inherited = this.of(`${schema}${field.slice(dot)}`);
        if (inherited !== undefined) return inherited;
      }
    }
    return undefined;
  }

  #read(source: string): void {
    let schema = '';
    let isUnion = false;
    let variant = '';
    let comment = '';
    let fields: { readonly indent: number; readonly name: string }[] = [];
    for (const line of withOneLineComments(source).split('\n')) {
      const declared = /^(?:export )?const (\w+) = /.exec(line)?.[1] ?? /^ {2}'([\w.-]+)': \{$/.exec(line)?.[1];
      if (declared !== undefined) {
        schema = declared;
        isUnion = /union\(/i.test(line);
        variant = '';
      }
      const literal = isUnion ? /^ {4}\w+: z\.literal\('?([\w-]+)'?\)/.exec(line)?.[1] : undefined;
      if (literal !== undefined) variant = `:${literal}`;

      const indent = line.search(/\S/);
      // A comment belongs to the field at its own depth, not to a nested one of the same name.
      if (indent !== -1) fields = fields.filter((each) => each.indent < indent);
      const name = /^(?:\s+|const \w+ = \{ )(\w+):/.exec(line)?.[1];
      if (name !== undefined) fields.push({ indent, name });
      const address = [`${schema}${variant}`, ...fields.map((each) => each.name)].join('.');
      if (name !== undefined && comment !== '') this.#comments.set(address, comment);

      const included = includedSchema(line);
      if (included !== undefined) this.#included.set(address, [...(this.#included.get(address) ?? []), included]);
      comment = /^\s*\/\*\* (.*) \*\/$/.exec(line)?.[1]?.replace(/\{@link (\w+)\}/g, '`$1`') ?? '';
    }
  }
}

function withOneLineComments(source: string): string {
  return source.replace(/\/\*\*\n[\s\S]*?\*\//g, (comment) =>
    comment.replace(/\n\s*\*(\/?)/g, (_, end) => (end ? ' */' : '')),
  );
}

/** The schema that this line spreads, extends, or uses as the type of a field or of its elements. */
function includedSchema(line: string): string | undefined {
  const verb = /apiVerbs\['([\w.-]+)'\]\.result/.exec(line)?.[1];
  if (verb !== undefined) return `${verb}.result`;
  return /^(?:(?:export )?const \w+ = |\s+\w+: |\s+\.\.\.)(?:z\.array\()?([a-z]\w+)[.,)]/.exec(line)?.[1];
}
