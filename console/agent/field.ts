/** Finds the text, or the files, that the `field` of a rule names. Pure. */
import { StepError } from '../../messaging/clients/router/config/config-handler.js';
import type { ConfigTypes } from '../../messaging/clients/router/config/effective-config.js';
import { isJsonMap, shortened } from '../../messaging/wire/kinds/document.js';
import { namesProblem } from '../model-files/formats/file-names.js';

/** @throws StepError if the data has no text there */
export function textOfField(data: unknown, field: string): string {
  const value = valueAt(data, field);
  if (typeof value === 'string') return value;
  throw new StepError(`the field ${field} ${value === undefined ? 'is missing' : 'is not a text'}`, 'render');
}

/** The text of each file by its relative path. There are none if the router lacks the field's type. @throws StepError */
export function filesOfField(data: unknown, field: string, types: ConfigTypes): readonly (readonly [string, string])[] {
  const value = valueAt(data, field);
  const refusal = (problem: string) => new StepError(`the field ${field} ${problem}`, 'render');
  const hasType = typeof types === 'string' || Object.keys(Object(data)).some((type) => field.startsWith(`${type}.`));
  if (!hasType) return [];
  if (!isJsonMap(value)) throw refusal(value === undefined ? 'is missing' : 'is not a map of files; use !folder');
  const problem = namesProblem(Object.keys(value));
  if (problem !== undefined) throw refusal(`is no folder: ${problem}`);
  return Object.entries(value).map(([name, text]) => {
    if (typeof text !== 'string') throw refusal(`has no text for ${shortened(name)}`);
    return [name, text];
  });
}

/** Dots separate keys, but keys such as `site.v1` and `nginx.conf` contain dots too. The longest key is taken. */
function valueAt(data: unknown, path: string): unknown {
  const entries = typeof data === 'object' && data !== null ? Object.entries(data) : [];
  const [found] = entries.filter(([key]) => `${path}.`.startsWith(`${key}.`)).sort(([a], [b]) => b.length - a.length);
  if (found === undefined) return undefined;
  const [key, value] = found;
  return key === path ? value : valueAt(value, path.slice(key.length + 1));
}
