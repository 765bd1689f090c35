/**
 * Finds unquoted values in a config, such as `False`, `off` or `0x1F`. The parser leaves them as strings, although other YAML
 * parsers read them as booleans or numbers. `apply/booleans.ts` converts or refuses the boolean words, and the other values
 * cause a warning.
 */

import { isSecretName } from '../../messaging/util/secret-settings.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { valueAt, withValues } from './data-paths.js';
import type { EntityRules } from './entity-rules.js';
import { asNumber, asTruth } from './spec-values.js';

export interface UnquotedText {
  /** The keys that lead to the value, within the config's data. */
  readonly path: readonly string[];
  readonly text: string;
  /** `FILE:LINE`, or the flag. */
  readonly place: string;
}

/** The booleans of YAML 1.2, besides `true` and `false`. */
export const isYamlBoolean = ({ text }: UnquotedText): boolean => /^(?:True|TRUE|False|FALSE)$/.test(text);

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
    if (valueAt(data, path) !== text) return [];
    const value = resembled(text);
    try {
      rules.checkData(type, withValues(data, [[path, value]]), data);
    } catch {
      return [];
    }
    const isLarge = typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
    const other = isLarge ? '' : `, or write ${typeof value === 'boolean' ? value : 'the number as in JSON'}`;
    if (isSecretName(String(path.at(-1))))
      return `${place}: ${['data', ...path].join('.')} is read as a text, which the schema does not ask for; quote it`;
    return `${place}: ${['data', ...path].join('.')} is read as the text "${text}", which the schema does not ask for; quote it${other}`;
  });
}
