/**
 * Reads YAML without losing what was typed. Plain YAML turns 0815, 1.10 and 8949020000012345678 into numbers, which print as 815,
 * 1.1 and a rounded number. Here a value is a number only if the number prints exactly as it was typed; otherwise it stays text.
 * A field that needs text converts with `String` and gets the original.
 */
import { parse, type ScalarTag, type SchemaOptions } from 'yaml';
import { type ErrorCode, QuorateError } from '../messaging/errors.js';

const scalar = (name: string, test: RegExp, resolve: (source: string) => unknown): ScalarTag => ({
  tag: `tag:yaml.org,2002:${name}`,
  default: true,
  test,
  resolve,
});

/** At most fifteen digits, which a JavaScript number always keeps exactly. */
const exactScalars: ScalarTag[] = [
  scalar('null', /^(?:~|null)?$/, () => null),
  scalar('bool', /^(?:true|false)$/, (source) => source === 'true'),
  scalar('int', /^(?:0|-?[1-9]\d{0,14})$/, Number),
  scalar('float', /^-?(?=[\d.]{3,16}$)(?:0|[1-9]\d*)\.\d*[1-9]$/, Number),
];

/** Options for all reading functions of the library. */
export const asTyped: SchemaOptions = { schema: 'failsafe', customTags: exactScalars };

/**
 * @param options `texts`: numbers and booleans are returned as the typed text too. @throws Error of the library if the text is
 * not valid YAML
 */
export function parseYaml(text: string, { texts = false } = {}): unknown {
  const asText = (_key: unknown, value: unknown): unknown =>
    typeof value === 'number' || typeof value === 'boolean' ? String(value) : value;
  return texts ? (parse(text, asText, asTyped) as unknown) : (parse(text, asTyped) as unknown);
}

/** The same for JSON, as a reviver for `JSON.parse`: a number that would lose digits stays text. */
export function exactNumber(_key: string, value: unknown, from?: { readonly source?: string }): unknown {
  return typeof value === 'number' && String(value) !== from?.source ? (from?.source ?? value) : value;
}

/**
 * Finds no-break spaces, which come from web pages and word processors, look like ordinary spaces, and are letters to YAML. They
 * are the likely cause when a text was refused. Null: none stands where it would matter.
 */
export function invisibleCause(text: string, where: string, code: ErrorCode = 'invalid-config'): QuorateError | null {
  const line = text.split('\n').findIndex((each) => /^[\s-]*\u00a0|^[^:#]*:\u00a0|\u00a0$/u.test(each));
  if (line < 0) return null;
  return new QuorateError(code, `${where}:${line + 1}: this is a no-break space, but YAML needs an ordinary one`, {
    remedy:
      'Replace it with a space: it looks the same, and comes with text that is copied from a web page or a document.',
  });
}
