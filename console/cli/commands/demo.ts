/** `quorate demo`: runs a whole cluster on this machine until the command ends. */

import { findNatsServer } from '../../../messaging/testing/programs.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { plural } from '../../../messaging/util/words.js';
import { DemoDirectory } from '../../demo/record.js';
import { defaultControllers, runDemo, stopDemo } from '../../demo/run.js';
import { packageRoot } from '../../package-paths.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import { directorySetting, setting, switchSetting, yesSetting } from '../config/common.js';
import { localCluster } from '../config/own-cluster.js';
import { countValue, type SettingValues } from '../config/setting.js';
import { defineCommand } from '../framework/command.js';
import { consoleSettings } from './console.js';

const settings = {
  controllers: setting({
    flag: 'controllers',
    describe: 'How many controllers, 1 to 9',
    ...countValue({ min: 1, max: 9, byDefault: defaultControllers }),
  }),
  routers: setting({
    flag: 'routers',
    describe: 'How many routers, 0 to 50',
    ...countValue({ min: 0, max: 50, byDefault: 5 }),
  }),
  standalone: switchSetting({
    flag: 'standalone',
    describe:
      'The first controller is standalone, and the others wait to be joined, so that you can try quorate migrate',
  }),
  headless: switchSetting({
    flag: 'headless',
    describe: 'Do not open the console; print status and events until Ctrl-C',
  }),
  keep: switchSetting({
    flag: 'keep',
    describe: 'Leave the cluster running, and say how to attach to it and how to stop it',
  }),
  stop: switchSetting({
    flag: 'stop',
    describe: 'Stop a demo that was started with --keep',
  }),
  dataDirectory: directorySetting({
    flag: 'data-dir',
    describe: 'Keep data and logs here, and continue with them next time',
    defaultText: 'a temporary one; with --keep ~/.local/state/quorate/demo',
  }),
  // These settings are not read from a config file, because QUORATE_CONFIG may still point to the file of an earlier
  // demo.
  readOnly: { ...consoleSettings.readOnly, key: undefined },
  theme: { ...consoleSettings.theme, key: undefined },
  noMouse: { ...consoleSettings.noMouse, key: undefined },
  keys: { ...consoleSettings.keys, key: undefined },
  yes: yesSetting,
} as const;
type Given = SettingValues<typeof settings>;

export const demoCommand = defineCommand({
  path: ['demo'],
  summary: 'Run a whole cluster on this machine, with the console',
  description:
    'Starts a nats-server on a free loopback port, controllers and routers, each as a process with its own directory, and a small model that changes now and then. The routers are the example router, and each forwards a port on a loopback address. All of these processes stop when the demo exits, even if it is killed. By default, the blank controller `spare` waits to be joined, and there is a snapshot to restore. In the console, `:kill ID`, `:start ID` and `:reset ID` act on the processes.',
  runsUntilStopped: true,
  settings,
  examples: {
    'Three controllers, five routers, and the console': 'quorate demo',
    'A standalone controller, to be migrated to a cluster (:migrate ctrl1)': 'quorate demo --standalone',
    'Without a terminal': 'quorate demo --headless',
    'Leave it running, look at it, stop it':
      'quorate demo --keep && quorate status --config ~/.local/state/quorate/demo/quorate.yaml && quorate demo --stop',
  },
  async run(context, given) {
    if (given.stop) return stopKept(context, given);
    if (given.keep && given.headless)
      throw usageError(
        '--keep and --headless cannot be used together',
        'Leave out --headless: --keep returns as soon as the cluster is running.',
      );
    const screens = !given.headless && !given.keep;
    if (screens && (!context.out.isTerminal || !context.out.io.stdin.isTTY)) {
      throw usageError('the console needs a terminal', 'Without one, use --headless.');
    }
    const natsProgram = findNatsServer(context.env, packageRoot);
    const directory = DemoDirectory.open(given.dataDirectory, given.keep, context.env);
    const signal = given.keep ? context.signal : context.out.whileRead(context.signal);
    await runDemo(
      { ...context, signal },
      {
        ...given,
        directory,
        natsProgram,
        ownClusterAt: (cluster, url) => localCluster(context.env, cluster, url),
        mode: given.keep ? 'keep' : given.headless ? 'headless' : 'console',
        stopArguments: [
          'demo --stop',
          ...(given.dataDirectory === undefined ? [] : [`--data-dir ${shellWord(given.dataDirectory)}`]),
        ].join(' '),
      },
    );
    return 0;
  },
});

async function stopKept({ out, env }: CommandContext, given: Given): Promise<ExitCode> {
  const directory = DemoDirectory.find(given.dataDirectory, env);
  const stopped = await stopDemo(out, directory);
  out.result(
    { stopped, dataDirectory: directory.path },
    () => `The demo in ${directory.path} is stopped (${plural(stopped, 'process', 'processes')}).`,
  );
  return 0;
}
