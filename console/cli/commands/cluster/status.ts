/** `quorate status` and `quorate verify`: whether the cluster is healthy, and its members agree. */

import { durationMs } from '../../../formats/value-schemas.js';
import { askLeader, shownStatus } from '../../../inspect/status.js';
import { verifyModels } from '../../../inspect/verify.js';
import { followCluster, readWholeCluster } from '../../../session/cluster-view.js';
import { watch } from '../../../terminal/watch.js';
import {
  clientSettings,
  setting,
  switchSetting,
  verboseSetting,
  watchSetting,
  yesSetting,
} from '../../config/common.js';
import { defineSessionCommand } from '../../framework/command.js';

/** The codes which mean that the controllers are healthy, but routers run data that the cluster does not have. */
const dataOnlyOnRouters: readonly string[] = ['history-lost', 'routers-not-following'];

export const statusCommand = defineSessionCommand({
  path: ['status'],
  summary: 'Show the health of the cluster, the reasons for it, and the members',
  description:
    'Exit code 0: healthy, possibly with warnings. 1: something needs attention now, such as a lost quorum or lost changes.',
  settings: {
    ...clientSettings,
    watch: watchSetting,
    verbose: verboseSetting('Also list the feature gates that are enabled'),
  },
  examples: {
    'The status of the cluster "demo"':
      'quorate status --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file alice.seed --as alice --cluster demo',
    'Refresh every second': 'quorate status --watch',
    'In a script: is it healthy?': 'quorate status --json | jq -e \'.health.level == "ok"\'',
  },
  async run(context, given, { client, connection }) {
    const { out, signal } = context;
    if (given.watch) {
      const follower = await followCluster(client, connection, given.cluster);
      const show = async () => {
        const view = follower.view();
        return shownStatus(context, view, await askLeader(client, view), given.verbose);
      };
      await watch(out, signal, show);
      follower.stop();
      return 0;
    }
    const view = await out.during('Asking the controllers', readWholeCluster({ client, connection }, given.cluster));
    const { json, lines } = shownStatus(context, view, await askLeader(client, view), given.verbose);
    out.result(json, () => lines);
    const { level, reasons } = view.health;
    return level === 'bad' || reasons.some(({ code }) => dataOnlyOnRouters.includes(code)) ? 1 : 0;
  },
});

export const verifyCommand = defineSessionCommand({
  path: ['verify'],
  summary: 'Compare the models of all members',
  description:
    'Each member hashes its whole model at the same position, while writes continue. Members that do not reach that position in time are listed. The leader runs the same comparison on a schedule, and immediately if this command finds a difference, and then raises an alarm that names the minority. Exit code 1 if models differ, or if a member could not be compared.',
  changes: (_words, flags) => flags['acknowledge'] !== undefined,
  settings: {
    acknowledge: switchSetting({
      flag: 'acknowledge',
      describe: 'If all members hold the same model, clear the alarms voted-after-loss and lost-writes',
    }),
    yes: yesSetting,
    ...clientSettings,
    timeoutMs: setting({
      ...clientSettings.timeoutMs,
      describe: 'How long it may take in total; a member needs about twenty seconds for a million entities',
      defaultText: '2m',
      schema: durationMs(1, 3_600_000).default(120_000),
    }),
  },
  examples: {
    'Do they agree?': 'quorate verify',
    'In a script: list the members in the minority': "quorate verify --json | jq -r '.differing[]'",
  },
  run: verifyModels,
});
