/**
 * Determines which cluster a command uses, and the source of that choice: a flag, the environment, a config file or a context. If
 * a config file in the current folder and the context in use name different clusters, the operator must choose before anything is
 * changed.
 */
import { resolve } from 'node:path';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ConfigFile } from '../../formats/yaml/config-file.js';
import { type Context, contextKeys } from '../../session/contexts.js';
import { ask } from '../../terminal/confirm.js';
import type { Target } from '../../terminal/context.js';
import type { Output } from '../../terminal/output.js';
import { clientSettings, configSetting, connectionSettings } from './common.js';
import { withRecordedContext } from './nats-tools.js';
import { resolveSettings, type Sources, sourceOf } from './resolve.js';
import { optionText, type Setting } from './setting.js';

const named = { cluster: connectionSettings.cluster, nats: connectionSettings.nats } as const;

export function targetOf(sources: Sources): Target {
  const { cluster, nats } = resolveSettings(named, sources);
  const source = sourceOf(named.cluster, sources) ?? sourceOf(named.nats, sources);
  const { namedFile } = resolveSettings({ namedFile: configSetting }, sources);
  const context = source?.file?.context ?? null;
  const label = source?.label ?? 'no other is configured';
  const from = source?.file === undefined || hasOwnServers(sources) ? label : `${label}, at ${nats.join(', ')}`;
  const flags = connectionOptionsIn(sources).map((option) => ` ${option}`);
  return { cluster, servers: nats, from, context, namedFile, flags: flags.join(''), implied: impliedOption(sources) };
}

/** Whether the servers are those of the file or the context, or of the nats context that this has recorded. */
function hasOwnServers(sources: Sources): boolean {
  if (sources.natsContext !== undefined) return sources.natsContext === sources.file?.natsContext;
  const source = sourceOf(named.nats, sources);
  // A config file without servers means the default one.
  return source === undefined ? sources.file?.context === null : source.file !== undefined;
}

function impliedOption(sources: Sources): string | undefined {
  const file = sourceOf(named.cluster, sources)?.file ?? sourceOf(named.nats, sources)?.file;
  const isNamed = [configSetting, clientSettings.context].some((each) => sourceOf(each, sources) !== undefined);
  if (file === undefined || isNamed) return undefined;
  return file.context === null ? shellOption('config', resolve(file.path)) : shellOption('context', file.context);
}

/**
 * Returns the connection flags to repeat in a suggested command. Environment variables that select the cluster are
 * turned into flags, because they may have been set for this one command only.
 */
export function connectionOptionsIn({ flags, env }: Sources): readonly string[] {
  const choosing: readonly Setting<unknown>[] = [configSetting, clientSettings.context, named.nats, named.cluster];
  const settings = [configSetting, ...Object.values(clientSettings)].filter(
    (each) => each !== clientSettings.timeoutMs,
  );
  return settings.flatMap((setting) => {
    const variable = choosing.includes(setting) ? env[setting.env ?? '']?.trim() || undefined : undefined;
    const given = flags[setting.flag ?? ''] ?? variable ?? [];
    return [given].flat().map((value) => optionText(setting.flag ?? '', value));
  });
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
  const inContext = { ...sources, file: withContext(sources.file, name, context, path) };
  const byContext = targetOf(tryOr(() => withRecordedContext(inContext), inContext));
  const isSame =
    byFile.cluster === byContext.cluster && byFile.servers.toSorted().join() === byContext.servers.toSorted().join();
  return isSame ? null : { byFile, byContext };
}

/**
 * Returns a view of the config file in which all connection settings come from the context. Connection settings from
 * two sources are never mixed.
 */
export function withContext(file: ConfigFile | null, name: string, context: Context, path: string): ConfigFile {
  const keys: ReadonlySet<string> = new Set(contextKeys);
  const values: Readonly<Record<string, unknown>> = { ...context };
  return {
    path,
    title: `context ${name}`,
    context: name,
    natsContext: context.natsContext,
    warnings: file?.warnings,
    get: (key) => (keys.has(key) ? values[key] : file?.get(key)),
    where: (key) => (keys.has(key) ? `context ${name} in ${path}` : (file?.where(key) ?? path)),
  };
}

/** @throws QuorateError `not-confirmed` if the operator chose neither, or there is no terminal to ask on. */
export async function chooseTarget(
  out: Output,
  signal: AbortSignal,
  { byFile, byContext }: Rivals,
  contextName: string,
): Promise<'file' | 'context'> {
  // The name alone does not tell two clusters of the same name apart.
  const forFile = (byFile.cluster === byContext.cluster && byFile.implied) || shellOption('cluster', byFile.cluster);
  const remedy = `Name one: ${shellOption('context', contextName)} for ${clusterOf(byContext)}, or ${forFile} for ${clusterOf(byFile)}.`;
  if (!out.canAsk)
    throw new QuorateError(
      'not-confirmed',
      `${byFile.from} and the context in use, ${contextName}, name different clusters; nothing was changed`,
      { remedy },
    );
  const line = (number: number, target: Target): string =>
    `  ${out.style('bold', String(number), out.io.stderr)}  ${clusterOf(target)}, from ${target.from}\n`;
  out.io.stderr.write(
    out.asText(`Two clusters are configured:\n${line(1, byFile)}${line(2, byContext)}`, out.io.stderr),
  );
  const typed = await ask(out, 'Type the number of the cluster to change: ', signal);
  if (typed === '1') return 'file';
  if (typed === '2') return 'context';
  throw new QuorateError('not-confirmed', 'no cluster was chosen; nothing was changed', { remedy });
}

function clusterOf({ cluster, servers }: Target): string {
  return `cluster ${cluster} at ${servers.join(', ')}`;
}
