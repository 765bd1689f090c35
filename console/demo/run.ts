/** Runs one demo from start to end. Whatever fails, all its processes are stopped, unless the demo is to be kept. */

import { EventEmitter } from 'node:events';
import { shellOption, shellWord } from '../../messaging/util/shell-word.js';
import { loginName } from '../local/user.js';
import { aborted, type CommandContext } from '../terminal/context.js';
import type { Output } from '../terminal/output.js';
import { type ConsoleLook, showConsole } from '../tui/open.js';
import type { OwnCluster } from '../tui/state/clusters.js';
import { controlOf } from './control.js';
import { fleetFolder, planFleet } from './fleet.js';
import { showHeadless } from './headless.js';
import { type Child, stopPids } from './processes.js';
import type { DemoDirectory } from './record.js';
import {
  type DemoPlan,
  demoCluster,
  fill,
  isAlone,
  launchOptions,
  type RunningDemo,
  servingStatus,
  startControllers,
  startServer,
} from './start.js';

export const defaultControllers = 3;

export interface DemoOptions extends ConsoleLook, Pick<DemoPlan, 'directory' | 'natsProgram' | 'standalone'> {
  readonly controllers: number;
  readonly routers: number;
  readonly mode: 'console' | 'headless' | 'keep';
  /** Arguments of `quorate` that stop a kept demo. */
  readonly stopArguments: string;
  readonly ownClusterAt: (cluster: string, url: string) => OwnCluster;
}

export async function runDemo(context: CommandContext, options: DemoOptions): Promise<void> {
  const { out, signal } = context;
  // Aborted by a signal and when the console is closed, so that no further process is started.
  const leaving = new AbortController();
  signal.addEventListener('abort', () => leaving.abort(), { once: true });
  const began = performance.now();
  let quiet = false;
  const say = (sentence: string): void => {
    const seconds = `${((performance.now() - began) / 1000).toFixed(1)} s`.padStart(7);
    if (!quiet) out.note(`${out.style('dim', seconds, out.io.stderr)}  ${sentence}`);
  };
  const plan: DemoPlan = {
    ...options,
    controllers: numbered('ctrl', options.controllers),
    spare: hasSpare(options) ? 'spare' : null,
    routers: numbered('router', options.routers),
    keep: options.mode === 'keep',
    signal: leaving.signal,
    processEvents: new EventEmitter(),
    say,
  };
  const started = bringUp(plan, options.mode === 'console');
  try {
    const up = await Promise.race([started, aborted(leaving.signal)]);
    if (up === undefined) return;
    // The file sets the context in use aside, and the other options override the variables of a shell.
    const selecting = { config: options.directory.configFile, nats: up.nats.url, cluster: demoCluster };
    out.aim = out.aim && {
      ...out.aim,
      options: Object.entries(selecting).map(([flag, value]) => shellOption(flag, value)),
    };
    const filling = fill(plan, up);
    if (options.mode === 'console') {
      // From here on, print nothing, because the console shows any failure.
      quiet = true;
      filling.catch(() => undefined);
      const processControl = { ...controlOf(plan, up), setup: filling };
      const own = options.ownClusterAt(demoCluster, up.nats.url);
      const origin = { from: '', context: null, mark: {}, aim: out.aim };
      await showConsole(
        context,
        { ...up, own, origin, processControl, cluster: demoCluster, operator: loginName('demo') },
        options,
      );
      return;
    }
    await Promise.race([filling, aborted(leaving.signal)]);
    if (leaving.signal.aborted) return;
    reportReady(context, options, up);
    if (options.mode === 'headless') await showHeadless({ ...up, out, cluster: demoCluster, signal: leaving.signal });
    else options.directory.setKept();
  } finally {
    leaving.abort();
    if (!options.directory.isKept) await stopDemo(out, options.directory);
    await started.then(
      (up) => up.connection.close(),
      () => undefined,
    );
  }
}

/**
 * Starts nats-server and the controllers, and waits for the first leader. The rest of the demo is started while the
 * console is already open.
 */
async function bringUp(plan: DemoPlan, withScreens: boolean): Promise<RunningDemo> {
  const starting = startServer(plan);
  // Load these modules while the processes start.
  const [{ openConnection }, { ClusterProcesses }] = await Promise.all([
    import('../../messaging/nats/connection.js'),
    import('../../messaging/testing/cluster-processes.js'),
  ]);
  const nats = await starting;
  plan.say(`nats-server listens at ${nats.url}`);
  const connection = await openConnection({ servers: [nats.url], name: 'quorate demo' });
  try {
    const controllers = new Map<string, Child>();
    const options = launchOptions(plan, loginName('demo'), controllers);
    const processes = new ClusterProcesses(demoCluster, nats.url, undefined, connection, options);
    await Promise.all([startControllers(plan, processes), withScreens && import('../tui/screens/app.js')]);
    const status = servingStatus(processes);
    if (status !== undefined)
      plan.say(`${status.node} ${isAlone(status) ? 'is standalone until it is migrated' : 'leads'}`);
    const fleet = await planFleet(plan.routers, demoCluster, nats.url);
    return { nats, connection, client: processes.api, processes, controllers, fleet, routers: new Map() };
  } catch (error) {
    await connection.close();
    throw error;
  }
}

/**
 * Stops all processes, and returns how many were running. nats-server is stopped last, because the others need it to
 * announce their shutdown.
 */
export async function stopDemo(out: Output, directory: DemoDirectory): Promise<number> {
  const running = directory.running();
  const isOurs = (pid: number): boolean => directory.isOurs(pid);
  const stopping = stopPids(
    running.filter((pid) => pid !== directory.natsPid),
    isOurs,
  ).then(() => stopPids(directory.running(), isOurs));
  await out.during('Stopping the processes', stopping);
  directory.cleanUp();
  return running.length;
}

function reportReady(
  { out, env }: CommandContext,
  { mode, directory, stopArguments }: DemoOptions,
  demo: RunningDemo,
): void {
  if (out.json) {
    const children = [demo.nats.child, ...demo.controllers.values(), ...demo.routers.values()];
    const pids = Object.fromEntries(children.map((child) => [child.id, child.pid]));
    out.printJsonLine({
      type: 'ready',
      nats: demo.nats.url,
      cluster: demoCluster,
      dataDirectory: directory.path,
      configFile: directory.configFile,
      pids,
    });
    return;
  }
  if (mode === 'headless') {
    out.note(`${' '.repeat(9)}everything is running in ${directory.path}; Ctrl-C stops it`);
    return;
  }
  // Under npm, the program runs from a checkout, and `quorate` is not on the PATH.
  const quorate = env['npm_lifecycle_event'] === undefined ? 'quorate' : 'npm run -s quorate --';
  const [firstId = ''] = demo.controllers.keys();
  const status = demo.processes.statuses().get(firstId);
  const http = status?.http;
  const proxy = demo.fleet.routers.find(({ portOffset }) => portOffset === 0);
  const proxyCommands = [
    ['router', `curl http://${proxy?.host}:${demo.fleet.listen}`],
    ['apply', `${quorate} apply -f ${shellWord(fleetFolder)} --stages 1,3 --bake 5s`],
  ];
  // These variables would take precedence over the demo's config file.
  const overriding = ['QUORATE_CONTEXT', 'QUORATE_NATS', 'QUORATE_CLUSTER'].filter((name) => env[name]);
  const unset = overriding.length === 0 ? '' : `unset ${overriding.join(' ')}; `;
  const commands = [
    ['first', `${unset}export QUORATE_CONFIG=${shellWord(directory.configFile)}`],
    ['console', `${quorate} console`],
    ['status', `${quorate} status`],
    ...(isAlone(status) ? [['migrate', `${quorate} migrate`]] : []),
    ...(http == null ? [] : [['health', `curl 'http://${http}/readyz?verbose'`]]),
    ...(proxy === undefined ? [] : proxyCommands),
    ['kill', `kill -9 $(cat ${shellWord(directory.pidFile(firstId))})`],
    ['stop', `${quorate} ${stopArguments}`],
  ];
  const lines = commands.map(([title = '', command = '']) => `  ${title.padEnd(8)} ${out.style('bold', command)}`);
  out.print([`The demo is running in ${directory.path}.`, ...lines].join('\n'));
}

/**
 * A script that chooses the number of controllers gets exactly that number, and a standalone demo has blank controllers
 * anyway. The spare of an earlier run is always started, because it may have been joined.
 */
function hasSpare({ standalone, mode, controllers, directory }: DemoOptions): boolean {
  return directory.hasFolder('spare') || (!standalone && (mode === 'console' || controllers === defaultControllers));
}

function numbered(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`);
}
