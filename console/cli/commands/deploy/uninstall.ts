/** `quorate deploy uninstall`: removes the controller and the NATS server from this host. */

import { worseFindings } from '../../../../messaging/rules/operations/confirmed-plan.js';
import { ok, warn } from '../../../../messaging/rules/operations/finding.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import * as at from '../../../deploy/layout.js';
import { dryRunSetting, switchSetting, understoodSetting, yesSetting } from '../../config/common.js';
import { confirm, isOutdated, namedInScript, refuseUnnamed } from '../../output/confirm.js';
import { defineCommand } from '../command.js';
import { verboseSetting } from '../operations/verbose.js';
import { acceptDowntimeSetting } from './common.js';
import { installer, Report } from './install.js';

const otherOperationMaxMs = 60_000;

export const deployUninstallCommand = defineCommand({
  path: ['deploy', 'uninstall'],
  summary: 'Remove the controller and the NATS server from this host, and keep their data',
  description:
    'Run it as root. It stops both services and removes their units, unless that would cost the cluster its quorum. The data, the keys and the settings stay, so `quorate deploy install` brings the same controller back. It does not change the members of the cluster: run `quorate deploy remove` first if the host leaves for good. The package, the system users and a router on this host stay.',
  settings: {
    deletesData: switchSetting({
      flag: 'delete-data',
      describe: `Also delete the keys, the settings, and ${at.dataFolder} with its backups; this cannot be undone`,
    }),
    acceptsDowntime: acceptDowntimeSetting,
    dryRun: dryRunSetting('Run the checks, list what would change, and change nothing'),
    yes: yesSetting,
    understood: understoodSetting('ID', 'The id of the controller; needed with --yes and --delete-data'),
    verbose: verboseSetting(),
  },
  examples: {
    'Remove the services': 'quorate deploy uninstall',
    'What would be deleted with the data?': 'quorate deploy uninstall --delete-data --dry-run',
  },
  async run(context, given) {
    const { out } = context;
    const { deletesData, yes } = given;
    const host = await installer();
    const id = host.readRecord()?.id;
    if (id === undefined)
      throw new QuorateError('not-found', 'no bundle is installed on this machine', {
        remedy: 'Run it on the host of a controller. To stop a router, run `systemctl disable --now quorate-router`.',
      });
    const report = new Report(out, id, given);
    report.require(host.systemFindings());
    const changes = (await import('../../../deploy/removal.js')).removalChanges(deletesData);
    let quorum = await host.quorumFindings(context, id, changes, given.acceptsDowntime);
    const loss = warn(
      'what-is-lost',
      `the keys of ${id} will be deleted, and so will its log, model and backups in ${at.dataFolder}`,
      'If no other controller holds the model, first run `quorate snapshot save FILE` on your machine.',
    );
    report.check([...quorum, ...(deletesData ? [loss] : [])]);
    if (!given.dryRun && changes.length > 0) {
      refuseUnnamed({ ...given, yes: yes && deletesData }, 'delete the data of a controller', id);
      const purpose = `uninstall ${id}, and ${deletesData ? 'delete' : 'keep'} its data`;
      const compare = async () => {
        const shown = quorum;
        quorum = await host.quorumFindings(context, id, changes, given.acceptsDowntime);
        report.require(quorum.filter(({ outcome }) => outcome === 'fail'));
        return worseFindings(shown, quorum);
      };
      do
        await confirm(context, {
          action: 'uninstall',
          word: id,
          purpose,
          yes,
          inScript: deletesData ? namedInScript(id) : '--yes',
        });
      while (await isOutdated(out, yes, compare));
    }
    await host.withReservation(
      context,
      { ...given, id, changes, timeoutMs: otherOperationMaxMs },
      async (findings, reserved) => {
        report.require(findings.filter(({ outcome }) => outcome === 'fail'));
        report.apply(reserved.filter(({ stops }) => stops !== undefined));
        // The key is needed for this, and is deleted with the data.
        if (!given.dryRun && changes.length > 0) await host.announceRemoval(context, id);
        report.apply(reserved);
      },
    );
    const kept = `its data stays in ${at.dataFolder}, and its keys in ${at.configFolder}`;
    await report.end(async () =>
      ok('uninstalled', `${id} is uninstalled; ${deletesData ? `its keys and ${at.dataFolder} are deleted` : kept}`),
    );
    if (!given.dryRun)
      out.note(
        `If ${id} is still a member and will not return, run on your machine: quorate deploy remove ${shellOperands(id)}`,
      );
  },
});
