/** The program's exit codes, stdout and stderr, as a shell sees them. No cluster is running. */
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import test from 'ava';
import { commands } from '../../../console/cli/commands/index.js';
import { callQuorate } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

/** Ignore the developer's own configuration and forced colours. */
const env = {
  XDG_CONFIG_HOME: temporaryDirectory('xdg'),
  QUORATE_CONFIG: undefined,
  QUORATE_NATS: undefined,
  QUORATE_CLUSTER: undefined,
  NO_COLOR: undefined,
};

const run = (...args: readonly string[]) => runQuorate(args, { env });

test.serial('quorate without arguments prints its help on stdout', async (t) => {
  const { code, stdout, stderr } = await run();
  t.is(code, 0);
  t.regex(stdout, /Usage:\n {2}quorate COMMAND\n/);
  t.is(stderr, '');
});

const runHere = (...args: readonly string[]) => callQuorate(args);

test.serial('--help works for every command, and `help` shows the same', async (t) => {
  for (const { path: words } of commands.filter((each) => each.path[0] !== 'help')) {
    const { code, stdout, stderr } = await runHere(...words, '--help');
    t.deepEqual([code, stderr], [0, ''], words.join(' '));
    t.true(stdout.includes(`quorate ${words.join(' ')}`), words.join(' '));
    t.is((await runHere('help', ...words)).stdout, stdout);
  }
});

test.serial('--version prints the version, and `version --json` includes the protocol range', async (t) => {
  t.regex((await runHere('--version')).stdout, /^quorate \d+\.\d+\.\d+\n$/);
  t.like(JSON.parse((await runHere('version', '--json')).stdout), { protocol: { min: 1, max: 16 } });
});

test.serial(
  'a usage error exits with 2, and prints its message, code and remedy on stderr and nothing on stdout',
  async (t) => {
    const { code, stdout, stderr } = await run('statsu');
    t.deepEqual([code, stdout], [2, '']);
    t.is(stderr, 'error: `quorate` has no command "statsu" (usage)\n  Did you mean "status"?\n');
    for (const line of [
      'status --nope',
      'members join',
      'members join a b',
      'model',
      'model create service',
      'events --no-follow',
      'completion tcsh',
      'demo --controllers 10',
      'console',
      'members join any',
    ]) {
      const refused = await runHere(...line.split(' '));
      t.is(refused.code, 2, `${line}: ${refused.stderr}`);
      t.regex(refused.stderr, /^error: .+ \((usage|invalid-config)\)\n {2}\S.*\n$/, line);
      t.is(refused.stdout, '', line);
    }
  },
);

test.serial('with --json an error is one object on stderr', async (t) => {
  const { code, stdout, stderr } = await runHere('status', '--timeout', '5', '--json');
  t.deepEqual([code, stdout], [2, '']);
  t.deepEqual(Object.keys(JSON.parse(stderr)), ['error']);
  t.like(JSON.parse(stderr), {
    error: { code: 'invalid-config', message: '--timeout: "5" must be a time with its unit, such as 500ms, 5s or 2m' },
  });
});

test.serial('an invalid config file exits with 2, and the error names the file and line', async (t) => {
  const file = path.join(temporaryDirectory('config'), 'mine.yaml');
  writeFileSync(file, 'cluster: demo\ntimeuot: 5s\n');
  const { code, stderr } = await runHere('status', '--config', file);
  t.is(code, 2);
  t.is(stderr, `error: ${file}:2: there is no setting "timeuot" (invalid-config)\n  Did you mean "timeout"?\n`);
});

test.serial('a command that needs no config file does not fail because the file is missing', async (t) => {
  const given = { ...env, QUORATE_CONFIG: '/does/not/exist/quorate.yaml' };
  t.is((await callQuorate(['completion', 'bash'], { env: given })).code, 0);
  const stopped = await callQuorate(['demo', '--stop'], {
    env: { ...given, XDG_STATE_HOME: temporaryDirectory('state') },
  });
  t.notRegex(stopped.stderr, /config/, 'that there is no demo to stop is another matter');
  t.is((await callQuorate(['status'], { env: given })).code, 2);
});

test.serial('./quorate.yaml is read where there is no --config', async (t) => {
  const cwd = temporaryDirectory('cwd');
  writeFileSync(path.join(cwd, 'quorate.yaml'), 'cluster: not a name\n');
  const { code, stderr } = await callQuorate(['status'], { cwd, env });
  t.is(code, 2);
  t.regex(stderr, /quorate\.yaml:1: cluster: "not a name" must be 1 to 64/);
});

test.serial('a command exits with 1 if no NATS server answers', async (t) => {
  const { code, stdout, stderr } = await runHere('status', '--nats', '127.0.0.1:1', '--timeout', '2s');
  t.deepEqual([code, stdout], [1, '']);
  t.regex(
    stderr,
    /^Waiting up to 2 s .*\nerror: no NATS server answers at 127\.0\.0\.1:1: .*\(nats-unreachable\)\n {2}Check the address/,
  );
});

test.serial('a command waits for a NATS server that is down, and says so once', async (t) => {
  const nats = await startNatsServer();
  await nats.stop();
  const waiting = await startQuorate(['status', '--nats', nats.url, '--timeout', '2m'], { env });
  await waiting.waitForLog('Waiting up to 120 s for a NATS server');
  await nats.restart();
  t.is((await waiting.waitForExit(60_000)).code, 1);
  t.regex(waiting.stdout(), /NO CONTROLLER/);
  t.is(waiting.logs().split('Waiting').length, 2);
  await nats.stop();
});

test.serial('two authentication methods at once are refused, and the password is not printed', async (t) => {
  const { code, stderr } = await callQuorate(['status', '--user', 'me', '--creds-file', 'x'], {
    env: { ...env, QUORATE_PASSWORD: 'hunter2' },
  });
  t.is(code, 2);
  t.regex(stderr, /a user and a creds file are given/);
  t.false(stderr.includes('hunter2'));
});

test.serial('a command exits with 1 and a remedy if no controller answers', async (t) => {
  const nats = await startNatsServer();
  const { code, stdout } = await runHere('status', '--nats', nats.url);
  t.is(code, 1);
  t.regex(stdout, /NO CONTROLLER of cluster default seen {2}/, 'and since when is not made up');
  const { health } = JSON.parse((await runHere('status', '--nats', nats.url, '--json')).stdout);
  t.deepEqual(Object.keys(health), ['level', 'sentence', 'reasons', 'failuresSurvived', 'ableVoters', 'takesWrites']);
  const listed = await runHere('model', 'list', 'service', '--nats', nats.url, '--timeout', '2s');
  t.is(listed.code, 1);
  t.regex(listed.stderr, /\(no-responders\)\n {2}Check that the controllers are running/);
});

test.serial('a command connects to a NATS server that requires credentials only if they are given', async (t) => {
  const nats = await startNatsServer({ config: 'authorization { user: me, password: hunter2 }' });
  const without = await runHere('status', '--nats', nats.url);
  t.is(without.code, 1);
  t.regex(without.stderr, /\(nats-refused\)/);
  const secret = path.join(temporaryDirectory('secret'), 'password');
  writeFileSync(secret, 'hunter2\n');
  t.regex(
    (await runHere('status', '--nats', nats.url, '--user', 'me', '--password-file', secret)).stdout,
    /NO CONTROLLER/,
  );
  const byEnvironment = await callQuorate(['status', '--nats', nats.url], {
    env: { ...env, QUORATE_USER: 'me', QUORATE_PASSWORD: 'hunter2' },
  });
  t.regex(byEnvironment.stdout, /NO CONTROLLER/);
});

test.serial('the bash script registers its completion function, and __complete completes a command', async (t) => {
  const { stdout } = await runHere('completion', 'bash');
  t.regex(stdout, /complete -F _quorate quorate/);
  t.is((await run('__complete', 'mem')).stdout, 'members\n');
});

test.serial('Ctrl-C ends a command that waits, at once and with 130', async (t) => {
  const silent = createServer((socket) => socket.on('error', () => undefined));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const { port } = silent.address() as AddressInfo;
  const waiting = await startQuorate(['status', '--nats', `127.0.0.1:${port}`, '--timeout', '1h'], { env });
  await waiting.waitForLog('Waiting up to');
  waiting.signal('SIGINT');
  t.is((await waiting.waitForExit(30_000)).code, 130);
  t.is(waiting.stdout(), '');
  silent.close();
});
