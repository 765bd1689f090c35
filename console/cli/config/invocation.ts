/**
 * Aims a command from the console's palette at the console's cluster. It adds the console's flags, resolves the
 * settings as the command will, and refuses if they lead anywhere else.
 */

import { devNull } from 'node:os';
import { dirname } from 'node:path';
import { AuthStore } from '../../auth/folder/store.js';
import { splitWords } from '../../local/split-words.js';
import { homeFolder } from '../../local/user-folders.js';
import { usageError } from '../../terminal/context.js';
import type { Invocation } from '../../tui/state/clusters.js';
import { commandLine } from '../description/described.js';
import { allSettings } from '../description/help.js';
import { parseLine } from '../description/parse.js';
import { folderSetting, folderSettings } from '../flags/deployment.js';
import type { Command } from '../framework/command.js';
import { clientSettings } from './common.js';
import { paletteCommands, paletteRoot } from './palette-commands.js';
import { resolveSettings, type Sources } from './resolve.js';
import { authoritiesIn, isSameSet, type Route } from './route.js';
import { asksControllers, sourcesOf } from './sources.js';

interface Own extends Route {
  /** The authorities that the console trusted when it was opened. */
  readonly authorities: readonly string[];
}

type Flags = Sources['flags'];

/** @throws QuorateError `usage` if the command is invalid, or would act on anything but the console's cluster. */
export async function invocationOf(line: string, own: Own): Promise<Invocation> {
  const words = splitWords(line, homeFolder());
  const { command, flags: typed, wantsHelp } = parseLine(words, paletteRoot, paletteCommands);
  if (wantsHelp || command.execute === undefined) return { args: words, env: own.env };
  const usesFolder = command.settings['directory'] === folderSetting;
  if (!usesFolder && !asksControllers(command))
    throw usageError(
      `\`${commandLine(command.path)}\` changes the machine that it runs on, not this cluster`,
      'Run it in a shell on that host, as root.',
    );
  const flags: Record<string, unknown> = { ...inheritedFlags(command, own), ...typed };
  if (usesFolder) flags['dir'] = folderOf(await sourcesOf(command, flags, own.env), own);
  // A command that takes no context would use the servers of a config file that the console's context has set aside.
  if (!asksControllers(command) && own.context !== null) flags['config'] = typed['config'] ?? devNull;
  refuseOtherCluster(command, await sourcesOf(command, flags, own.env), own);
  const added = Object.entries(flags)
    .filter(([flag]) => !(flag in typed))
    .flatMap(([flag, values]) => [values].flat().map((value) => `--${flag}=${value}`));
  return {
    args: words.toSpliced(words.includes('--') ? words.indexOf('--') : words.length, 0, ...added),
    env: own.env,
  };
}

/** The context or the cluster is always named, so that the command neither uses nor offers the context in use. */
function inheritedFlags(command: Command, { flags, context, cluster }: Own): Flags {
  // `import` has the same flags for the connection as the console.
  const given = parseLine(['import', ...splitWords(flags, homeFolder())], paletteRoot, paletteCommands).flags;
  const all = { ...given, ...(context === null ? { cluster } : { context }) };
  const taken = allSettings(command).map(({ flag }) => flag);
  return Object.fromEntries(Object.entries(all).filter(([flag]) => taken.includes(flag)));
}

/** The typed folder, or else the one that holds the console's authority, or else the configured one. */
function folderOf(sources: Sources, { cluster, tlsCa, authorities }: Own): string {
  const { directory } = resolveSettings({ directory: folderSetting }, sources);
  const beside = tlsCa === undefined || 'dir' in sources.flags ? [] : [dirname(dirname(tlsCa))];
  const isOwn = (store: AuthStore): boolean =>
    store.exists() &&
    authoritiesIn(store.authorityFile).some((key) => authorities.includes(key)) &&
    store.read().cluster === cluster;
  const found = [...beside, directory].map((each) => new AuthStore(each)).find(isOwn);
  if (found !== undefined) return found.directory;
  throw usageError(
    `${directory} is not the key folder of this cluster, ${cluster}`,
    'If that folder is on this machine, name it with --dir. For a new or another cluster, use a shell.',
  );
}

function refuseOtherCluster(command: Command, sources: Sources, own: Own): void {
  const refuse = (what: string): never => {
    throw usageError(
      `the command would use ${what}, unlike this console`,
      'Leave out the options that choose a cluster. If the context or the config file has changed, open the console again.',
    );
  };
  const client = asksControllers(command) ? resolveSettings(clientSettings, sources) : undefined;
  const cluster = client?.cluster ?? sources.flags['cluster'] ?? own.cluster;
  const servers = client?.nats ?? resolveSettings(folderSettings, sources).servers ?? own.nats;
  if (cluster !== own.cluster) refuse(`the cluster ${cluster}`);
  if (!isSameSet(servers, own.nats)) refuse(servers.join(', '));
  if (client !== undefined && !isSameSet(authoritiesIn(client.tlsCa), own.authorities)) refuse('another authority');
}
