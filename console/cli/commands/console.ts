/** `quorate console`: the interactive console. */

import { type ClientSettings, withSession } from '../../session/session.js';
import { aborted, usageError } from '../../terminal/context.js';
import { showConsole } from '../../tui/open.js';
import { themeNames } from '../../tui/theme.js';
import { clientSettings, fileSetting, setting, switchSetting } from '../config/common.js';
import { choiceValue, type SettingTable, settingNames } from '../config/setting.js';
import { stageDefaults } from '../flags/rollout.js';
import { defineCommand } from '../framework/command.js';

export const consoleSettings = {
  readOnly: switchSetting({
    ...settingNames('read-only', 'console.readOnly'),
    describe: 'Allow no changes from the console',
  }),
  theme: setting({
    ...settingNames('theme', 'console.theme'),
    placeholder: 'THEME',
    describe: 'dark, light, colour-blind or none',
    defaultText: 'dark; light where the terminal says so (COLORFGBG)',
    ...choiceValue(themeNames),
  }),
  noMouse: switchSetting({
    ...settingNames('no-mouse', 'console.noMouse'),
    describe: 'Leave the mouse to the terminal: clicks and the wheel do nothing in the console',
  }),
  keys: fileSetting({
    ...settingNames('keys', 'console.keys'),
    describe: 'YAML file that remaps keys (docs/reference/console.md)',
    defaultText: '~/.config/quorate/keys.yaml',
  }),
} as const satisfies SettingTable;

export const consoleCommand = defineCommand({
  path: ['console'],
  summary: 'Open the console: a live view of the cluster, from which you can run it',
  description: 'In the console, press ? for the keys, : for everything you can do, and q to quit.',
  settings: { ...consoleSettings, ...stageDefaults, ...clientSettings },
  examples: {
    'The cluster "demo"':
      'quorate console --cluster demo --as alice --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file alice.seed',
    'Without the ability to change anything': 'quorate console --read-only',
  },
  async run(context, given) {
    const { out } = context;
    if (!out.isTerminal || !out.io.stdin.isTTY) {
      throw usageError(
        'the console needs a terminal',
        'Use `quorate status`, `quorate events` and the other commands in scripts and pipes.',
      );
    }
    // Load the screens while the connection is made: both take about the same time.
    import('../../tui/screens/app.js').catch(() => undefined);
    const { clustersOf, settingsOf, originOf } = await import('../config/clusters.js');
    const { ownClusterOf, withoutConnection } = await import('../config/own-cluster.js');
    const clusters = clustersOf(context, given.insecure);
    const terminalGone = aborted(out.whileRead(context.signal)).then(() => null);
    let { target, env } = context;
    let settings: ClientSettings = given;
    for (;;) {
      const own = ownClusterOf({ ...settings, context: target?.context ?? null, flags: target?.flags ?? '', env });
      const on = { own, cluster: settings.cluster, operator: settings.as, clusters, origin: originOf(context, target) };
      const next = await withSession(context, settings, (session) =>
        Promise.race([showConsole(context, { ...session, ...on }, given), terminalGone]),
      );
      if (next === null) return;
      const chosen = settingsOf(context, next, given.insecure);
      settings = chosen.given;
      target = chosen.target;
      out.aim = out.aim && { commands: out.aim.commands, options: chosen.options };
      env = { ...withoutConnection(env), QUORATE_INSECURE: String(given.insecure) };
    }
  },
});
