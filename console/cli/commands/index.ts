/** Every command, in the order of the manual page. help/topics.ts arranges the top-level commands for the help. */

import { anyText, repeated } from '../config/setting.js';
import { argument, type Command, defineGroup } from '../framework/command.js';
import { completionCommand, manCommand, versionCommand } from './about.js';
import { authCertificateCommand, authGroup, authInitCommand, authSetCommand } from './auth/init.js';
import {
  authAddCommand,
  authEnrolCommand,
  authPushCommand,
  authRevokeCommand,
  authRotateCommand,
  authServeCommand,
} from './auth/keys.js';
import { authLeafCommand } from './auth/leaf.js';
import { authListCommand } from './auth/list.js';
import { checkGroup, checkNatsCommand } from './cluster/check.js';
import { eventsCommand, incidentsCommand } from './cluster/events.js';
import {
  snapshotCreateCommand,
  snapshotGroup,
  snapshotInspectCommand,
  snapshotListCommand,
  snapshotSaveCommand,
  snapshotVerifyCommand,
} from './cluster/snapshot.js';
import { statusCommand, verifyCommand } from './cluster/status.js';
import { supportBundleCommand } from './cluster/support-bundle.js';
import { consoleCommand } from './console.js';
import { contextCommands } from './context.js';
import { bootstrapCommand } from './controller/bootstrap.js';
import { doctorCommand, resetCommand, withHostDefault } from './controller/data-directory.js';
import { logLevelCommand } from './controller/log-level.js';
import { nodeCommand } from './controller/node.js';
import { recoverCommand } from './controller/recover.js';
import { demoCommand } from './demo.js';
import { deployAddCommand, deployRemoveCommand } from './deploy/hosts.js';
import { deployInstallCommand, deployRouterCommand, deployUninstallCommand } from './deploy/install.js';
import { deployGroup, deployPlanCommand } from './deploy/plan.js';
import { rollingCommands } from './deploy/rolling.js';
import { applyCommand, diffCommand, importCommand } from './model/apply.js';
import { exportCommand } from './model/export.js';
import { modelGetCommand, modelGroup, modelListCommand } from './model/model.js';
import { modelDiffCommand, modelHistoryCommand, modelUndoCommand } from './model/model-history.js';
import { modelCreateCommand, modelDeleteCommand, modelEditCommand, modelUpdateCommand } from './model/model-write.js';
import { memberCommands } from './operations/members.js';
import { migrateCommand } from './operations/migrate.js';
import { operationCommands } from './operations/operations.js';
import { restoreCommand } from './operations/restore.js';
import { upgradeCommand } from './operations/upgrade.js';
import { rolloutPolicyCommand } from './rollout/policy.js';
import { rolloutCommands } from './rollout/rollout.js';
import { routerCommand } from './routers/router.js';
import { routerEnrolCommand, routerRotateCommand } from './routers/router-keys.js';
import { routersAdoptCommand, routersCommand, routersRetireCommand, routersRetryCommand } from './routers/routers.js';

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
  routersCommand,
  routersAdoptCommand,
  routersRetireCommand,
  routersRetryCommand,
  modelGroup,
  modelListCommand,
  modelGetCommand,
  modelCreateCommand,
  modelUpdateCommand,
  modelEditCommand,
  modelDeleteCommand,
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
  snapshotGroup,
  snapshotSaveCommand,
  snapshotCreateCommand,
  snapshotListCommand,
  snapshotInspectCommand,
  snapshotVerifyCommand,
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
