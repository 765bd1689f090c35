/** Commands in a real shell whose output cannot be written, or that receive a signal. */
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, runProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
});

const environment = () => ({
  QUORATE_NATS: cluster.natsUrl,
  QUORATE_CLUSTER: cluster.name,
  XDG_CONFIG_HOME: temporaryDirectory('xdg'),
});

/** Runs a line in bash with `pipefail`, so that a failure of the first command in a pipeline sets the exit code. */
function inShell(line: string) {
  const script = `set -o pipefail; quorate() { "${process.execPath}" "${quorateMain}" "$@"; }; ${line}`;
  return runProcess('bash', ['-c', script], { env: environment() });
}

function fileOfServices(prefix: string, count: number): string {
  const file = path.join(temporaryDirectory('services'), 'services.yaml');
  const documents = Array.from({ length: count }, (_, at) => `---\nkind: service\nname: ${prefix}-${at}\n`);
  writeFileSync(file, documents.join(''));
  return file;
}

async function exists(name: string): Promise<boolean> {
  return (await callQuorate(['model', 'get', 'service', name], { env: environment() })).code === 0;
}

test.serial('a command finishes its changes after its output pipe is closed', async (t) => {
  t.like(await inShell(`quorate model create -q -f ${fileOfServices('head', 200)} | head -1`), { code: 0, stderr: '' });
  t.true(await exists('head-199'));
});

test.serial('status keeps its exit code when its output pipe is closed', async (t) => {
  t.is((await inShell('quorate status --cluster absent | true')).code, 1);
});

test.serial('a command that streams output exits with 0 when its output pipe is closed', async (t) => {
  t.like(await inShell('quorate status --watch | true'), { code: 0, stderr: '' });
  for (const list of ['model list service', 'model history', 'snapshot list', 'incidents', 'context list']) {
    const { code, stdout } = await inShell(`quorate ${list} --watch --json | head -2`);
    t.deepEqual(
      [
        code,
        stdout
          .trim()
          .split('\n')
          .map((line) => typeof JSON.parse(line)),
      ],
      [0, ['object', 'object']],
      list,
    );
  }
  // A command notices that its reader has exited only when it has something to print.
  await cluster.api.request('model.create', { kind: 'service', name: 'printed' });
  t.like(await inShell('quorate events --since 0 | true'), { code: 0, stderr: '' });
});

const withFullDevice = existsSync('/dev/full') ? test.serial : test.serial.skip;

withFullDevice(
  'a command whose output goes to a full disk finishes its changes, and fails with the cause',
  async (t) => {
    for (const line of ['export -q', '--help', 'members --watch', `model create -q -f ${fileOfServices('full', 20)}`]) {
      const { code, stderr } = await inShell(`quorate ${line} >/dev/full`);
      t.is(code, 1, line);
      t.regex(stderr, /^error: standard output cannot be written: .*no space.*\n {2}.*\n$/i, line);
    }
    t.true(await exists('full-19'));
  },
);

test.serial('output that is cut off within its last write is a failure', async (t) => {
  const { code, stderr } = await inShell('ulimit -f 1; quorate man >manual');
  t.is(code, 1);
  t.regex(stderr, /standard output cannot be written/);
});

test.serial('SIGHUP and SIGTERM stop a command between two changes, with the exit code of the signal', async (t) => {
  for (const [signal, code] of [
    ['SIGHUP', 129],
    ['SIGTERM', 143],
  ] as const) {
    const file = fileOfServices(signal, 1_000);
    const creating = await startQuorate(['model', 'create', '-f', file], { env: environment() });
    await creating.waitForLog('created');
    t.is((await creating.kill(signal)).code, code);
    const reported = creating.stdout().trim().split('\n').length;
    t.false(await exists(`${signal}-${reported}`), 'every change that was made is reported');
  }
});
