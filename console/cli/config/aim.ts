/** Decides what the suggestions of a command must name to reach the same cluster. `aimed-commands.ts` adds it to them. */
import type { Aim, KnownCommand, Selection } from '../../presentation/aimed-commands.js';
import { reachSetting } from '../flags/deployment.js';
import type { Command } from '../framework/command.js';
import { clientSettings, configSetting } from './common.js';
import { natsToolsSelection } from './nats-tools.js';
import type { Sources } from './resolve.js';
import { asksControllers } from './sources.js';
import { connectionOptionsIn } from './target.js';

interface Doubt {
  /** Present if the operator may have meant another cluster. */
  readonly warning?: string;
}

/** @throws QuorateError `usage` if a change would go to the cluster of a key folder that the operator has not chosen */
export async function aimOf(
  command: Command,
  sources: Sources,
  commands: readonly KnownCommand[],
  isChange: boolean,
): Promise<Aim & Doubt> {
  return { ...(await selectionOf(command, sources, isChange)), commands };
}

export function knownCommand(command: Command): KnownCommand {
  const settings = asksControllers(command) ? [configSetting, ...Object.values(command.settings)] : [];
  const connectionFlags = settings
    .filter((each) => each === configSetting || each.group === clientSettings.nats.group)
    .flatMap(({ flag }) => flag ?? []);
  return { path: command.path, connectionFlags, readsHostConfig: command.readsHostConfig === true };
}

async function selectionOf(command: Command, sources: Sources, isChange: boolean): Promise<Selection & Doubt> {
  if (Object.values(command.settings).includes(reachSetting))
    return (await import('./folder-target.js')).folderTargetOf(sources, isChange);
  // A command that works on a directory has the settings of a controller, which an operator cannot use.
  if (!asksControllers(command) || 'data-dir' in sources.flags) return { options: [] };
  const { options, variable } = natsToolsSelection(sources);
  return { options: [...connectionOptionsIn(sources), ...options], variable };
}
