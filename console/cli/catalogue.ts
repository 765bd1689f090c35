/**
 * The descriptions of all commands. The bundler runs this module, and replaces it with its result (`scripts/lib/pack.mjs`),
 * so the program reads them without loading any command.
 */

import type { KnownCommand } from '../presentation/aimed-commands.js';
import { loaded, root } from './commands/index.js';
import { knownCommand } from './config/aim.js';
import type { Described, Tree } from './description/described.js';
import type { Command } from './framework/command.js';

export interface Entry extends Omit<Described, 'readsHostConfig'>, KnownCommand {
  /** The index of its loader in `commands/table.ts`. */
  readonly loader: number;
}

function entryOf(command: Command, loader: number): Entry {
  const { execute: _execute, changes: _changes, settings, args, ...text } = command;
  const plain = <Each extends { readonly schema: unknown }>(table: Readonly<Record<string, Each>>) =>
    Object.fromEntries(Object.entries(table).map(([name, { schema: _schema, ...each }]) => [name, each]));
  return { ...text, ...knownCommand(command), settings: plain(settings), args: plain(args), loader };
}

export const catalogue: Tree<Entry> = {
  root: entryOf(root, -1),
  commands: loaded.flatMap((commands, loader) => commands.map((each) => entryOf(each, loader))),
};
