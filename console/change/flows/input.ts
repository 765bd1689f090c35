/** Reads entities from flags, or from the files that the command line names. */

import { Lexer } from 'yaml';
import * as z from 'zod';
import { nameOfGiven } from '../../../messaging/files/given-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { documentFields } from '../../../messaging/wire/schemas/model.js';
import { takeSavedBlocks } from '../../contents/copies.js';
import { misreadSecret, quoteSecret, quotesSecret } from '../../formats/yaml/quoted-secrets.js';
import { parseYaml, singleYaml } from '../../formats/yaml/typed-yaml.js';
import { YamlProblem } from '../../formats/yaml/yaml-checks.js';
import { readTextOrSnapshot } from '../../model-files/snapshot-file.js';
import { specValue, typeOfField } from '../../model-files/spec-values.js';
import { lookalikesIn, type UnquotedText } from '../../model-files/unquoted.js';
import { usageError } from '../../terminal/context.js';
import { emptyFolderRemedy } from '../input/apply/broken-checkout.js';
import {
  type EntityFile,
  filesAt,
  filesWithoutFollowingLinks,
  fromSnapshot,
  mayHoldEntities,
  readEntityFile,
  withoutOlderCopies,
} from '../input/apply/entity-files.js';
import { ValueFiles } from '../input/apply/value-files.js';
import { type DataShape, shouldClearKey } from './empty-document.js';

export interface GivenFiles extends EntityFile {
  /**
   * Returns the first place where entities may be missing by accident, such as a broken link. `--prune` must not delete
   * anything if there is one. Calling this may run git.
   */
  readonly firstGap: () => Gap | undefined;
  /** Whether the files are copies of a model, such as an export or the saved models of routers. */
  readonly isCopy: boolean;
}

interface Gap {
  readonly sentence: string;
  readonly remedy: string;
}

export interface FileOptions {
  /** The kind of the rows of a table that has no such column. */
  readonly kind: string | undefined;
  readonly allowEmpty?: boolean;
  /** The remedy in the error for input without entities. */
  readonly emptyRemedy?: string;
}

/**
 * Reads files and folders. Input without any entity is refused, and so is a blank file among others, because a program
 * that fails leaves such a file behind.
 * @throws QuorateError `invalid-config` | `import-invalid` with the file and the problem.
 */
export async function readFiles(
  paths: readonly string[],
  { kind, allowEmpty = false, emptyRemedy = 'Check the file, and the program that wrote it.' }: FileOptions,
): Promise<GivenFiles> {
  const refuseEmpty = (message: string): void => {
    if (!allowEmpty) throw new QuorateError('invalid-config', message, { remedy: emptyRemedy });
  };
  const brokenLinks: string[] = [];
  const bare: string[] = [];
  const values = new ValueFiles(paths);
  const { isValue } = values.sort(paths.flatMap(filesWithoutFollowingLinks));
  const found = new Map(
    paths.map((path) => [
      path,
      filesAt(
        path,
        (sentence) => brokenLinks.push(sentence),
        (folder) => bare.push(folder),
        isValue,
      ),
    ]),
  );
  const files = [...found.values()].flat();
  const [read, empty]: [EntityFile[], string[]] = [[], []];
  const sorted = values.sort([...new Set(files)]);
  for (const { file, tree } of sorted.withEntities) {
    const where = nameOfGiven(file);
    const content =
      tree?.text ??
      (await readTextOrSnapshot(file, {
        remedy: 'Correct the path given with --file, or its permissions.',
      }));
    const each =
      typeof content === 'string'
        ? readEntityFile(content, where, kind, { readFile: values.readerFor(file), tree })
        : fromSnapshot(content, where);
    const sentence = `${where} contains no entities`;
    if (typeof content === 'string' && content.trim() === '') refuseEmpty(sentence);
    if (each.documents.length === 0 && !allowEmpty) empty.push(sentence);
    read.push(each);
  }
  for (const [path, { length }] of found)
    if (length === 0 && !values.hasReadIn(path))
      refuseEmpty(`the folder ${path} has no file that ends in .yaml, .yml, .json, .csv or .tsv`);
  const documents = withoutOlderCopies(
    read.flatMap((file) => file.documents.map((each) => (file.wholeModel ? { ...each, isExported: true } : each))),
  );
  if (documents.length === 0) refuseEmpty(empty.join('; '));
  takeSavedBlocks(
    files,
    documents.filter(({ savedChange }) => savedChange !== undefined),
  );
  const wholeModel = read.find((each) => each.wholeModel !== undefined)?.wholeModel;
  const unmeant = bare.filter((folder) => !allowEmpty && !sorted.isValue(folder));
  const gaps = gapsOf(brokenLinks, empty, unmeant);
  return {
    documents,
    wholeModel,
    isCopy:
      wholeModel !== undefined || (documents.length > 0 && documents.every((each) => each.savedChange !== undefined)),
    notes: [...read.flatMap(({ notes }) => notes), ...values.warnings, ...gaps.map(({ sentence }) => sentence)],
    firstGap: () =>
      gaps[0] ?? paths.flatMap((path) => values.gapsBelow(path)).find(({ path }) => mayHoldEntities(path)),
  };
}

function gapsOf(brokenLinks: readonly string[], empty: readonly string[], bare: readonly string[]): readonly Gap[] {
  const emptyRemedy = 'If you removed these entities on purpose, delete that file, or give --allow-empty.';
  return [
    ...brokenLinks.map((sentence) => ({ sentence, remedy: 'Correct the link, or remove it.' })),
    ...empty.map((sentence) => ({ sentence, remedy: emptyRemedy })),
    ...bare.map((folder) => ({ sentence: `${folder} is an empty folder`, remedy: emptyFolderRemedy })),
  ];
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
 * Parses flags such as `--set cost=5`, `--set 'roleAttributes=[a, b]'` and `--set address.host=web`. The key is a path within
 * the spec. Values of text fields are used literally, and other values are parsed as YAML. `null` removes a field. An empty
 * YAML document also removes a field, unless it may be meant as text. Within a config's data, the stored data and the schema in
 * `config` decide which is meant.
 */
export function parseSets(given: readonly string[], config: DataShape = {}): Record<string, unknown> {
  const spec: Record<string, unknown> = {};
  for (const each of given) {
    const [key, value] = keyAndValue(each, '--set');
    const path = key.replace(/^spec\./, '').split('.');
    if (path.some((part) => part === '' || part === '__proto__'))
      throw usageError(`--set: "${key}" is not a path of keys`, 'Write it as key=value or outer.inner=value.');
    const [field = ''] = path;
    const within = Object.values(documentFields).find((name) => name === field);
    const isField = path.length === 1 && within === undefined;
    const parsed = isField ? parseField(field, value.replace(/[\r\n]+$/, ''), each) : parseValue(value, each, within);
    const isEmptyDocument = parsed === null && value.includes('\n') && !nullWord.test(value.trim());
    const mayBeText = path.length > 1 && !(field === 'data' && shouldClearKey(path.slice(1), config, value));
    putIn(spec, path, isEmptyDocument && mayBeText ? value : parsed);
  }
  return spec;
}

/**
 * Finds the unquoted strings that resemble a boolean or a number in the `--set` flags for a config's data. The flags must be
 * valid.
 */
export function unquotedInSets(given: readonly string[]): readonly UnquotedText[] {
  return given.flatMap((each) => {
    const [key, text] = keyAndValue(each, '--set');
    const [field, ...outer] = key.replace(/^spec\./, '').split('.');
    if (field !== 'data' || isLiteral(text)) return [];
    const { value, source } = singleYaml(text, { within: field });
    const found = [...lookalikesIn(value)].filter(({ path }) => source?.isUnquoted(path) === true);
    return found.map(({ path, text }) => ({ path: [...outer, ...path], text, place: '--set' }));
  });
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

const nullWord = /^(?:null|Null|NULL|~)$/;

function parseField(field: string, value: string, given: string): unknown {
  const type = typeOfField(field);
  if (nullWord.test(value)) return null;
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

/** Matches one line that YAML would read as a directive, an anchor, the head of a block, or a document marker. */
const yamlMarkup = /^\s*(?:[%&|>]|(?:---|\.\.\.)(?!\S))[^\n]*\n*$/;

const isLiteral = (value: string): boolean => value === '' || value.startsWith('#') || yamlMarkup.test(value);

function parseValue(value: string, given: string, within?: string): unknown {
  if (isLiteral(value)) return value;
  const parsed = parseAsYaml(value, given, within);
  // YAML would join the lines of a text without quotes, such as a certificate, and drop its final newline.
  if (typeof parsed === 'string' && value.includes('\n') && !/^\s*(?:["'|>]|!!)/.test(value)) return value;
  // Reject a YAML comment in a single-line value, because it is never intended as a comment. A multi-line value comes
  // from a file, which may have real comments.
  const comment = value.includes('\n') ? undefined : [...new Lexer().lex(value)].find((token) => token.startsWith('#'));
  if (comment === undefined) return parsed;
  throw valueError(
    given,
    `in "${given}", YAML reads ${comment} as a comment, not as a value`,
    'Quote the text that contains it: --set \'key="red #1"\' or --set \'key=["#web", "#db"]\'.',
  );
}

function parseAsYaml(value: string, given: string, within: string | undefined): unknown {
  try {
    return parseYaml(value, { hasRoles: true, within });
  } catch (error) {
    if (within === 'data' && error instanceof YamlProblem && value.trim().includes('\n'))
      throw valueError(
        given,
        `line ${error.line} of the value of ${keyAndValue(given, '--set')[0]}: ${error.message}`,
        'To store the text of a file, write `key: !file PATH` in the YAML of the config, and use `quorate apply -f FILE`.',
      );
    if (within !== undefined && error instanceof YamlProblem && !error.isSyntax)
      throw valueError(given, `in "${given}", ${error.message}`, error.remedy);
    const remedy = value.trimStart().startsWith('[')
      ? 'Quote each item: --set \'key=["one", "two"]\'.'
      : 'Quote it as text: --set \'key="value"\'.';
    throw valueError(given, `the value of "${given}" is not valid YAML`, remedy);
  }
}

function valueError(given: string, message: string, remedy: string): QuorateError {
  if (!quotesSecret(message, given)) return usageError(`--set: ${message}`, remedy);
  return usageError(`--set: in the value of ${keyAndValue(given, '--set')[0]}, ${misreadSecret}`, quoteSecret);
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
