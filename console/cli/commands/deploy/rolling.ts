/** `quorate deploy upgrade`, `finalize`, `rollback` and `renew`: change all hosts through ssh, one at a time. */

import { path } from '../../../formats/value-schemas.js';
import {
  clientSettings,
  dryRunSetting,
  nodeSetting,
  setting,
  switchSetting,
  verboseSetting,
  yesSetting,
} from '../../config/common.js';
import { timeValue } from '../../config/setting.js';
import { acceptDowntimeSetting, folderSetting, hostTimeoutSetting, sshUserSchema } from '../../flags/deployment.js';
import { always, defineFolderCommand, requiredArgument } from '../../framework/command.js';

const settings = {
  sshUser: setting({
    flag: 'ssh',
    placeholder: 'USER',
    required: true,
    describe: 'Log in to the hosts as this user: root, or a user who may use sudo without a password',
    schema: sshUserSchema,
  }),
  only: nodeSetting('Change only the host of this controller, even if the controller is down', 'all hosts', 'member'),
  hostTimeoutMs: hostTimeoutSetting,
  directory: folderSetting,
  dryRun: dryRunSetting('Run all checks, also on the hosts, show their order, and change nothing'),
  yes: yesSetting,
  verbose: verboseSetting(),
  ...clientSettings,
} as const;

const probationSetting = setting({
  flag: 'probation',
  describe: 'How long the new version must stay healthy and commit writes before the upgrade becomes final',
  ...timeValue({ min: 1_000, max: 86_400_000, byDefault: 30_000 }),
});

const procedure =
  'It checks the cluster and all hosts first, and asks once. It then restarts one host at a time, the leader last, and verifies the health of the cluster after each. A standalone controller pauses while it restarts. It stops at the first host that does not return, and says how to go back. If it is interrupted, run it again: it skips the hosts that are done.';

const upgradeCommand = defineFolderCommand({
  path: ['deploy', 'upgrade'],
  summary: 'Upgrade all hosts to a package, one at a time, through ssh',
  description: `Installs the package on each host, together with a new bundle. A host that was installed from an archive needs an archive, and neither npm nor a network. ${procedure}\nIt ends with \`quorate deploy finalize\`. Until then, \`quorate deploy rollback\` takes all hosts back. For controllers that \`quorate deploy\` has not installed, use \`quorate upgrade\`.`,
  changes: always,
  args: {
    file: requiredArgument('PACKAGE', 'The file quorate-VERSION.tgz or an archive, on this machine', path, 'file'),
  },
  settings: {
    ...settings,
    probationMs: probationSetting,
    noFinalize: switchSetting({
      flag: 'no-finalize',
      describe: 'Keep the way back open, and new features disabled, until you run `quorate deploy finalize`',
    }),
  },
  examples: {
    'Run the checks': 'quorate deploy upgrade quorate-0.14.0.tgz --ssh root --dry-run',
    'Upgrade all hosts': 'quorate deploy upgrade quorate-0.14.0.tgz --ssh root',
  },
  async run(context, given) {
    const { readPackageFile } = await import('../../../deploy/remote/package-file.js');
    await (await import('../../../deploy/flows/upgrade.js')).changeHosts(context, given, readPackageFile(given.file));
  },
});

const { only: _only, ...allHostsSettings } = settings;

const finalizeCommand = defineFolderCommand({
  path: ['deploy', 'finalize'],
  summary: 'Make an upgrade final, which enables its features',
  description:
    'Verifies that all members run the same version, stay healthy and commit writes. It then enables the new features, deletes the previous packages, and does what `quorate auth push` does. It restarts nothing, and cannot be undone. If it is interrupted, run it again.',
  changes: always,
  settings: { ...allHostsSettings, dryRun: dryRunSetting(), probationMs: probationSetting },
  examples: { 'After an upgrade with --no-finalize': 'quorate deploy finalize --ssh root' },
  run: async (context, given) =>
    (await import('../../../deploy/flows/upgrade.js')).finalizeHosts(context, { ...given, only: undefined }),
});

const rollbackCommand = defineFolderCommand({
  path: ['deploy', 'rollback'],
  summary: 'Take all hosts back from an upgrade that is not final',
  description:
    'Restarts one host at a time with the package that it has kept, and keeps all data. It needs only ssh, and no quorum. It refuses a version that cannot read the data or the settings, and a restart that may cost the cluster its quorum. If a host is unreachable, or its kept package is damaged, it takes the others back, and the exit code is 1. If it is interrupted, run it again.',
  changes: always,
  settings: {
    ...settings,
    dryRun: dryRunSetting(),
    acceptsDowntime: {
      ...acceptDowntimeSetting,
      describe: 'Restart hosts even if a working cluster then loses its quorum, or if that is unknown',
    },
  },
  examples: { 'After an upgrade has failed': 'quorate deploy rollback --ssh root' },
  run: async (context, given) => (await import('../../../deploy/flows/rollback.js')).rollBackHosts(context, given),
});

const renewCommand = defineFolderCommand({
  path: ['deploy', 'renew'],
  summary: 'Install new bundles on all hosts, one at a time, through ssh',
  description: `Each bundle has a new certificate and the current list of hosts. The certificate authority is renewed too, if it would expire before these certificates. ${procedure}`,
  changes: always,
  settings,
  examples: {
    'Run the checks': 'quorate deploy renew --ssh root --dry-run',
    'Before the certificates expire': 'quorate deploy renew --ssh root',
  },
  run: async (context, given) => (await import('../../../deploy/flows/upgrade.js')).changeHosts(context, given, null),
});

export const rollingCommands = [upgradeCommand, finalizeCommand, rollbackCommand, renewCommand];
