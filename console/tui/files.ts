/** The files of the console: the operator's key bindings, the palette's history, and saved lists. */
// `promises` comes from `node:fs`, because importing `node:fs/promises` slows down the start.

import { existsSync, promises, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { replaceFile } from '../../messaging/files/atomic-file.js';
import { fileDestinationOf } from '../../messaging/files/destination.js';
import { readTextFile } from '../../messaging/files/text-file.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { invisibleCause, parseYaml, yamlError } from '../formats/yaml/typed-yaml.js';
import { YamlProblem } from '../formats/yaml/yaml-checks.js';
import { heirOf, makeUserFolder, userFolder } from '../local/user-folders.js';
import type { Keymap } from './key-bindings.js';
import { historyMax } from './state/limits.js';

type Environment = Readonly<Record<string, string | undefined>>;

export function defaultKeysPath(env: Environment): string {
  return join(userFolder('config', env), 'keys.yaml');
}

/**
 * Reads the file of key bindings. A file named by the operator must exist. If the default file is missing, the result
 * is undefined.
 * @throws QuorateError `invalid-config` if the file cannot be read or contains an error.
 */
export async function readKeys(given: string | undefined, env: Environment): Promise<Keymap | undefined> {
  const path = given ?? defaultKeysPath(env);
  if (given === undefined && !existsSync(path)) return undefined;
  const text = readTextFile(path, { what: 'the key bindings file', remedy: keysRemedy });
  const { remapped } = await import('./key-bindings-file.js');
  try {
    return remapped(parseYaml(text), path);
  } catch (error) {
    if (error instanceof YamlProblem && !error.isSyntax) throw yamlError(error, text, path);
    throw invisibleCause(text, path) ?? (error instanceof QuorateError ? error : unreadable(path, error));
  }
}

const keysRemedy = 'Correct it, or remove it: without it, all keys have their defaults (docs/reference/console.md).';

function unreadable(path: string, error: unknown): QuorateError {
  const reason = error instanceof Error ? error.message.split('\n')[0] : String(error);
  return new QuorateError('invalid-config', `the key bindings file ${path} cannot be read: ${reason}`, {
    remedy: keysRemedy,
    cause: error,
  });
}

export function historyPath(env: Environment): string {
  return join(userFolder('state', env), 'palette-history');
}

/** Reads the palette's history, which has one command per line, newest last. An unreadable file counts as empty. */
export function readHistory(path: string): readonly string[] {
  return tryOr(() => readFileSync(path, 'utf8'), '')
    .split('\n')
    .filter((line) => line !== '')
    .slice(-historyMax);
}

export async function writeHistory(path: string, history: readonly string[]): Promise<void> {
  makeUserFolder(dirname(path));
  // No warning about a replaced link, because it would garble the screen.
  const file = fileDestinationOf(path).path;
  return replaceFile(file, `${history.join('\n')}\n`, { isShared: true, owner: heirOf(dirname(file)) });
}

/** Writes a new file in the folder where the console was started. Existing files are never overwritten. */
export async function saveFile(fileName: string, text: string): Promise<string> {
  const path = resolve(fileName);
  try {
    await promises.writeFile(path, text, { flag: 'wx', mode: 0o600 });
    return path;
  } catch (error) {
    throw new QuorateError('internal', `${path} cannot be written: ${error instanceof Error ? error.message : error}`, {
      remedy: 'Start the console in a folder that is writable and has free space.',
      cause: error,
    });
  }
}
