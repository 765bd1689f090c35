/**
 * Determines which cluster a command uses, and the source of that choice: a flag, the environment, a config file or a context. If
 * a config file in the current folder and the context in use name different clusters, the operator must choose before anything is
 * changed.
 */
import { shellOption } from '../../../messaging/util/shell-word.js';
import { clientSettings, configSetting, connectionSettings } from './common.js';
import { type Context, contextKeys, withContext } from './contexts.js';
import type { ConfigFile } from './file.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';
import type { Setting } from './setting.js';

export interface Target {
  readonly cluster: string;
  readonly servers: readonly string[];
  /** Source of the cluster's name, e.g. `context prod`, `./quorate.yaml`, `--cluster`. */
  readonly from: string;
  /** Name of the context, if the cluster comes from one. */
  readonly context: string | null;
  /** The config file, if the operator has named one. */
  readonly namedFile: string | undefined;
  /**
   * The flags of this command that selected the cluster and the credentials, each preceded by a space. No flag contains
   * a secret.
   */
  readonly flags: string;
}

const named = { cluster: connectionSettings.cluster, nats: connectionSettings.nats } as const;

export function targetOf(sources: Sources): Target {
  const { cluster, nats } = resolveSettings(named, sources);
  const source = sourceOf(named.cluster, sources) ?? sourceOf(named.nats, sources);
  const from = source?.label ?? 'no other is configured';
  const { namedFile } = resolveSettings({ namedFile: configSetting }, sources);
  const context = source?.file?.context ?? null;
  return { cluster, servers: nats, from, context, namedFile, flags: connectionFlagsIn(sources) };
}

/**
 * Returns the connection flags to repeat in a suggested command. Environment variables that select the cluster are
 * turned into flags, because they may have been set for this one command only.
 */
function connectionFlagsIn({ flags, env }: Sources): string {
  const choosing: readonly Setting<unknown>[] = [configSetting, clientSettings.context, named.nats, named.cluster];
  const settings = [configSetting, ...Object.values(clientSettings)].filter(
    (each) => each !== clientSettings.timeoutMs,
  );
  return settings
    .flatMap((setting) => {
      const variable = choosing.includes(setting) ? env[setting.env ?? '']?.trim() || undefined : undefined;
      const given = flags[setting.flag ?? ''] ?? variable ?? [];
      return [given].flat().map((value) => ` ${optionText(setting.flag ?? '', value)}`);
    })
    .join('');
}

function optionText(flag: string, value: unknown): string {
  if (typeof value === 'boolean') return value ? `--${flag}` : `--${flag}=false`;
  return shellOption(flag, String(value));
}

/**
 * Returns text such as `cluster prod (context prod)`, for the prompts and results of commands that change the cluster.
 */
export function targetText({ cluster, from }: Target): string {
  return `cluster ${cluster} (${from})`;
}

/** Whether the config file has connection settings; without any, the context in use applies. */
export function saysWhere(file: ConfigFile): boolean {
  return contextKeys.some((key) => file.get(key) !== undefined);
}

export interface Rivals {
  readonly byFile: Target;
  readonly byContext: Target;
}

/** The two clusters, if the config file and the context in use name different ones; otherwise null. */
export function rivalsOf(sources: Sources, name: string, context: Context, path: string): Rivals | null {
  const byFile = targetOf(sources);
  const byContext = targetOf({ ...sources, file: withContext(sources.file, name, context, path) });
  const isSame =
    byFile.cluster === byContext.cluster && byFile.servers.toSorted().join() === byContext.servers.toSorted().join();
  return isSame ? null : { byFile, byContext };
}
