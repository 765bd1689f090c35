/** Every command, in the order of the manual page. help/topics.ts arranges the top-level commands for the help. */

import { anyText, repeated } from '../config/setting.js';
import { argument, type Command, defineGroup } from '../framework/command.js';
import { completionCommand, manCommand, versionCommand } from './about.js';
import { authCertificateCommand, authGroup, authInitCommand, authSetCommand } from './auth/init.js';
import {
  authAddCommand,
  authEnrolCommand,
  authLeafCommand,
  authPushCommand,
  authRevokeCommand,
  authRotateCommand,
  authServeCommand,
} from './auth/keys.js';
import { authListCommand } from './auth/list.js';
import { checkGroup, checkNatsCommand, supportBundleCommand } from './cluster/diagnosis.js';
import { eventsCommand, incidentsCommand } from './cluster/events.js';
import { snapshotCommands } from './cluster/snapshot.js';
import { statusCommand, verifyCommand } from './cluster/status.js';
import { consoleCommand } from './console.js';
import { contextCommands } from './context.js';
import { doctorCommand, resetCommand, withHostDefault } from './controller/data-directory.js';
import { logLevelCommand } from './controller/log-level.js';
import { nodeCommand } from './controller/node.js';
import { bootstrapCommand, recoverCommand } from './controller/recover.js';
import { demoCommand } from './demo.js';
import { deployAddCommand, deployRemoveCommand } from './deploy/hosts.js';
import { deployInstallCommand, deployRouterCommand, deployUninstallCommand } from './deploy/install.js';
import { deployGroup, deployPlanCommand } from './deploy/plan.js';
import { rollingCommands } from './deploy/rolling.js';
import { applyCommand, diffCommand, importCommand } from './model/apply.js';
import { exportCommand } from './model/export.js';
import { modelGetCommand, modelGroup, modelListCommand } from './model/model.js';
import { modelDiffCommand, modelHistoryCommand, modelUndoCommand } from './model/model-history.js';
import { modelWriteCommands } from './model/model-write.js';
import { memberCommands } from './operations/members.js';
import { migrateCommand, upgradeCommand } from './operations/migrate.js';
import { operationCommands } from './operations/operations.js';
import { restoreCommand } from './operations/restore.js';
import { rolloutPolicyCommand } from './rollout/policy.js';
import { rolloutCommands } from './rollout/rollout.js';
import { routerCommand } from './routers/router.js';
import { routerEnrolCommand, routerRotateCommand } from './routers/router-keys.js';
import { routersCommands } from './routers/routers.js';

export const root: Command = defineGroup({
  path: [],
  summary: 'Runs, shows and changes a replicated group of controllers for NATS-connected routers',
  description:
    'A setting is taken from its flag, from the environment variable that the help names, or from a YAML config file, in that order of precedence. Exit codes: 0 done, 1 refused or failed, 2 usage or configuration, 129, 130 and 143 terminated by SIGHUP, SIGINT and SIGTERM.',
  examples: {
    'A whole cluster on this machine, to try things out': 'quorate demo',
    'Is the cluster healthy?': 'quorate status --context demo',
  },
});

const helpCommand: Command = {
  ...defineGroup({
    path: ['help'],
    summary: 'Show help for a command',
    examples: { 'How to join a controller': 'quorate help members join' },
  }),
  args: {
    command: argument({ placeholder: 'COMMAND', repeatable: true, describe: 'The command', schema: repeated(anyText) }),
  },
};

export const commands: readonly Command[] = [
  demoCommand,
  consoleCommand,
  statusCommand,
  ...memberCommands,
  migrateCommand,
  ...operationCommands,
  ...routersCommands,
  modelGroup,
  modelListCommand,
  modelGetCommand,
  ...modelWriteCommands,
  modelHistoryCommand,
  modelDiffCommand,
  modelUndoCommand,
  applyCommand,
  diffCommand,
  ...rolloutCommands,
  rolloutPolicyCommand,
  exportCommand,
  importCommand,
  eventsCommand,
  incidentsCommand,
  ...snapshotCommands,
  restoreCommand,
  verifyCommand,
  upgradeCommand,
  deployGroup,
  deployPlanCommand,
  deployInstallCommand(() => commands),
  deployAddCommand,
  deployRemoveCommand,
  ...rollingCommands,
  deployUninstallCommand,
  deployRouterCommand,
  ...contextCommands,
  nodeCommand,
  bootstrapCommand,
  logLevelCommand,
  checkGroup,
  checkNatsCommand,
  withHostDefault(doctorCommand),
  resetCommand,
  recoverCommand,
  routerCommand,
  routerEnrolCommand,
  routerRotateCommand,
  authGroup,
  authInitCommand,
  authAddCommand,
  authRevokeCommand,
  authRotateCommand,
  authListCommand,
  authEnrolCommand,
  authLeafCommand,
  authPushCommand,
  authServeCommand,
  authSetCommand,
  authCertificateCommand,
  supportBundleCommand,
  versionCommand,
  completionCommand,
  manCommand(() => ({ root, commands })),
  helpCommand,
];
