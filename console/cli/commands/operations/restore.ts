/** `quorate restore`: replaces the model with that of a snapshot file, which is sent to the leader first. */

import { withRegularFile } from '../../../../messaging/files/given-file.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { anyText } from '../../../formats/value-schemas.js';
import { runOperation } from '../../../operations/run.js';
import { bringFile, hashFile, takeFrom } from '../../../operations/stage-file.js';
import type { ConfirmFlags } from '../../../terminal/confirm.js';
import { usageError } from '../../../terminal/context.js';
import { clientSettings, defaultCluster, nodeSetting, switchSetting, understoodSetting } from '../../config/common.js';
import { operationSettings } from '../../flags/operations.js';
import { restoreFromSettings, restoreOptionsOf } from '../../flags/restore-from.js';
import { always, argument, defineCommand } from '../../framework/command.js';

export const restoreCommand = defineCommand({
  path: ['restore'],
  summary: 'Replace the model with a snapshot, or start a new cluster from one',
  description:
    'Give FILE while the cluster is running. It sends the file to the leader, which verifies it; shows the checks and what would be lost; and asks you to type `restore` and the name of the cluster. Then the leader sends the file to every member, pauses writes, backs up the current model, and switches all members with a single log entry. Clients that write in the meantime are told to retry. Members, configuration and operations stay; a new timeline begins, and routers fetch the whole model. With --node, the file is one in the backup directory of that controller. Use --from if the cluster no longer exists: the command then verifies the file, prepares a blank data directory as the only voter of a new cluster, and says how to start it; the others join. Refused if a cluster of that name is reachable, or if the directory is not blank.',
  changes: (words, flags) => flags['from'] === undefined && always(words, flags),
  args: {
    file: argument({
      placeholder: 'FILE',
      completes: 'snapshot',
      describe: 'The snapshot to restore into the running cluster',
      schema: anyText.optional(),
    }),
  },
  settings: {
    node: nodeSetting('FILE is the name of a file in the backup directory of this controller', 'FILE is a local file'),
    ...operationSettings,
    list: switchSetting({
      flag: 'list',
      describe: 'List the entities that it restores, changes and deletes, up to 100 of each kind',
    }),
    understood: understoodSetting(
      'CLUSTER',
      'Name of the cluster whose model is replaced, instead of typing it; needed with --yes',
    ),
    ...clientSettings,
    ...restoreFromSettings,
  },
  examples: {
    'What would be lost?': 'quorate restore /backup/before-upgrade.snapshot --dry-run',
    'Which entities?': 'quorate restore /backup/before-upgrade.snapshot --dry-run --list',
    'Restore it, after a typed confirmation': 'quorate restore /backup/before-upgrade.snapshot',
    'A file that a controller wrote, in a script':
      'quorate restore before-upgrade.snapshot --node ctrl2 --yes --i-understand production',
    'The cluster is gone: start a new one from a file, in a blank directory':
      'quorate restore --from /backup/good.snapshot --id ctrl1 --data-dir /var/lib/quorate',
  },
  async run(context, given) {
    const { file, from, node } = given;
    if (from !== undefined) {
      refuseTwoSources(from, file, node);
      const options = restoreOptionsOf(context, given, from);
      return (await import('../../../data-directory/restore.js')).restoreFrom(context, options);
    }
    if (file === undefined)
      throw usageError(
        'FILE is missing: the snapshot to restore',
        'Give FILE to restore it into the running cluster; to start a new cluster from it, give --from FILE.',
      );
    const running = { ...given, cluster: given.cluster ?? defaultCluster };
    refuseUnconfirmed(running);
    const staging = { ...context, timeoutMs: given.timeoutMs, dryRun: given.dryRun };
    const settings = { ...running, dryRunWrites: true };
    if (node !== undefined) return runOperation(context, settings, (client) => takeFrom(staging, client, node, file));
    return withRegularFile(file, async (path) => {
      const local = await hashFile(context, path);
      return runOperation(context, settings, (client) => bringFile(staging, client, local, path));
    });
  },
});

function refuseTwoSources(from: string, file: string | undefined, node: string | undefined): void {
  if (file === undefined && node === undefined) return;
  const other = file === undefined ? `--node ${node}` : file;
  throw usageError(
    `more than one source is given: --from ${from}, and ${other}`,
    'A model has one source. FILE, or FILE and --node, is restored into the running cluster; --from FILE begins a new one.',
  );
}

/** Refuses an unconfirmed restore before the file is sent. */
function refuseUnconfirmed(given: ConfirmFlags & { readonly cluster: string }): void {
  const inScript = `--yes ${shellOption('i-understand', given.cluster)}`;
  if (given.understood !== undefined && given.understood !== given.cluster) {
    throw new QuorateError(
      'not-confirmed',
      `the cluster is ${given.cluster}, not ${given.understood}; nothing was changed`,
      `To restore the model of ${given.cluster}, give ${inScript}.`,
    );
  }
  if (given.yes && !given.dryRun && given.understood === undefined)
    throw new QuorateError('not-confirmed', '--yes alone does not replace a model', { remedy: `Give ${inScript}.` });
}
