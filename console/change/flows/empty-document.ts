/** Decides whether a `--set` value that contains only comments clears a key of a config's data, or is stored as text. */

/** The stored data of a config, and the schema of its type. */
export interface DataShape {
  readonly data?: unknown;
  readonly schema?: unknown;
}

type Schema = Readonly<Record<string, unknown>>;

const valueAt = (root: unknown, path: readonly string[]): unknown =>
  path.reduce((held, key) => Object(held)[key], root);

/**
 * Whether the value clears the key at `path`. A key that holds a list or a map is cleared. If the key has no value, as when the
 * command is repeated, it is cleared unless the schema allows a string. If the schema gives no type, the key is cleared only if
 * the value contains the YAML document marker `---`.
 */
export function shouldClearKey(path: readonly string[], { data, schema }: DataShape, value: string): boolean {
  const held = valueAt(data, path);
  if (held !== undefined && held !== null) return typeof held === 'object';
  let schemas = branchesOf(schema, schema);
  for (const key of path)
    schemas = schemas.flatMap(({ properties, items, additionalProperties }) =>
      branchesOf(Object(properties)[key] ?? items ?? additionalProperties, schema),
    );
  const types = schemas.flatMap(({ type }) => type ?? []);
  return types.length > 0 ? !types.includes('string') : data !== undefined && /^---(?!\S)/m.test(value);
}

/** Returns the schema and all subschemas that it reaches through `$ref`, `anyOf`, `oneOf` and `allOf`. */
function branchesOf(schema: unknown, root: unknown): readonly Schema[] {
  const found = new Set([schema]);
  for (const each of found) {
    const { $ref, anyOf, oneOf, allOf } = Object(each);
    for (const branch of [anyOf, oneOf, allOf].flat()) found.add(branch);
    if (typeof $ref === 'string') found.add(valueAt(root, $ref.split('/').slice(1)));
  }
  return [...found].map((each) => Object(each));
}
