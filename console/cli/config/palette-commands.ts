/** The commands that can be typed into the console's palette. The full table includes the console, so it cannot be used. */

import { authGroup } from '../commands/auth/init.js';
import { authPushCommand } from '../commands/auth/keys.js';
import { deployAddCommand, deployRemoveCommand } from '../commands/deploy/hosts.js';
import { deployInstallCommand, deployRouterCommand, deployUninstallCommand } from '../commands/deploy/install.js';
import { deployGroup, deployPlanCommand } from '../commands/deploy/plan.js';
import { rollingCommands } from '../commands/deploy/rolling.js';
import { importCommand } from '../commands/model/apply.js';
import { type Command, defineGroup } from '../framework/command.js';

export const paletteRoot: Command = defineGroup({ path: [], summary: 'Commands of the palette', examples: {} });

export const paletteCommands: readonly Command[] = [
  importCommand,
  authGroup,
  authPushCommand,
  deployGroup,
  deployPlanCommand,
  deployAddCommand,
  deployRemoveCommand,
  ...rollingCommands,
  // These are parsed only to be refused with their reason: they change the local machine.
  deployInstallCommand(() => []),
  deployUninstallCommand,
  deployRouterCommand,
];
