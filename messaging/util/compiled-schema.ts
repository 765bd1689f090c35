/** Turns a schema into plain code at its first use, for values that are validated thousands of times a second. */
import * as z from 'zod';

const known = new WeakMap<z.ZodType, z.ZodType>();

/** Returns the compiled form of the schema. It accepts the same values, and rejects the others with the same issues. */
export function compiled<Schema extends z.ZodType>(schema: Schema): Schema {
  const found = known.get(schema);
  if (found !== undefined) return found as Schema;
  const made = z.compile(schema);
  known.set(schema, made);
  return made;
}
