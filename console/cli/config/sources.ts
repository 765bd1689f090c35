/** Collects the sources of a command's settings: flags, environment, a config file or a context, and the NATS tools. */

import { existsSync } from 'node:fs';
import { hostConfigPaths } from '../../deploy/host/layout.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
import { chooseContext, contextsPath, requireUsable } from '../../session/contexts.js';
import type { Command } from '../framework/command.js';
import { clientSettings, configSetting, connectionSettings } from './common.js';
import { configFilePath, loadConfigFile } from './file.js';
import { withHostClient } from './host.js';
import { withNatsTools } from './nats-tools.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';
import { type Rivals, rivalsOf, saysWhere, withContext } from './target.js';

type Choose = (rivals: Rivals, contextName: string) => Promise<'file' | 'context'>;

interface SourceOptions {
  /** Returns the keys that a config file may have. Without it, unknown keys are ignored. */
  readonly knownKeys?: () => ReadonlySet<string>;
  readonly choose?: Choose;
}

export async function sourcesOf(
  command: Command,
  flags: Sources['flags'],
  env: NodeJS.ProcessEnv,
  { knownKeys, choose = () => Promise.resolve('file') }: SourceOptions = {},
): Promise<Sources> {
  const load = (path: string | undefined): ConfigFile | null =>
    path === undefined ? null : loadConfigFile(path, knownKeys?.() ?? null);
  // A command that reads nothing from the config file must not fail because of it.
  if (Object.values(command.settings).every(({ key }) => key === undefined)) return { flags, env, file: null };
  const { config } = resolveSettings({ config: configSetting }, { flags, env, file: null });
  const found = load(configFilePath(config, env));
  const isClient = asksControllers(command);
  const file = isClient ? await inContext({ flags, env, file: found }, config !== undefined, choose) : found;
  const own = { flags, env, file: file ?? load(hostFileFor(command, { flags, env, file })) };
  const sources = isClient ? withHostClient(command, own) : own;
  if (command.settings['credsFile'] !== connectionSettings.credsFile) return sources;
  const all = withNatsTools(sources, isClient);
  return isClient ? await withNameOfCreds(all) : all;
}

/**
 * Defaults `--as` to the operator's name in the creds file. NATS rejects these credentials under any other name, so
 * that name is a better default than the login name.
 */
async function withNameOfCreds(sources: Sources): Promise<Sources> {
  const { as, credsFile } = clientSettings;
  if (sourceOf(as, sources) !== undefined || sourceOf(credsFile, sources) === undefined) return sources;
  const { holderOfCreds } = await import('../../../messaging/nats/credentials/creds.js');
  const holder = holderOfCreds(resolveSettings({ credsFile }, sources).credsFile);
  if (holder === null || holder.speaker === 'controller' || holder.speaker === 'router') return sources;
  const name = { raw: holder.name, source: 'the creds file' };
  return { ...sources, fallback: new Map(sources.fallback).set(as.env ?? '', name) };
}

export function asksControllers(command: Command): boolean {
  return command.settings['context'] === clientSettings.context;
}

function hostFileFor(command: Command, sources: Sources): string | undefined {
  if (command.readsHostConfig !== true || sourceOf(connectionSettings.nats, sources) !== undefined) return undefined;
  return Object.values(hostConfigPaths).find((path) => existsSync(path));
}

/**
 * Chooses between the config file and a context. A context named by the user has the highest priority, followed by a
 * file named by the user. A file found at a default path overrides the context in use if it has connection settings. If
 * those two name different clusters, the operator chooses.
 */
export async function inContext(sources: Sources, isFileNamed: boolean, choose: Choose): Promise<ConfigFile | null> {
  const { file, env, flags } = sources;
  const path = contextsPath(env);
  const { context: named } = resolveSettings({ context: clientSettings.context }, { ...sources, file: null });
  if (named === undefined && isFileNamed) return file;
  const chosen = chooseContext(named, path);
  if (chosen === null) return file;
  const { name, context } = chosen;
  const inPlace = (): ConfigFile => {
    requireUsable(name, context, path);
    return withContext(file, name, context, path);
  };
  if (named !== undefined || file === null || !saysWhere(file)) return inPlace();
  const isClusterNamed = flags['cluster'] !== undefined || (env['QUORATE_CLUSTER'] ?? '') !== '';
  const rivals = isClusterNamed ? null : rivalsOf(sources, name, context, path);
  return rivals !== null && (await choose(rivals, name)) === 'context' ? inPlace() : file;
}
