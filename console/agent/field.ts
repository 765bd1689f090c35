/** Finds the text that the `field` of a rule names. Pure. */
import { StepError } from '../../messaging/clients/router/config/config-handler.js';

/** @throws StepError if the data has no text there */
export function textOfField(data: unknown, field: string): string {
  const value = valueAt(data, field);
  if (typeof value === 'string') return value;
  throw new StepError(`the field ${field} ${value === undefined ? 'is missing' : 'is not a text'}`, 'render');
}

/** Dots separate keys, but keys such as `site.v1` and `nginx.conf` contain dots too. The longest key is taken. */
function valueAt(data: unknown, path: string): unknown {
  const entries = typeof data === 'object' && data !== null ? Object.entries(data) : [];
  const [found] = entries.filter(([key]) => `${path}.`.startsWith(`${key}.`)).sort(([a], [b]) => b.length - a.length);
  if (found === undefined) return undefined;
  const [key, value] = found;
  return key === path ? value : valueAt(value, path.slice(key.length + 1));
}
