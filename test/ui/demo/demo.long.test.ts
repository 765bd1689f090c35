/** Runs the demo as a new user would, and checks that it leaves nothing behind. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { endWithUs, isAlive } from '../../support/children.js';
import { callQuorate } from '../../support/cli.js';
import { quorateMain, type RunningProcess, runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

interface Ready {
  readonly nats: string;
  readonly dataDirectory: string;
  readonly configFile: string;
  readonly pids: Readonly<Record<string, number>>;
}

interface Status {
  readonly health: { readonly level: string; readonly sentence: string };
  readonly routers: { readonly known: number; readonly online: number; readonly inSync: number } | null;
  readonly controllers: readonly NodeStatus[];
}

const startMaxMs = 60_000;
const testTimeoutMs = 180_000;
const environment = () => ({
  XDG_STATE_HOME: temporaryDirectory('state'),
  XDG_CONFIG_HOME: temporaryDirectory('config'),
  TMPDIR: temporaryDirectory('tmp'),
});

/** Objects of one type that the demo has printed. */
function printed<T>(demo: RunningProcess, type: string): readonly T[] {
  const lines = demo.stdout().split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as T & { type: string }).filter((each) => each.type === type);
}

async function start(
  ...args: readonly string[]
): Promise<{ demo: RunningProcess; ready: Ready; env: Record<string, string> }> {
  const env = environment();
  const demo = await startQuorate(['demo', '--headless', '--json', ...args], { env });
  await demo.waitForLog('"type":"ready"', startMaxMs);
  const [ready] = printed<Ready>(demo, 'ready');
  if (ready === undefined) throw new Error('unreachable');
  // Leave no process behind, even if the test fails.
  for (const pid of Object.values(ready.pids)) endWithUs(pid);
  return { demo, ready, env };
}

async function nothingIsLeft(t: ExecutionContext, pids: readonly number[]): Promise<void> {
  await eventually(() => pids.every((pid) => !isAlive(pid)), {
    what: 'all processes to end',
    show: () => pids.filter(isAlive),
  });
  t.pass();
}

// The tour of the manual (test/project/docs/tour.alone.test.ts) runs the demo in its default size.
test.serial(
  'a headless demo prints its processes, status and events, and leaves nothing behind after SIGINT',
  async (t) => {
    t.timeout(testTimeoutMs);
    const { demo, ready } = await start('--controllers', '2', '--routers', '1');
    t.deepEqual(Object.keys(ready.pids), ['nats-server', 'ctrl1', 'ctrl2', 'router1']);
    const status = await eventually(() => printed<Status>(demo, 'status').find((each) => each.routers?.inSync === 1), {
      what: 'the router to be in sync',
    });
    t.regex(status.health.sentence, /2 of 2 voters, leader ctrl\d/);
    await eventually(() => printed(demo, 'event').length > 0, { what: 'a change of the model' });
    // The router really listens on the port in the config, so it rejects the port of its own status page.
    const data = 'data={listen: 4290, target: {port: 4290}}';
    const update = ['model', 'update', 'config', 'web-proxy', '--set', data, '--undo-on-reject'];
    const rejected = await callQuorate([...update, '--config', ready.configFile], { timeoutMs: startMaxMs });
    t.is(rejected.code, 1);
    t.regex(
      rejected.stdout,
      /1 rejected \(router1: port 4290 is in use\)\n {2}Undone at r\d+@1\. The restored state:\n {2}1 applied\n/,
    );
    demo.signal('SIGINT');
    t.is((await demo.waitForExit()).code, 0);
    await nothingIsLeft(t, Object.values(ready.pids));
    t.false(existsSync(ready.dataDirectory));
  },
);

test.serial('a demo that is killed leaves no process, and the next one removes its directory', async (t) => {
  t.timeout(testTimeoutMs);
  const { demo, ready, env } = await start('--controllers', '1', '--routers', '1');
  await demo.kill('SIGKILL');
  await nothingIsLeft(t, Object.values(ready.pids));
  t.true(existsSync(ready.dataDirectory));
  const next = await startQuorate(['demo', '--headless', '--json', '--controllers', '1', '--routers', '0'], { env });
  await eventually(() => !existsSync(ready.dataDirectory), { what: 'the old directory to be removed' });
  await next.stop();
});

test.serial('the snapshot and its copy exist when the first router starts', async (t) => {
  t.timeout(testTimeoutMs);
  const directory = temporaryDirectory('order');
  const args = ['demo', '--headless', '--routers', '1', '--data-dir', directory];
  const demo = await startQuorate(args, { env: environment() });
  const exists = (...names: string[]): boolean => existsSync(path.join(directory, ...names));
  await eventually(() => exists('pids', 'router1'), { what: 'the router', timeoutMs: startMaxMs, intervalMs: 20 });
  const holders = ['ctrl1', 'ctrl2', 'ctrl3', 'spare'].filter((id) => exists(id, 'backups', 'demo.snapshot'));
  demo.signal('SIGTERM');
  await demo.waitForExit();
  t.regex(holders.join(), /^ctrl\d,spare$/);
});

test.serial('a demo that is terminated during startup leaves no process', async (t) => {
  t.timeout(testTimeoutMs);
  const directory = temporaryDirectory('early');
  const demo = await startQuorate(['demo', '--headless', '--data-dir', directory], { env: environment() });
  const pids = await eventually(
    () => {
      const record = JSON.parse(readFileSync(path.join(directory, 'demo.json'), 'utf8')) as { pids: readonly number[] };
      return record.pids.length >= 2 && record.pids;
    },
    { what: 'the first processes' },
  );
  for (const pid of pids) endWithUs(pid);
  demo.signal('SIGTERM');
  t.is((await demo.waitForExit()).code, 0);
  await nothingIsLeft(t, pids);
});

test.serial(
  '--keep leaves the demo running, a second demo is refused, and --stop ends it and removes its directory',
  async (t) => {
    t.timeout(testTimeoutMs);
    const env = environment();
    const kept = await runQuorate(['demo', '--keep', '--json', '--controllers', '1', '--routers', '1'], {
      env,
      timeoutMs: startMaxMs,
    });
    t.is(kept.code, 0, kept.stderr);
    const ready = JSON.parse(kept.stdout) as Ready;
    const pids = Object.values(ready.pids);
    for (const pid of pids) endWithUs(pid);
    t.true(pids.every(isAlive));
    const status = await callQuorate(['status', '--config', ready.configFile], { env });
    t.regex(status.stdout, /1 of 1 voter/);
    const second = await runQuorate(['demo', '--keep'], { env });
    t.is(second.code, 1);
    t.regex(
      second.stderr,
      /a demo is already running in .* \(data-dir-locked\)\n {2}Attach to it: quorate console --config .*; or stop it: quorate demo --stop\.\n/,
    );
    const stopped = await runQuorate(['demo', '--stop'], { env });
    t.is(stopped.code, 0, stopped.stderr);
    t.regex(stopped.stdout, /is stopped \(3 processes\)/);
    await nothingIsLeft(t, pids);
    t.false(existsSync(ready.dataDirectory));
    const again = await callQuorate(['demo', '--stop'], { env });
    t.is(again.code, 1);
    t.regex(again.stderr, /no demo is running in/);
  },
);

test.serial(
  '--standalone starts a blank controller and a standalone controller that the operator can migrate',
  async (t) => {
    t.timeout(testTimeoutMs);
    const { demo, ready, env } = await start('--standalone', '--controllers', '2', '--routers', '0');
    const statesOf = () =>
      printed<Status>(demo, 'status')
        .at(-1)
        ?.controllers.map(({ node, state }) => `${node} ${state}`)
        .sort((one, other) => (one < other ? -1 : 1))
        .join(', ');
    await eventually(() => statesOf() === 'ctrl1 standalone, ctrl2 blank', { what: 'both to announce themselves' });
    const { stdout } = await callQuorate(['status', '--config', ready.configFile], { env });
    t.regex(stdout, /, then join others: quorate migrate\s+--config/, 'a command, and no key of the console');
    const args = ['migrate', '--yes', '--i-understand', 'ctrl1', '--config', ready.configFile];
    const migrated = await callQuorate(args, { env, timeoutMs: startMaxMs });
    t.regex(migrated.stderr, /ctrl2 can join: quorate members join ctrl2/);
    demo.signal('SIGINT');
    t.is((await demo.waitForExit()).code, 0);
    await nothingIsLeft(t, Object.values(ready.pids));
  },
);

test.serial(
  'a demo with --data-dir keeps its data across starts, and shows the log of a controller that fails to start',
  async (t) => {
    t.timeout(testTimeoutMs);
    const directory = temporaryDirectory('kept');
    const first = await start('--controllers', '1', '--routers', '0', '--data-dir', directory);
    const created = await callQuorate([
      'model',
      'create',
      'service',
      '--name',
      'mine',
      '--config',
      first.ready.configFile,
    ]);
    t.is(created.code, 0, created.stderr);
    await first.demo.stop();
    const second = await start('--controllers', '1', '--routers', '0', '--data-dir', directory);
    t.is(second.ready.nats, first.ready.nats);
    const found = await callQuorate(['model', 'get', 'service', 'mine', '--config', second.ready.configFile]);
    t.is(found.code, 0, found.stderr);
    await second.demo.stop();
    await nothingIsLeft(t, [...Object.values(first.ready.pids), ...Object.values(second.ready.pids)]);

    const raft =
      readdirSync(path.join(directory, 'ctrl1'), { recursive: true, encoding: 'utf8' }).find((file) =>
        file.endsWith('raft.db'),
      ) ?? '';
    writeFileSync(path.join(directory, 'ctrl1', raft), 'this is no database');
    const broken = await runQuorate(
      ['demo', '--headless', '--controllers', '1', '--routers', '0', '--data-dir', directory],
      { env: environment() },
    );
    t.is(broken.code, 1);
    t.regex(
      broken.stderr,
      /error: controller ctrl1 ended with exit code 1 \(process-ended\)\n {2}Its log, .*ctrl1\.log, ends with:\n/,
    );
  },
);

test.serial('the demo fails with a remedy if NATS_SERVER does not name a program', async (t) => {
  const missing = await runQuorate(['demo', '--headless'], {
    env: { ...environment(), NATS_SERVER: '/nowhere/nats-server' },
  });
  t.is(missing.code, 1);
  t.is(
    missing.stderr,
    'error: NATS_SERVER names /nowhere/nats-server, which is not a program (program-missing)\n  Correct it, or unset it.\n',
  );
});

const withTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;

withTerminal('on a terminal: the console opens on the cluster as it comes up, and q ends everything', async (t) => {
  t.timeout(testTimeoutMs);
  const directory = temporaryDirectory('screens');
  const terminal = await startTerminal(
    [process.execPath, quorateMain, 'demo', '--controllers', '1', '--routers', '1', '--data-dir', directory],
    { env: environment() },
  );
  await terminal.waitForText(/1 of 1 voter/, startMaxMs);
  const started = () =>
    (JSON.parse(readFileSync(path.join(directory, 'demo.json'), 'utf8')) as { pids: readonly number[] }).pids;
  const pids = await eventually(() => started().length === 4 && started(), { what: 'the router to be started too' });
  for (const pid of pids) endWithUs(pid);
  await terminal.sendKeys('q');
  t.is(await terminal.waitForExit(), 0);
  await nothingIsLeft(t, pids);
  await terminal.kill();
});

withTerminal('a demo that cannot store its snapshot says so, starts its routers, and keeps writing', async (t) => {
  t.timeout(testTimeoutMs);
  const directory = temporaryDirectory('no-snapshot');
  // A folder has the name of the spare's copy.
  mkdirSync(path.join(directory, 'spare', 'backups', 'demo.snapshot'), { recursive: true });
  const terminal = await startTerminal(
    [process.execPath, quorateMain, 'demo', '--controllers', '1', '--routers', '1', '--data-dir', directory],
    { env: environment() },
  );
  t.teardown(() => terminal.kill());
  await terminal.waitForText('could not create its snapshot', startMaxMs);
  await terminal.waitForText('1 of 1 online', startMaxMs);
  await t.notThrowsAsync(terminal.waitForText(/updated .*service/));
});
