/**
 * Warns about unquoted values in a config, such as `False`, `off` or `0x1F`. They are read as strings, although other
 * YAML parsers read them as booleans or numbers, and to a router's program the string "False" may well mean true.
 */
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { EntityRules } from '../../entity-rules.js';
import { asNumber, asTruth } from './spec-values.js';

export interface UnquotedText {
  /** The keys that lead to the value, within the config's data. */
  readonly path: readonly string[];
  readonly text: string;
  /** `FILE:LINE`, or the flag. */
  readonly place: string;
}

/** The boolean or number that the text resembles, if any. */
function resembled(text: string): boolean | number | undefined {
  if (/^[+-]?\.(?:inf|nan)$/i.test(text)) return 0;
  const value = text.length === 1 ? text : asNumber(asTruth(text));
  return typeof value === 'boolean' || typeof value === 'number' ? value : undefined;
}

/** Finds the strings in `value` that resemble a boolean or a number, whether or not they were quoted. */
export function* lookalikesIn(value: unknown, path: readonly string[] = []): Generator<Omit<UnquotedText, 'place'>> {
  if (typeof value === 'string' && resembled(value) !== undefined) yield { path, text: value };
  if (typeof value !== 'object' || value === null) return;
  for (const [key, inner] of Object.entries(value)) yield* lookalikesIn(inner, [...path, key]);
}

/** Returns a warning for each text at whose place the schema would also accept the boolean or number. */
export function uncheckedTexts(
  texts: readonly UnquotedText[],
  data: unknown,
  type: Pick<Entity, 'name' | 'spec'>,
  rules: EntityRules,
): readonly string[] {
  return texts.flatMap(({ path, text, place }) => {
    const value = resembled(text);
    try {
      rules.checkData(type, replacedAt(data, path, value), data);
    } catch {
      return [];
    }
    const isLarge = typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
    const other = isLarge ? '' : `, or write ${typeof value === 'boolean' ? value : 'the number as in JSON'}`;
    return `${place}: ${['data', ...path].join('.')} is read as the text "${text}", which the schema does not ask for; quote it${other}`;
  });
}

function replacedAt(data: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const replaced = (at: string, each: unknown): unknown => (at === key ? replacedAt(each, rest, value) : each);
  if (Array.isArray(data)) return data.map((each, at) => replaced(String(at), each));
  return isJsonMap(data)
    ? Object.fromEntries(Object.entries(data).map(([at, each]) => [at, replaced(at, each)]))
    : data;
}
