/** Every command, in the order of the manual page. help/topics.ts arranges the top-level commands for the help. */

import { anyText, repeated } from '../config/setting.js';
import { authCertificateCommand } from './auth/certificate.js';
import { authEnrolCommand, authServeCommand } from './auth/enrol.js';
import { authAddCommand, authListCommand } from './auth/identities.js';
import { authGroup, authInitCommand, authSetCommand } from './auth/init.js';
import { authLeafCommand } from './auth/leaf.js';
import { authPushCommand, authRevokeCommand } from './auth/revoke.js';
import { authRotateCommand } from './auth/rotate.js';
import { checkGroup, checkNatsCommand } from './cluster/check.js';
import { eventsCommand } from './cluster/events.js';
import { incidentsCommand } from './cluster/incidents.js';
import {
  snapshotCreateCommand,
  snapshotGroup,
  snapshotInspectCommand,
  snapshotListCommand,
  snapshotVerifyCommand,
} from './cluster/snapshot.js';
import { snapshotSaveCommand } from './cluster/snapshot-save.js';
import { statusCommand } from './cluster/status.js';
import { supportBundleCommand } from './cluster/support-bundle.js';
import { verifyCommand } from './cluster/verify.js';
import { argument, type Command, defineGroup } from './command.js';
import { consoleCommand } from './console.js';
import { contextCommands } from './context.js';
import { bootstrapCommand } from './controller/bootstrap.js';
import { doctorCommand } from './controller/doctor.js';
import { logLevelCommand } from './controller/log-level.js';
import { nodeCommand } from './controller/node.js';
import { recoverCommand } from './controller/recover.js';
import { resetCommand } from './controller/reset.js';
import { demoCommand } from './demo/index.js';
import { withHostDefault } from './deploy/host-doctor.js';
import { deployAddCommand, deployRemoveCommand } from './deploy/hosts.js';
import { deployInstallCommand } from './deploy/install.js';
import { deployGroup, deployPlanCommand } from './deploy/plan.js';
import { rollingCommands } from './deploy/rolling.js';
import { deployRouterCommand } from './deploy/router.js';
import { deployUninstallCommand } from './deploy/uninstall.js';
import { completionCommand } from './help/completion.js';
import { manCommand } from './help/man.js';
import { versionCommand } from './help/version.js';
import { applyCommand, diffCommand } from './model/apply.js';
import { exportCommand } from './model/export.js';
import { importCommand } from './model/import.js';
import { modelGetCommand, modelGroup, modelListCommand } from './model/model.js';
import { modelDiffCommand, modelHistoryCommand } from './model/model-history.js';
import { modelUndoCommand } from './model/model-undo.js';
import { modelCreateCommand, modelDeleteCommand, modelEditCommand, modelUpdateCommand } from './model/model-write.js';
import { memberCommands } from './operations/members.js';
import { migrateCommand } from './operations/migrate.js';
import { operationCancelCommand, operationResumeCommand } from './operations/operation-control.js';
import { operationCommands } from './operations/operations.js';
import { restoreCommand } from './operations/restore.js';
import { upgradeCommand } from './operations/upgrade.js';
import { rolloutPolicyCommand } from './rollout/policy.js';
import { rolloutCommands } from './rollout/rollout.js';
import { routersAdoptCommand } from './routers/adopt.js';
import { routersRetireCommand } from './routers/retire.js';
import { routersRetryCommand } from './routers/retry.js';
import { routerCommand } from './routers/router.js';
import { routerEnrolCommand } from './routers/router-enrol.js';
import { routerRotateCommand } from './routers/router-rotate.js';
import { routersCommand } from './routers/routers.js';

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
  operationCancelCommand,
  operationResumeCommand,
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
