/** Finds and reads the config file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { type ConfigFile, parseConfigFile } from '../../formats/yaml/config-file.js';
import { userFolder } from '../../local/user-folders.js';

/**
 * Default paths of the config file. Only the first file that exists is read, so settings from two files are never
 * mixed.
 */
function defaultConfigPaths(env: NodeJS.ProcessEnv): readonly string[] {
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
  return parseConfigFile(text, path, knownKeys);
}
