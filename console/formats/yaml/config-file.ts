/** Parses a file of settings, and refuses unknown keys. Positions are kept, so that an error can name the line. */
import { looksSecret } from '../../../messaging/util/secret-shapes.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { findConflict, type Spelling, spellingsIn, startsWith, valueAt, writtenKeys } from '../../local/config-keys.js';
import { didYouMean } from '../suggest.js';
import { singleYaml, yamlError } from './typed-yaml.js';

export interface ConfigFile {
  readonly path: string;
  /** Name for messages: `./quorate.yaml`, or `context prod`. */
  readonly title: string;
  /** Name of the context that these settings come from, or null if they come from a file. */
  readonly context: string | null;
  /** The context of the nats CLI from which that context takes its servers. */
  readonly natsContext?: string | undefined;
  /** Values that look like mistakes, each with its line. */
  readonly warnings?: readonly string[] | undefined;
  /** The value at a dotted key, or undefined. */
  get(key: string): unknown;
  /** Returns the location of a key, such as `quorate.yaml:3`, or of the value at the path `inside` below that key. */
  where(key: string, inside?: readonly string[]): string;
}

export function parseConfigFile(text: string, path: string, knownKeys: ReadonlySet<string> | null): ConfigFile {
  try {
    return configIn(text, path, knownKeys);
  } catch (error) {
    const problem = yamlError(error, text, path);
    if (problem instanceof QuorateError) problem.message = withoutPasswords(problem.message, text);
    throw problem;
  }
}

/** YAML takes a password that begins with `!`, `&`, `*` or `#` for syntax, and its messages repeat that. */
function withoutPasswords(message: string, text: string): string {
  const values = text.matchAll(/^\s*\w*(?:password|token)\w*\s*:(.*)$/gim);
  const words = [...values].flatMap(([, value = '']) => value.match(/[^\s!&*#"'{}[\],]+/g) ?? []);
  return words.filter(looksSecret).reduce((rest, word) => rest.replaceAll(word, '***'), message);
}

function configIn(text: string, path: string, knownKeys: ReadonlySet<string> | null): ConfigFile {
  const document = singleYaml(text);
  const settings = document.value ?? {};
  if (!isJsonMap(settings))
    throw invalid(
      `${path}: must be a YAML mapping of settings`,
      'Write it as `key: value` lines, for example `cluster: demo`.',
    );
  const spellings = spellingsIn(settings);
  const placeOf = (written: readonly string[]): string => `${path}:${document.lineOf(written)}`;
  const [one, other] = findConflict(spellings) ?? [];
  if (one !== undefined && other !== undefined)
    throw invalid(
      `${placeOf(other.written)}: ${one.names.join('.')} is given twice, with another value in line ${document.lineOf(one.written)}`,
      'Remove one of them: a name with dots is the same setting as the nested keys.',
    );
  if (knownKeys !== null) for (const each of spellings) refuseUnknownKey(each, [...knownKeys], placeOf);
  return {
    path,
    title: titleOf(path),
    context: null,
    warnings: (document.warnings ?? []).map(
      ({ line, message }) => `${path}:${line}: ${withoutPasswords(message, text)}`,
    ),
    get(key) {
      const value = valueAt(spellings, key.split('.'));
      // YAML removes ordinary spaces around a word; remove no-break spaces too.
      return typeof value === 'string' ? value.trim() : (value ?? undefined);
    },
    where: (key, inside = []) => placeOf(nearestKeys(spellings, [...key.split('.'), ...inside])),
  };
}

/** The keys in the file for these names, or for the nearest section that contains them. */
function nearestKeys(spellings: readonly Spelling[], names: readonly string[]): readonly string[] {
  const found = spellings.find((each) => startsWith(each.names, names));
  if (found !== undefined) return writtenKeys(found, names);
  return names.length === 0 ? [] : nearestKeys(spellings, names.slice(0, -1));
}

/** Prefixes a file in the current folder with `./`, so that it reads as a path. */
function titleOf(path: string): string {
  return path.includes('/') ? path : `./${path}`;
}

function refuseUnknownKey(
  spelling: Spelling,
  known: readonly string[],
  placeOf: (written: readonly string[]) => string,
): void {
  const { written, value } = spelling;
  for (let depth = 1; depth <= written.length; depth += 1) {
    const key = written.slice(0, depth).join('.');
    // The schema of a setting judges everything below it.
    if (known.includes(key) || (key.startsWith('router.apply.') && known.includes('router.apply'))) return;
    const hasSection = depth < written.length || value === null || isJsonMap(value);
    if (hasSection && known.some((each) => each.startsWith(`${key}.`))) continue;
    throw invalid(
      `${placeOf(written.slice(0, depth))}: there is no setting "${key}"`,
      didYouMean(key, known) ?? 'docs/reference/cli.md lists the keys of the config file.',
    );
  }
}

function invalid(message: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy });
}
