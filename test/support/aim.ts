import { commands } from '../../console/cli/commands/index.js';
import { knownCommand } from '../../console/cli/config/aim.js';
import type { Aim } from '../../console/presentation/aimed-commands.js';

/** The aim of a command line with these options, and with the real table of commands. */
export const aimAt = (...options: readonly string[]): Aim => ({ options, commands: commands.map(knownCommand) });
