/** `quorate reset` on the directories of real controllers: its questions, its result, and the result of a kill at each step. */
import { chownSync, existsSync, lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { decideStart } from '../../../node/member/start/decide-start.js';
import { inspectDirectory, lockDirectory, resetDirectory } from '../../../node/storage/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, runProcess, runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { bytesOf, copyOf, writeEntities } from './directories.js';

const resetProcess = join(import.meta.dirname, 'reset-process.js');
const withTerminal = findTool('tmux') === undefined ? test.skip : test;

let cluster: TestCluster;
/** The directory of n1, a voter that was killed. It has write-ahead logs. */
let killed: string;
/** Directory of n2, which was removed and has stopped. */
let removed: string;

test.before(async () => {
  cluster = await startCluster({ timing: 'shipped', controllers: 2 });
  await writeEntities(cluster, 20);
  await cluster.remove('n2');
  await cluster.waitUntil((all) => all.get('n2')?.state === 'removed', 'n2 to know that it is removed');
  await cluster.stop('n2');
  // Restart n1 first, because a clean stop brings its model up to date. After a kill, the model may lag behind the log.
  await cluster.restart('n1');
  await cluster.leader();
  await writeEntities(cluster, 2, 'later');
  await cluster.kill('n1');
  killed = cluster.node('n1').dataDirectory;
  removed = cluster.node('n2').dataDirectory;
});

const startOf = (directory: string) =>
  decideStart(inspectDirectory(directory), {
    clusterName: cluster.name,
    nodeId: 'n1',
    bootstrap: false,
    restoreFrom: null,
    recover: false,
  }).outcome;

/** Files left out of the comparison: a start may change them, or a reset adds or drops them. */
const besides = (path: string): boolean =>
  path.endsWith('-shm') || /^(lock\.db|backups|transfer|write-mark|\.reset\.json\.new)/.test(path);

const asRoot = process.getuid?.() === 0 ? test : test.skip;

asRoot("files that root creates in another user's data directory belong to that user", async (t) => {
  const [uid, gid] = [12_345, 12_345];
  const directory = copyOf(killed);
  const all = () => [
    directory,
    ...readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name)),
  ];
  for (const path of all()) chownSync(path, uid, gid);
  const sure = ['--yes', '--i-understand', 'n1'];
  const strangers = () => all().filter((path) => lstatSync(path).uid !== uid);
  for (const args of [['recover', ...sure], ['doctor'], ['reset', ...sure]]) {
    const [command = '', ...rest] = args;
    const { code, stderr } = await runQuorate([command, '--data-dir', directory, ...rest]);
    t.is(code, 0, stderr);
    t.deepEqual(strangers(), [], command);
  }
});

test('reset reports the contents of the directory, and moves them unchanged into a backup', async (t) => {
  const directory = copyOf(killed);
  const before = bytesOf(directory, besides);
  t.is(startOf(directory), 'start-member');
  const { code, stdout } = await callQuorate([
    ...['reset', '--data-dir', directory, '--yes', '--i-understand', 'n1', '--json'],
  ]);
  t.is(code, 0);
  const told = JSON.parse(stdout);
  t.like(told, { directory, reset: true, found: { cluster: 'test', node: 'n1', membership: 'voter', voters: 1 } });
  t.true(told.found.position.index > 20);
  t.regex(told.warnings[0], /only voter/);
  t.is(startOf(directory), 'start-blank');
  t.deepEqual(readdirSync(directory).sort(), ['backups', 'lock.db']);
  t.deepEqual(bytesOf(told.backup, besides), before);
  // The backup is an ordinary data directory.
  t.is(startOf(told.backup), 'start-member');
});

test('a controller starts as blank on a reset directory, and a second reset does nothing', async (t) => {
  const directory = copyOf(removed);
  t.regex((await callQuorate(['reset', '--data-dir', directory, '--dry-run'])).stdout, /a member that was removed/);
  t.is((await callQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'n2'])).code, 0);
  const controller = await startQuorate([
    ...['node', '--id', 'n9', '--cluster', 'other', '--data-dir', directory, '--nats', cluster.natsUrl],
  ]);
  await controller.waitForLog('blank: waiting to be joined');
  await controller.stop();
  const again = await callQuorate(['reset', '--data-dir', directory, '--json']);
  t.is(again.code, 0);
  t.like(JSON.parse(again.stdout), { reset: false, backup: null, found: { membership: 'blank' } });
});

test('--no-backup leaves nothing but the snapshots that were there', async (t) => {
  const directory = copyOf(killed);
  mkdirSync(join(directory, 'backups'), { recursive: true });
  writeFileSync(join(directory, 'backups', 'mine.snapshot'), 'mine');
  const args = ['reset', '--data-dir', directory, '--yes', '--i-understand', 'n1', '--no-backup', '--json'];
  const { code, stdout } = await callQuorate(args);
  t.is(code, 0);
  t.is(JSON.parse(stdout).backup, null);
  t.deepEqual(Object.keys(bytesOf(directory)), ['backups', 'backups/mine.snapshot', 'lock.db']);
});

test('reset changes nothing with --dry-run, without confirmation, or when another id is confirmed', async (t) => {
  const directory = copyOf(killed);
  const before = bytesOf(directory, (path) => path.endsWith('-shm'));
  const refused: readonly (readonly [readonly string[], RegExp])[] = [
    [[], /cannot ask for confirmation/],
    [['--yes'], /--yes alone does not/],
    [['--i-understand', 'n1'], /cannot ask for confirmation/],
    [['--yes', '--i-understand', 'n2'], /is n1, not n2/],
  ];
  for (const [args, expected] of refused) {
    const { code, stderr } = await callQuorate(['reset', '--data-dir', directory, ...args]);
    t.is(code, 1);
    t.regex(stderr, expected);
    t.regex(stderr, /--yes --i-understand n1/);
  }
  const dryRun = await callQuorate(['reset', '--data-dir', directory, '--dry-run']);
  t.is(dryRun.code, 0);
  t.regex(dryRun.stdout, /controller +n1\n/);
  t.deepEqual(
    bytesOf(directory, (path) => path.endsWith('-shm')),
    before,
  );
  t.is(startOf(directory), 'start-member');
});

test('reset refuses a directory that is locked or does not exist', async (t) => {
  const directory = copyOf(killed);
  const lock = lockDirectory(directory);
  const inUse = await callQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'n1']);
  t.is(inUse.code, 1);
  t.regex(inUse.stderr, /data-dir-locked/);
  lock.release();
  const nowhere = join(directory, 'nowhere');
  t.is((await callQuorate(['reset', '--data-dir', nowhere, '--yes', '--i-understand', 'n1'])).code, 2);
  t.false(existsSync(nowhere));
});

test("the reset of a directory with an unreadable id is confirmed with the directory's name", async (t) => {
  const directory = join(temporaryDirectory(), 'lost');
  mkdirSync(directory);
  writeFileSync(join(directory, 'raft.db'), 'this is no database at all, but it is something');
  const { stdout } = await callQuorate(['reset', '--data-dir', directory, '--dry-run', '--json']);
  t.like(JSON.parse(stdout), { confirmation: 'lost', found: { node: null, membership: 'unknown' } });
  t.is((await callQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'lost'])).code, 0);
  t.is(startOf(directory), 'start-blank');
});

for (const keep of ['keep', 'delete'] as const) {
  test(`a reset (${keep}) that is killed after any step leaves the directory either unchanged or blank`, async (t) => {
    // A start behaves the same with or without a backup, so only one of the two tests tries it.
    const startedAfter = new Set<boolean>(keep === 'keep' ? [] : [true, false]);
    let steps = 1;
    for (; ; steps++) {
      const directory = copyOf(killed, `killed-${steps}`);
      rmSync(join(directory, 'backups'), { recursive: true, force: true });
      const before = bytesOf(directory, besides);
      const { signal, stdout, stderr } = await runProcess(process.execPath, [
        ...[resetProcess, directory, keep, String(steps)],
      ]);
      if (signal === null) break;
      t.is(signal, 'SIGKILL', stderr);
      const isCommitted = stdout.includes('committed');
      t.is(startOf(directory), isCommitted ? 'start-blank' : 'start-member', `after ${steps} steps`);
      if (!isCommitted) t.deepEqual(bytesOf(directory, besides), before);

      // The next reset or start finishes the reset. A start is tried once before the commit and once after it.
      if (startedAfter.has(isCommitted)) {
        const lock = lockDirectory(directory);
        resetDirectory(lock, { keep: keep === 'keep', now: Date.now() });
        lock.release();
      } else {
        startedAfter.add(isCommitted);
        const controller = await startQuorate([
          ...['node', '--id', 'n1', '--cluster', 'test', '--data-dir', directory, '--nats', cluster.natsUrl],
        ]);
        await controller.waitForLog(isCommitted ? 'blank: waiting to be joined' : '"how":"member"');
        await controller.stop();
      }
      t.false(existsSync(join(directory, 'reset.json')));
      if (keep === 'keep' && isCommitted) {
        const backups = join(directory, 'backups');
        const [backup = ''] = readdirSync(backups);
        t.deepEqual(bytesOf(join(backups, backup), besides), before, `after ${steps} steps`);
      }
      if (isCommitted) t.is(startOf(directory), 'start-blank');
    }
    t.true(steps > 8);
  });
}

withTerminal('on a terminal, reset asks for the id to be typed, and any other answer changes nothing', async (t) => {
  const directory = copyOf(removed);
  const start = () =>
    startTerminal([process.execPath, quorateMain, 'reset', '--data-dir', directory], { columns: 150 });
  const wrong = await start();
  await wrong.waitForText('Type "reset n2" to make the directory blank:');
  await wrong.type('n2');
  await wrong.sendKeys('Enter');
  t.is(await wrong.waitForExit(), 1);
  await wrong.kill();
  t.is(startOf(directory), 'refuse');
  const right = await start();
  await right.waitForText('Type "reset n2" to make the directory blank:');
  await right.type('reset n2');
  await right.sendKeys('Enter');
  t.is(await right.waitForExit(), 0);
  await right.kill();
  t.is(startOf(directory), 'start-blank');
});

test('a snapshot can be saved from the contents that a reset has kept', async (t) => {
  const directory = copyOf(killed);
  await runQuorate(['reset', '--data-dir', directory, '--yes', '--i-understand', 'n1']);
  const kept = readdirSync(join(directory, 'backups')).find((name) => name.startsWith('reset-')) ?? '';
  const saved = await runQuorate([
    'snapshot',
    'save',
    join(directory, 'old.snapshot'),
    '--data-dir',
    join(directory, 'backups', kept),
  ]);
  t.regex(saved.stdout, /is saved and verified +from .*reset-/, saved.stderr);
});
