/** Decides what the suggestions of a command must name to reach the same cluster. `aimed-commands.ts` adds it to them. */
import { resolve } from 'node:path';
import { shellOption } from '../../../messaging/util/shell-word.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { Aim, KnownCommand, Selection } from '../../presentation/aimed-commands.js';
import { contextsPath, readContexts } from '../../session/contexts.js';
import { folderSetting, reachSetting } from '../flags/deployment.js';
import type { Command } from '../framework/command.js';
import { clientSettings, configSetting } from './common.js';
import { natsToolsSelection } from './nats-tools.js';
import { resolveSettings, type Sources } from './resolve.js';
import { asksControllers } from './sources.js';
import { connectionOptionsIn } from './target.js';

export async function aimOf(command: Command, sources: Sources, table: readonly Command[]): Promise<Aim> {
  return { ...(await selectionOf(command, sources)), commands: table.map(knownCommand) };
}

export function knownCommand(command: Command): KnownCommand {
  const settings = asksControllers(command) ? [configSetting, ...Object.values(command.settings)] : [];
  const connectionFlags = settings
    .filter((each) => each === configSetting || each.group === clientSettings.nats.group)
    .flatMap(({ flag }) => flag ?? []);
  return { path: command.path, connectionFlags, readsHostConfig: command.readsHostConfig === true };
}

async function selectionOf(command: Command, sources: Sources): Promise<Selection> {
  if (Object.values(command.settings).includes(reachSetting)) return { options: await optionsOfFolder(sources) };
  // A command that works on a directory has the settings of a controller, which an operator cannot use.
  if (!asksControllers(command) || 'data-dir' in sources.flags) return { options: [] };
  const { options, variable } = natsToolsSelection(sources);
  return { options: [...connectionOptionsIn(sources), ...options], variable };
}

/** `quorate auth` chooses its cluster by a key folder. The context with that folder's authority leads to the same one. */
async function optionsOfFolder(sources: Sources): Promise<readonly string[]> {
  const { AuthStore } = await import('../../admin/auth/store.js');
  const { serversOf } = await import('../../admin/auth/deployment.js');
  // The command itself reports a folder that cannot be read.
  return tryOr(() => {
    const { directory, servers } = resolveSettings({ directory: folderSetting, servers: reachSetting }, sources);
    const store = new AuthStore(directory);
    const deployment = store.read();
    const [context] =
      Object.entries(readContexts(contextsPath(sources.env)).byName).find(
        ([, each]) => each.cluster === deployment.cluster && each['tls.caFile'] === resolve(store.authorityFile),
      ) ?? [];
    const nats = shellOption('nats', (servers ?? serversOf(deployment)).join(','));
    if (context === undefined) return [nats, shellOption('cluster', deployment.cluster)];
    return [shellOption('context', context), ...(servers === undefined ? [] : [nats])];
  }, []);
}
