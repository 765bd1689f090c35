/** Addresses the values within the data of a config by their paths of keys. Pure. */

export type DataPath = readonly string[];

const childOf = (parent: unknown, key: string): unknown =>
  typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key) ? Object(parent)[key] : undefined;

export const valueAt = (data: unknown, path: DataPath): unknown => path.reduce(childOf, data);

/** The values at a path in each version. A list index matches every item of the list, because items move when a list is edited. */
export function valuesLike(versions: readonly unknown[], path: DataPath): readonly unknown[] {
  return path.reduce(
    (values, key) => values.flatMap((each) => (Array.isArray(each) ? each : [childOf(each, key)])),
    versions,
  );
}

/** Returns a copy with other values at these paths, which must exist. */
export function withValues(data: unknown, values: Iterable<readonly [DataPath, unknown]>): unknown {
  // Unlike `structuredClone`, this makes separate copies of the values that a YAML alias shares.
  const copy = JSON.parse(JSON.stringify({ data }));
  for (const [path, value] of values) {
    const whole = ['data', ...path];
    Object(valueAt(copy, whole.slice(0, -1)))[whole.at(-1) ?? ''] = value;
  }
  return copy.data;
}
