import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import test from 'ava';
import { quorateMain, runProcess, runQuorate, startProcess } from './process.js';
import { eventually } from './wait.js';

const node = (program: string, ...rest: readonly string[]): [string, string[]] => [
  process.execPath,
  ['-e', program, ...rest],
];

test('runProcess passes input to a program, and returns its output and exit code', async (t) => {
  const [command, args] = node(
    "process.stdin.on('data', d => { console.log('got ' + d); console.error('oh'); process.exitCode = 3; })",
  );
  const { code, signal, stdout, stderr } = await runProcess(command, args, { input: 'this' });
  t.deepEqual({ code, signal, stdout, stderr }, { code: 3, signal: null, stdout: 'got this\n', stderr: 'oh\n' });
});

test('waiting for a log line that never comes fails as soon as the process has ended, and shows the log', async (t) => {
  const running = await startProcess(...node("console.log('starting'); process.exit(7)"));
  await t.throwsAsync(running.waitForLog('ready'), { message: /ended \(7\)[\s\S]*starting/ });
});

test('stop sends SIGKILL to a process that ignores SIGTERM', async (t) => {
  const running = await startProcess(
    ...node("process.on('SIGTERM', () => {}); console.log('ready'); setInterval(() => {}, 1000)"),
  );
  await running.waitForLog(/^ready$/m);
  t.is((await running.stop(200)).signal, 'SIGKILL');
});

test('a paused process writes nothing, and continues when it is resumed', async (t) => {
  const counter = node('let n = 0; setInterval(() => console.log(++n), 5)');
  const running = await startProcess(...counter);
  const lines = (of = running): number => of.stdout().split('\n').length;
  await eventually(() => lines() > 3, { what: 'it to count' });
  running.pause();
  const paused = lines();
  // A second process shows that there was enough time to count.
  const other = await startProcess(...counter);
  await eventually(() => lines(other) > 10, { what: 'another process to count' });
  await other.kill();
  t.is(lines(), paused);
  running.resume();
  await eventually(() => lines() > paused + 3, { what: 'it to count on' });
  await running.kill();
  t.false(running.isRunning());
});

test('a program that does not exist is an error', async (t) => {
  await t.throwsAsync(startProcess('/no/such/program', []), { message: /ENOENT/ });
});

test('the command line of this checkout runs', async (t) => {
  const { code, stderr } = await runQuorate(['no-such-command']);
  t.is(code, 2);
  t.regex(stderr, /no-such-command/);
});

/** The path of a Node older than version 22, if there is one. `QUORATE_TEST_OLD_NODE` can provide it. */
const oldNode = [process.env['QUORATE_TEST_OLD_NODE'] ?? '', '/usr/bin/node', '/usr/local/bin/node'].find(
  (file) => existsSync(file) && /^v(1\d|20|21)\./.test(execFileSync(file, ['--version'], { encoding: 'utf8' })),
);
const withOldNode = oldNode === undefined ? test.skip : test;

withOldNode('on a Node that is too old, the program says so in one sentence and exits 2', async (t) => {
  const { code, stdout, stderr } = await runProcess(oldNode ?? '', [quorateMain, 'status']);
  t.deepEqual({ code, stdout, lines: stderr.trim().split('\n').length }, { code: 2, stdout: '', lines: 1 });
  t.regex(stderr, /needs Node/);
});
