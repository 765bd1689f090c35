/** Loads the commands, file by file, in the order of the manual page. A command line loads only the file of its command. */

import { anyText } from '../../formats/value-schemas.js';
import { repeated } from '../config/setting.js';
import type { Tree } from '../description/described.js';
import { argument, type Command, defineGroup } from '../framework/command.js';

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

/** `tree` gives the descriptions of all commands. */
export const loaders: readonly ((tree: () => Tree) => Promise<readonly Command[]>)[] = [
  () => import('./demo.js').then((file) => [file.demoCommand]),
  () => import('./console.js').then((file) => [file.consoleCommand]),
  () => import('./cluster/status.js').then((file) => [file.statusCommand]),
  () => import('./operations/members.js').then((file) => file.memberCommands),
  () => import('./operations/migrate.js').then((file) => [file.migrateCommand]),
  () => import('./operations/operations.js').then((file) => file.operationCommands),
  () => import('./routers/routers.js').then((file) => file.routersCommands),
  () => import('./model/model.js').then((file) => [file.modelGroup, file.modelListCommand, file.modelGetCommand]),
  () => import('./model/model-write.js').then((file) => file.modelWriteCommands),
  () =>
    import('./model/model-history.js').then((file) => [
      file.modelHistoryCommand,
      file.modelDiffCommand,
      file.modelUndoCommand,
    ]),
  () => import('./model/apply.js').then((file) => [file.applyCommand, file.diffCommand]),
  () => import('./rollout/rollout.js').then((file) => file.rolloutCommands),
  () => import('./rollout/policy.js').then((file) => [file.rolloutPolicyCommand]),
  () => import('./model/export.js').then((file) => [file.exportCommand]),
  () => import('./model/apply.js').then((file) => [file.importCommand]),
  () => import('./cluster/events.js').then((file) => [file.eventsCommand, file.incidentsCommand]),
  () => import('./cluster/snapshot.js').then((file) => file.snapshotCommands),
  () => import('./operations/restore.js').then((file) => [file.restoreCommand]),
  () => import('./cluster/status.js').then((file) => [file.verifyCommand]),
  () => import('./operations/migrate.js').then((file) => [file.upgradeCommand]),
  () => import('./deploy/plan.js').then((file) => [file.deployGroup, file.deployPlanCommand]),
  (tree) => import('./deploy/install.js').then((file) => [file.deployInstallCommand(() => tree().commands)]),
  () => import('./deploy/hosts.js').then((file) => [file.deployAddCommand, file.deployRemoveCommand]),
  () => import('./deploy/rolling.js').then((file) => file.rollingCommands),
  () => import('./deploy/install.js').then((file) => [file.deployUninstallCommand, file.deployRouterCommand]),
  () => import('./context.js').then((file) => file.contextCommands),
  () => import('./controller/node.js').then((file) => [file.nodeCommand]),
  () => import('./controller/recover.js').then((file) => [file.bootstrapCommand]),
  () => import('./controller/log-level.js').then((file) => [file.logLevelCommand]),
  () => import('./cluster/diagnosis.js').then((file) => [file.checkGroup, file.checkNatsCommand]),
  () =>
    import('./controller/data-directory.js').then((file) => [
      file.withHostDefault(file.doctorCommand),
      file.resetCommand,
    ]),
  () => import('./controller/recover.js').then((file) => [file.recoverCommand]),
  () => import('./routers/router.js').then((file) => [file.routerCommand]),
  () => import('./routers/router-keys.js').then((file) => [file.routerEnrolCommand, file.routerRotateCommand]),
  () => import('./auth/init.js').then((file) => [file.authGroup, file.authInitCommand]),
  () => import('./auth/keys.js').then((file) => [file.authAddCommand, file.authRevokeCommand, file.authRotateCommand]),
  () => import('./auth/list.js').then((file) => [file.authListCommand]),
  () =>
    import('./auth/keys.js').then((file) => [
      file.authEnrolCommand,
      file.authLeafCommand,
      file.authPushCommand,
      file.authServeCommand,
    ]),
  () => import('./auth/init.js').then((file) => [file.authSetCommand, file.authCertificateCommand]),
  () => import('./cluster/diagnosis.js').then((file) => [file.supportBundleCommand]),
  (tree) => import('./about.js').then((file) => [file.versionCommand, file.completionCommand, file.manCommand(tree)]),
  async () => [helpCommand],
];
