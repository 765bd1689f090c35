/** Decides whether a `--set` value of only comments clears a key of a config's data, or is stored as text. */

/** The stored data of a config, and the schema of its type. */
export interface DataShape {
  readonly data?: unknown;
  readonly schema?: unknown;
}

type Schema = Readonly<Record<string, unknown>>;

const valueAt = (root: unknown, path: readonly string[]): unknown =>
  path.reduce((held, key) => Object(held)[key], root);

/**
 * A list or a map is cleared. If the key holds nothing, as when the command is repeated, the schema decides, and without
 * a type the marker of a YAML document.
 */
export function clearsAt(path: readonly string[], { data, schema }: DataShape, value: string): boolean {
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

/** A schema, with those that it refers to or combines. */
function branchesOf(schema: unknown, root: unknown): readonly Schema[] {
  const found = new Set([schema]);
  for (const each of found) {
    const { $ref, anyOf, oneOf, allOf } = Object(each);
    for (const branch of [anyOf, oneOf, allOf].flat()) found.add(branch);
    if (typeof $ref === 'string') found.add(valueAt(root, $ref.split('/').slice(1)));
  }
  return [...found].map((each) => Object(each));
}
