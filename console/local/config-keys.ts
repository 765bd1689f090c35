/**
 * The spellings of the keys in a config file. A name with dots is the same as nested keys, at any depth, so
 * `node.backup.keep: 3` may also be written as `node: { backup.keep: 3 }`. The name of an agent's rule keeps its dots.
 */
import { isDeepStrictEqual } from 'node:util';
import { isJsonMap, type JsonMap } from '../../messaging/wire/kinds/document.js';

/** One value of the file. */
export interface Spelling {
  /** The keys that lead to the value in the file. */
  readonly written: readonly string[];
  /** The keys that would lead to it if all were nested. */
  readonly names: readonly string[];
  readonly value: unknown;
}

const rulesKey = ['router', 'apply'];

export function spellingsIn(map: JsonMap, above: Omit<Spelling, 'value'> = { written: [], names: [] }): Spelling[] {
  return Object.entries(map).flatMap(([key, value]) => {
    const place = { written: [...above.written, key], names: namesOf(above.names, key, value) };
    return isJsonMap(value) && Object.keys(value).length > 0 ? spellingsIn(value, place) : { ...place, value };
  });
}

function namesOf(above: readonly string[], key: string, value: unknown): readonly string[] {
  const names = [...above, ...key.split('.')];
  if (!startsWith(names, rulesKey) || names.length <= rulesKey.length + 1) return names;
  if (above.length > rulesKey.length) return [...above, key];
  // A rule is a map. Any other value, and the map of a rule's files, belongs to a field, whose name follows the rule's.
  const isRule = isJsonMap(value) && (names.at(-1) !== 'files' || 'reload' in value);
  const ruleEnd = isRule || value === null ? names.length : -1;
  return [...rulesKey, names.slice(rulesKey.length, ruleEnd).join('.'), ...names.slice(ruleEnd)];
}

export function startsWith(names: readonly string[], prefix: readonly string[]): boolean {
  return prefix.every((name, at) => names[at] === name);
}

/** The keys in the file that spell `prefix`. The last one may also contain further names. */
export function writtenKeys({ written }: Spelling, prefix: readonly string[]): readonly string[] {
  const { length } = prefix.join('.');
  return written.filter((_key, at) => written.slice(0, at).join('.').length < length);
}

/** Two spellings that give one setting different values. A key without a value contradicts nothing. */
export function findConflict(spellings: readonly Spelling[]): readonly [Spelling, Spelling] | undefined {
  const given = spellings.filter(({ value }) => value !== null && !isJsonMap(value));
  for (const one of given) {
    const differs = ({ names, value }: Spelling): boolean =>
      names.length > one.names.length || !isDeepStrictEqual(value, one.value);
    const other = given.find((each) => startsWith(each.names, one.names) && differs(each));
    if (other !== undefined) return [one, other];
  }
  return undefined;
}

/** The value of a setting or a section, with all keys nested; undefined if the file does not have it. */
export function valueAt(spellings: readonly Spelling[], prefix: readonly string[]): unknown {
  const below = spellings.filter(({ names }) => startsWith(names, prefix));
  const keys = new Set(below.flatMap(({ names }) => names[prefix.length] ?? []));
  if (keys.size === 0) return (below.find(({ value }) => value !== null) ?? below[0])?.value;
  return Object.fromEntries([...keys].map((key) => [key, valueAt(below, [...prefix, key])]));
}
