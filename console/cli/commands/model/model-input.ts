/** Reads entities from flags, or from a YAML or JSON file. */
import { Lexer } from 'yaml';
import * as z from 'zod';
import { isJsonMap } from '../../../../messaging/kinds/document.js';
import { documentFields } from '../../../../messaging/schemas/model.js';
import { type EntityDocument, parseDocuments } from '../../../model-files/entity-document.js';
import { specValue, typeOfField } from '../../../model-files/spec-values.js';
import { parseYaml } from '../../../model-files/typed-yaml.js';
import { usageError } from '../command.js';
import { nameOfGiven, readGiven } from '../given-file.js';

/** @throws QuorateError `invalid-config` with the file and the problem. */
export async function readDocuments(file: string): Promise<readonly EntityDocument[]> {
  const remedy = 'Correct the path given with --file; - reads standard input.';
  return parseDocuments(await readGiven(file, { remedy }), nameOfGiven(file));
}

/** `--tag site=berlin` sets a tag, `--tag site=` sets it to an empty text, `--tag site-` removes it. */
export function parseTags(given: readonly string[]): Record<string, string | null> {
  return Object.fromEntries(
    given.map((each) => {
      if (each.endsWith('-') && !each.includes('=')) return [each.slice(0, -1), null];
      const [key, value] = keyAndValue(each, '--tag');
      return [key, value];
    }),
  );
}

/**
 * Parses flags such as `--set cost=5`, `--set 'roleAttributes=[a, b]'` and `--set address.host=web`. The key is a path
 * within the spec. Values of text fields are used literally, and other values are parsed as YAML. `null` removes a
 * field.
 */
export function parseSets(given: readonly string[]): Record<string, unknown> {
  const spec: Record<string, unknown> = {};
  for (const each of given) {
    const [key, value] = keyAndValue(each, '--set');
    const path = key.replace(/^spec\./, '').split('.');
    if (path.some((part) => part === '' || part === '__proto__'))
      throw usageError(`--set: "${key}" is not a path of keys`, 'Write it as key=value or outer.inner=value.');
    const [field = ''] = path;
    const isData = Object.values(documentFields).includes(field);
    putIn(spec, path, path.length === 1 && !isData ? parseField(field, value, each) : parseValue(value, each, isData));
  }
  return spec;
}

/**
 * Whether these `--set` flags change individual values within a config's data, rather than replace the data as a whole.
 */
export function setsWithinData(given: readonly string[]): boolean {
  const keys = given.map((each) => each.replace(/^spec\./, ''));
  return keys.some((key) => key.startsWith('data.')) && !keys.some((key) => key.startsWith('data='));
}

/**
 * Merges maps recursively, where null removes a key, as in RFC 7386. If `held` is a list, a patch whose keys are all
 * numbers changes the items at those indexes.
 */
export function mergedData(held: unknown, patch: unknown): unknown {
  if (!isJsonMap(patch)) return patch;
  const isList = Array.isArray(held) && Object.keys(patch).every((key) => /^\d+$/.test(key));
  const merged = new Map(isList || isJsonMap(held) ? Object.entries(held) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key);
    else merged.set(key, mergedData(merged.get(key), value));
  }
  return isList ? [...merged.values()] : Object.fromEntries(merged);
}

function parseField(field: string, value: string, given: string): unknown {
  const type = typeOfField(field);
  if (/^(?:null|Null|NULL|~)$/.test(value)) return null;
  if (type === 'text' && !/^["']/.test(value)) return value;
  // Most roles begin with #, which would start a comment in YAML, so split such lists at commas instead. Their items
  // never contain a comma.
  if (type === 'texts' && !/["'\n]|^- /.test(value)) return itemsOf(value);
  return specValue(field, parseValue(value, given));
}

function itemsOf(value: string): readonly string[] {
  const inside = /^\s*\[(.*)\]\s*$/.exec(value)?.[1] ?? value;
  return inside
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

function parseValue(value: string, given: string, isData = false): unknown {
  if (value === '' || value.startsWith('#')) return value;
  const parsed = parseAsYaml(value, given, isData);
  // Reject a YAML comment in a single-line value, because it is never intended as a comment. A multi-line value comes
  // from a file, which may have real comments.
  const comment = value.includes('\n') ? undefined : [...new Lexer().lex(value)].find((token) => token.startsWith('#'));
  if (comment === undefined) return parsed;
  throw usageError(
    `--set: in "${given}", YAML reads ${comment} as a comment, not as a value`,
    'Quote the text that contains it: --set \'key="red #1"\' or --set \'key=["#web", "#db"]\'.',
  );
}

function parseAsYaml(value: string, given: string, isData: boolean): unknown {
  try {
    return parseYaml(value, { hasRoles: true, isData });
  } catch {
    const remedy = value.trimStart().startsWith('[')
      ? 'Quote each item: --set \'key=["one", "two"]\'.'
      : 'Quote it as text: --set \'key="value"\'.';
    throw usageError(`--set: the value of "${given}" is not valid YAML`, remedy);
  }
}

function putIn(target: Record<string, unknown>, [key = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) {
    target[key] = value;
    return;
  }
  const inner = z.record(z.string(), z.unknown()).safeParse(target[key]);
  const next = inner.success ? inner.data : {};
  target[key] = next;
  putIn(next, rest, value);
}

function keyAndValue(given: string, flag: string): [string, string] {
  const at = given.indexOf('=');
  if (at < 1) throw usageError(`${flag}: "${given}" has no value`, `Write it as ${flag} key=value.`);
  return [given.slice(0, at), given.slice(at + 1)];
}
