/** Finds and reads the config file, and refuses unknown keys. Positions are kept, so that an error can name the line. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../../messaging/errors.js';
import { readTextFile } from '../../../messaging/util/text-file.js';
import { userFolder } from '../../local/user-folders.js';
import { singleYaml, yamlError } from '../../model-files/typed-yaml.js';
import { didYouMean } from '../../presentation/suggest.js';

export interface ConfigFile {
  readonly path: string;
  /** Name for messages: `./quorate.yaml`, or `context prod`. */
  readonly title: string;
  /** Name of the context that these settings come from, or null if they come from a file. */
  readonly context: string | null;
  /** The value at a dotted key, or undefined. */
  get(key: string): unknown;
  /** Returns the location of a key, such as `quorate.yaml:3`, or of the value at the path `inside` below that key. */
  where(key: string, inside?: readonly string[]): string;
}

/**
 * Default paths of the config file. Only the first file that exists is read, so settings from two files are never
 * mixed.
 */
export function defaultConfigPaths(env: NodeJS.ProcessEnv): readonly string[] {
  return ['quorate.yaml', join(userFolder('config', env), 'config.yaml')];
}

/** Returns the path that the user named, even if no such file exists, or else the first default path that exists. */
export function configFilePath(given: string | undefined, env: NodeJS.ProcessEnv): string | undefined {
  return given ?? defaultConfigPaths(env).find((each) => existsSync(each));
}

/**
 * @param knownKeys every key that any command reads, or null to accept all keys.
 * @throws QuorateError `invalid-config` if the file is missing, is not YAML, or contains an unknown key.
 */
export function loadConfigFile(path: string, knownKeys: ReadonlySet<string> | null): ConfigFile {
  const text = readTextFile(path, {
    what: 'the config file',
    remedy: 'Correct the path given with --config or QUORATE_CONFIG.',
  });
  try {
    return configIn(text, path, knownKeys);
  } catch (error) {
    throw yamlError(error, text, path);
  }
}

function configIn(text: string, path: string, knownKeys: ReadonlySet<string> | null): ConfigFile {
  const document = singleYaml(text);
  const settings = document.value ?? {};
  if (!isMapping(settings))
    throw invalid(
      `${path}: must be a YAML mapping of settings`,
      'Write it as `key: value` lines, for example `cluster: demo`.',
    );
  const where: ConfigFile['where'] = (key, inside = []) => `${path}:${document.lineOf([...key.split('.'), ...inside])}`;
  if (knownKeys !== null) refuseUnknownKeys(settings, '', knownKeys, where);
  return { path, title: titleOf(path), context: null, get: (key) => valueAt(settings, key), where };
}

type Mapping = Readonly<Record<string, unknown>>;

function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Prefixes a file in the current folder with `./`, so that it reads as a path. */
function titleOf(path: string): string {
  return path.includes('/') ? path : `./${path}`;
}

function valueAt(settings: Mapping, key: string): unknown {
  const value = key
    .split('.')
    .reduce<unknown>((inside, name) => (isMapping(inside) ? inside[name] : undefined), settings);
  // YAML removes ordinary spaces around a word; remove no-break spaces too.
  return typeof value === 'string' ? value.trim() : (value ?? undefined);
}

function refuseUnknownKeys(
  settings: Mapping,
  prefix: string,
  known: ReadonlySet<string>,
  where: (key: string) => string,
): void {
  for (const [name, value] of Object.entries(settings)) {
    const key = `${prefix}${name}`;
    if (known.has(key)) continue;
    if ([...known].some((each) => each.startsWith(`${key}.`))) {
      if (isMapping(value)) refuseUnknownKeys(value, `${key}.`, known, where);
      if (isMapping(value) || value === null) continue;
    }
    throw invalid(
      `${where(key)}: there is no setting "${key}"`,
      didYouMean(key, [...known]) ?? 'docs/reference/cli.md lists the keys of the config file.',
    );
  }
}

function invalid(message: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy });
}
