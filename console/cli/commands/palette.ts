/** The commands that can be typed into the console's palette. The full table includes the console, so it cannot be used. */
import { type Command, defineGroup } from '../framework/command.js';
import { authGroup } from './auth/init.js';
import { authPushCommand } from './auth/keys.js';
import { deployAddCommand, deployRemoveCommand } from './deploy/hosts.js';
import { deployInstallCommand, deployRouterCommand, deployUninstallCommand } from './deploy/install.js';
import { deployGroup, deployPlanCommand } from './deploy/plan.js';
import { rollingCommands } from './deploy/rolling.js';
import { importCommand } from './model/apply.js';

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
