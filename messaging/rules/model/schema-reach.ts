/** Decides whether a schema checks the texts of the files at a path in the data. If it does not, they need not be read. Pure. */
import { isJsonMap } from '../../wire/kinds/document.js';

/** The schema without the properties that the path does not pass through. */
function along(schema: unknown, [key, ...rest]: readonly string[]): unknown {
  if (key === undefined || !isJsonMap(schema) || !isJsonMap(schema['properties'])) return schema;
  return { ...schema, properties: along(schema['properties'][key], rest) };
}

/** Returns true if in doubt. */
export function readsTexts(schema: unknown, path: readonly string[]): boolean {
  const narrow = JSON.stringify(along(schema, path));
  const text = /"\$\w*ref":/i.test(narrow) ? JSON.stringify(schema) : narrow;
  return /"(?:pattern|minLength|maxLength|format\w*|enum|const|uniqueItems)":/.test(text);
}
