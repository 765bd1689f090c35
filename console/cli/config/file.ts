/** Finds and reads the config file, and refuses unknown keys. Positions are kept, so that an error can name the line. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Document, isMap, isNode, isScalar, LineCounter, parseDocument, type YAMLMap } from 'yaml';
import { QuorateError } from '../../../messaging/errors.js';
import { readTextFile } from '../../../messaging/text/text-file.js';
import { asTyped, invisibleCause } from '../../typed-yaml.js';
import { userFolder } from '../../user-folders.js';
import { didYouMean } from '../output/suggest.js';

export interface ConfigFile {
  readonly path: string;
  /** Name for messages: `./quorate.yaml`, or `context prod`. */
  readonly title: string;
  /** Name of the context that these settings come from; null: a file. */
  readonly context: string | null;
  /** The value at a dotted key, or undefined. */
  get(key: string): unknown;
  /** `quorate.yaml:3` */
  where(key: string): string;
}

/** Usual paths of the config file. Only the first existing one is read: settings of two files are never mixed. */
export function defaultConfigPaths(env: NodeJS.ProcessEnv): readonly string[] {
  return ['quorate.yaml', join(userFolder('config', env), 'config.yaml')];
}

/** The path that the user named, even if no such file exists; otherwise the first usual path that exists. */
export function configFilePath(given: string | undefined, env: NodeJS.ProcessEnv): string | undefined {
  return given ?? defaultConfigPaths(env).find((each) => existsSync(each));
}

/**
 * @param knownKeys every key that any command reads.
 * @throws QuorateError `invalid-config` if the file is missing, is not YAML, or contains an unknown key.
 */
export function loadConfigFile(path: string, knownKeys: ReadonlySet<string>): ConfigFile {
  const text = readTextFile(path, {
    what: 'the config file',
    remedy: 'Correct the path given with --config or QUORATE_CONFIG.',
  });
  try {
    return configIn(text, path, knownKeys);
  } catch (error) {
    throw invisibleCause(text, path) ?? error;
  }
}

function configIn(text: string, path: string, knownKeys: ReadonlySet<string>): ConfigFile {
  const lines = new LineCounter();
  const document = parseDocument(text, { ...asTyped, lineCounter: lines, prettyErrors: false });
  const problem = document.errors[0];
  if (problem !== undefined) {
    const at = lines.linePos(problem.pos[0]);
    throw invalid(`${path}:${at.line}: not valid YAML: ${problem.message}`, 'Correct the line that is named.');
  }
  const whereOf = (offset: number | undefined): string =>
    offset === undefined ? path : `${path}:${lines.linePos(offset).line}`;
  if (document.contents !== null && !isMap(document.contents)) {
    if (isScalar(document.contents) && document.contents.value === null) return emptyFile(path);
    throw invalid(
      `${path}: must be a YAML mapping of settings`,
      'Write it as `key: value` lines, for example `cluster: demo`.',
    );
  }
  if (document.contents !== null) refuseUnknownKeys(document.contents, '', knownKeys, whereOf);
  return {
    path,
    title: titleOf(path),
    context: null,
    get: (key) => valueAt(document, key),
    where: (key) => {
      const node: unknown = document.getIn(key.split('.'), true);
      return whereOf(isNode(node) ? node.range?.[0] : undefined);
    },
  };
}

function emptyFile(path: string): ConfigFile {
  return { path, title: titleOf(path), context: null, get: () => undefined, where: () => path };
}

/** Add `./` to a file in the current folder, so that it reads as a path. */
function titleOf(path: string): string {
  return path.includes('/') ? path : `./${path}`;
}

function valueAt(document: Document.Parsed, key: string): unknown {
  const node: unknown = document.getIn(key.split('.'), true);
  const value: unknown = isNode(node) ? node.toJS(document) : node;
  // YAML removes ordinary spaces around a word; remove no-break spaces too.
  return typeof value === 'string' ? value.trim() : (value ?? undefined);
}

function refuseUnknownKeys(
  map: YAMLMap,
  prefix: string,
  known: ReadonlySet<string>,
  whereOf: (offset: number | undefined) => string,
): void {
  for (const pair of map.items) {
    const name = isScalar(pair.key) ? String(pair.key.value) : '?';
    const key = `${prefix}${name}`;
    if (known.has(key)) continue;
    if ([...known].some((each) => each.startsWith(`${key}.`))) {
      if (isMap(pair.value)) {
        refuseUnknownKeys(pair.value, `${key}.`, known, whereOf);
        continue;
      }
      if (isScalar(pair.value) && pair.value.value === null) continue;
    }
    const offset = isScalar(pair.key) ? pair.key.range?.[0] : undefined;
    throw invalid(
      `${whereOf(offset)}: there is no setting "${key}"`,
      didYouMean(key, [...known]) ?? 'docs/cli.md lists the keys of the config file.',
    );
  }
}

function invalid(message: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy });
}
