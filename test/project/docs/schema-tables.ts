/** Generates tables of fields, and JSON Schema, from the schemas that the programs use for validation. */
import * as z from 'zod';
import { FieldComments } from './field-comments.js';

/** The part of JSON Schema that zod writes for our schemas. */
interface Node {
  readonly $schema?: string;
  readonly $id?: string;
  readonly $ref?: string;
  /** Describes a type that its structure does not explain. */
  readonly title?: string;
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, Node>>;
  readonly required?: readonly string[];
  readonly items?: Node;
  readonly additionalProperties?: Node | boolean;
  readonly anyOf?: readonly Node[];
  readonly oneOf?: readonly Node[];
  readonly allOf?: readonly Node[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly pattern?: string;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
}

interface Field {
  readonly name: string;
  readonly type: string;
  readonly said: string;
}

export interface NamedSchema {
  /** The name of the schema in the manual. */
  readonly title: string;
  readonly schema: z.ZodType;
}

export class SchemaTables {
  readonly #named: readonly NamedSchema[];
  readonly #comments = new FieldComments();
  readonly #identifierPattern: string;

  /** A field whose type is one of the named schemas is shown as a link to that schema. */
  constructor(named: Readonly<Record<string, NamedSchema>>, identifierPattern: string) {
    this.#named = Object.values(named);
    this.#identifierPattern = identifierPattern;
  }

  /**
   * Returns a table with a row for every field, or a link for a named schema. Nested fields appear as `outer.inner`. `source`
   * is the name of the schema in the source, which is needed to find its comments. `io` matters because a field with a default
   * is optional in a request, but always present in a result.
   */
  of(schema: z.ZodType, source: string, io: 'input' | 'output'): string {
    const known = this.#named.find((each) => each.schema === schema);
    return known === undefined ? this.named(schema, source, io) : `${link(known.title)}.`;
  }

  /** Like `of`, but returns the table even for a named schema. */
  named(schema: z.ZodType, source: string, io: 'input' | 'output'): string {
    return this.#render(this.#nodeOf(schema, io), source);
  }

  /**
   * Returns the JSON Schema, with the comments as descriptions. It allows unknown fields, as every reader must.
   * @param address gives the reference to a named schema by its title
   */
  jsonSchema(schema: z.ZodType, source: string, io: 'input' | 'output', address: (title: string) => string): object {
    const described = (node: Node, at: string): object => {
      const {
        $ref,
        $schema: _dialect,
        $id: _id,
        properties,
        required,
        items,
        additionalProperties: others,
        ...rest
      } = node;
      const variants = (key: 'anyOf' | 'oneOf' | 'allOf') =>
        node[key]?.map((each) => {
          const fixed = Object.values(each.properties ?? {}).find((field) => field.const !== undefined);
          return described(each, at === source && fixed ? `${at}:${fixed.const}` : at);
        });
      const fields = Object.entries(properties ?? {}).map(([name, field]) => [
        name,
        { description: this.#comments.of(`${at}.${name}`), ...described(field, `${at}.${name}`) },
      ]);
      return {
        $ref: $ref && address($ref),
        ...rest,
        // Python and other readers refuse a whole file for a pattern with a Unicode property.
        pattern: /\\p\{/i.test(node.pattern ?? '') ? undefined : node.pattern,
        minimum: node.minimum === Number.MIN_SAFE_INTEGER ? undefined : node.minimum,
        maximum: node.maximum === Number.MAX_SAFE_INTEGER ? undefined : node.maximum,
        anyOf: variants('anyOf'),
        oneOf: variants('oneOf'),
        allOf: variants('allOf'),
        items: items && described(items, at),
        required: required?.filter((name) => properties?.[name]?.default === undefined),
        properties: properties && Object.fromEntries(fields),
        additionalProperties: typeof others === 'object' ? described(others, at) : undefined,
      };
    };
    return described(this.#nodeOf(schema, io), source);
  }

  #nodeOf(schema: z.ZodType, io: 'input' | 'output'): Node {
    const registry = z.registry<{ id?: string }>();
    for (const each of this.#named) if (each.schema !== schema) registry.add(each.schema, { id: each.title });
    registry.add(schema, { id: 'this' });
    return z.toJSONSchema(registry, { io, unrepresentable: 'any', uri: (id) => id }).schemas['this'] as Node;
  }

  #render(node: Node, source: string): string {
    const variants = node.oneOf ?? node.anyOf;
    if (variants !== undefined) {
      return variants
        .map((variant) => {
          const fixed = Object.entries(variant.properties ?? {}).filter(([, field]) => field.const !== undefined);
          const when = fixed.map(([name, field]) => `\`${name}\` is \`${JSON.stringify(field.const)}\``).join(' and ');
          return `Where ${when}:\n\n${this.#render(variant, `${source}:${fixed[0]?.[1].const}`)}`;
        })
        .join('\n\n');
    }
    const fields = this.#fields(node, source, '');
    if (fields.length === 0) return 'No fields.';
    // The check of released promises (test/project/released/surface.mjs) reads only tables, so even one field gets a table.
    const rows = fields.map(
      ({ name, type, said }) => `| \`${name}\` | ${type} |${said === '' ? '' : ` ${said.replaceAll('|', '\\|')} |`}`,
    );
    return ['| field | type | description |', '| --- | --- | --- |', ...rows].join('\n');
  }

  #fields(node: Node, source: string, prefix: string): Field[] {
    return Object.entries(node.properties ?? {}).flatMap(([name, field]) => {
      const { inner, orNull } = withoutNull(field);
      const optional =
        node.required?.includes(name) === true ? '' : field.default === undefined ? 'may be left out' : '';
      const comment = this.#comments.of(`${source}.${prefix.replaceAll('[]', '')}${name}`) ?? '';
      const preset = field.default === undefined ? '' : `default ${code(JSON.stringify(field.default))}`;
      const given = optional === '' ? preset : optional;
      const said = comment === '' || given === '' ? `${comment}${given}` : `${comment.replace(/\.$/, '')} (${given})`;
      const row = { name: `${prefix}${name}`, type: `${this.#typeOf(inner)}${orNull ? ' or null' : ''}`, said };
      const nested = inner.type === 'array' ? inner.items : inner;
      const mark = inner.type === 'array' ? '[].' : '.';
      const hasFields = nested?.$ref === undefined && nested?.properties !== undefined;
      return hasFields && nested !== undefined
        ? [row, ...this.#fields(nested, source, `${prefix}${name}${mark}`)]
        : [row];
    });
  }

  #typeOf(node: Node): string {
    if (node.$ref !== undefined) return link(node.$ref);
    if (node.title !== undefined) return node.title;
    if (node.const !== undefined) return code(JSON.stringify(node.const));
    if (node.enum !== undefined) return node.enum.map((value) => code(JSON.stringify(value))).join(', ');
    const variants = node.oneOf ?? node.anyOf;
    if (variants !== undefined) return [...new Set(variants.map((each) => this.#typeOf(each)))].join(' or ');
    const [first] = node.allOf ?? [];
    if (first !== undefined) return this.#typeOf(first);
    switch (node.type) {
      case 'array':
        return `list of ${this.#typeOf(node.items ?? {})}${limits(node.minItems, node.maxItems, '')}`;
      case 'object':
        return node.properties === undefined && typeof node.additionalProperties === 'object'
          ? `map of ${this.#typeOf(node.additionalProperties)}`
          : 'object';
      case 'string':
        if (node.pattern === this.#identifierPattern) return '[identifier](#identifiers)';
        return node.pattern === undefined
          ? `string${limits(node.minLength, node.maxLength, ' characters')}`
          : `string ${code(node.pattern)}`;
      case 'integer':
      case 'number':
        return `${node.type}${limits(node.minimum, node.maximum, '')}`;
      case 'boolean':
        return 'boolean';
      default:
        return 'any';
    }
  }
}

/** Zod represents a nullable value in two ways: as a choice of two schemas, or as a choice of two types. */
function withoutNull(node: Node): { inner: Node; orNull: boolean } {
  const [one, other] = node.anyOf ?? [];
  if (one !== undefined && other?.type === 'null' && node.anyOf?.length === 2) return { inner: one, orNull: true };
  if (typeof node.type === 'object' && node.type.length === 2 && node.type.includes('null')) {
    return { inner: { ...node, type: node.type.find((each) => each !== 'null') ?? 'null' }, orNull: true };
  }
  return { inner: node, orNull: false };
}

/** Omits the bounds of a safe integer, which are of no use to a reader. */
function limits(least: number | undefined, most: number | undefined, unit: string): string {
  const low = least === undefined || least <= Number.MIN_SAFE_INTEGER ? undefined : least;
  const high = most === undefined || most >= Number.MAX_SAFE_INTEGER ? undefined : most;
  if (low !== undefined && high !== undefined) return `, ${low} to ${high}${unit}`;
  if (low !== undefined) return `, at least ${low}${unit}`;
  return high === undefined ? '' : `, at most ${high}${unit}`;
}

function code(value: string): string {
  return `\`${value}\``;
}

export function link(title: string): string {
  return `[${title}](#${title.toLowerCase().replaceAll(' ', '-')})`;
}
