/** `quorate support-bundle`: writes an archive for remote support. */

import { clientSettings, fileSetting, setting, yesSetting } from '../../config/common.js';
import { path, repeated, timeValue } from '../../config/setting.js';
import { defineCommand } from '../../framework/command.js';

export const supportBundleCommand = defineCommand({
  path: ['support-bundle'],
  summary: 'Collect diagnostic data into one archive, without secrets',
  description:
    'Contains status, health, members, operations, routers, the history of events with its incidents, the events and metrics received while it listens, the last changes of the model, the configuration without secrets, and the logs you name. For entities, it contains only kind, id, name and version. It also works if the cluster is down, and says what could not be collected, and why.',
  settings: {
    output: fileSetting({
      flag: 'output',
      alias: 'o',
      describe: 'Where to write it',
      defaultText: './quorate-support-CLUSTER-TIME.tar.gz',
    }),
    listenMs: setting({
      flag: 'listen',
      describe: 'How long to listen to events and metrics',
      ...timeValue({ min: 0, max: 600_000, byDefault: 10_000 }),
    }),
    logs: setting({
      flag: 'log',
      placeholder: 'FILE',
      repeatable: true,
      completes: 'file',
      describe: 'Include this log of a controller, router or nats-server (at most the last 8 MiB)',
      schema: repeated(path),
    }),
    yes: yesSetting,
    ...clientSettings,
  },
  examples: {
    'Everything available over NATS': 'quorate support-bundle',
    'With the log of the controller on this machine':
      'journalctl -u quorate-controller > ctrl1.log; quorate support-bundle --log ctrl1.log --listen 60s',
  },
  run: async (context, given) =>
    (await import('../../../inspect/support-bundle.js')).writeSupportBundle(context, given),
});
