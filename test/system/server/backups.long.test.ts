/** Scheduled backups, on real files and in virtual time. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { ScheduledBackups } from '../../../node/server/cluster/backups/schedule.js';
import type { Context } from '../../../node/server/context/index.js';
import { Alarms } from '../../../node/server/publish/alarms.js';
import { BackupFolder, type DirectoryStorage, openStorage, transferFolderName } from '../../../node/storage/index.js';
import { begin, write } from '../../core/storage/storage-contract.js';
import { VirtualClock } from '../../core/workflows/clock.js';
import { fakeContext, type Given } from '../../support/context.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

// The tests run serially, so that they share one storage worker thread.
const test = ava.serial;

const everyMs = 3_600_000;

/** A virtual clock with the interface that controllers expect. */
class ScheduleClock {
  readonly virtual = new VirtualClock();
  /** How far the time of day is ahead of the monotonic time. */
  aheadMs = 0;
  now = (): number => this.virtual.now() + this.aheadMs;
  monotonicMs = (): number => this.virtual.now();
  after(delayMs: number, call: () => void): () => void {
    let isCancelled = false;
    this.virtual.at(this.monotonicMs() + delayMs, () => !isCancelled && call());
    return () => {
      isCancelled = true;
    };
  }
  every(intervalMs: number, call: () => void): () => void {
    let cancel = (): void => undefined;
    const again = (): void => {
      cancel = this.after(intervalMs, () => {
        again();
        call();
      });
    };
    again();
    return () => cancel();
  }
}

interface Setting {
  readonly clock: ScheduleClock;
  readonly storage: DirectoryStorage;
  readonly folder: string;
  readonly alarms: Alarms;
  readonly backups: ScheduledBackups;
  /** Files in the folder, in the order of their names. */
  readonly files: () => readonly string[];
  /**
   * Advances virtual time by `ms`, and then waits until `isSo` returns true, because writing a backup takes real time.
   */
  readonly after: (ms: number, isSo: () => boolean, what: string) => Promise<void>;
}

async function setting(change: Given<Context> = {}, folder = temporaryDirectory('target')): Promise<Setting> {
  const clock = new ScheduleClock();
  const storage = openStorage({
    directory: temporaryDirectory('data'),
    clusterName: 'c',
    nodeId: 'n1',
    softwareVersion: 'test',
    now: clock.now,
  });
  await begin(storage);
  write(storage, 10);
  const alarms = new Alarms(clock, () => undefined);
  const dataDirectory = temporaryDirectory('local');
  mkdirSync(join(dataDirectory, transferFolderName));
  const context = fakeContext({
    cluster: 'c',
    dataDirectory,
    clock,
    alarms,
    storage,
    state: { hasModel: true },
    openBackupFolder: (directory) => new BackupFolder(directory),
    ...change,
  });
  const backups = new ScheduledBackups(context, { directory: folder, everyMs, keep: 3 });
  return {
    clock,
    storage,
    folder,
    alarms,
    backups,
    files: () => readdirSync(folder).sort(),
    async after(ms, isSo, what) {
      await clock.virtual.pass(ms);
      await eventually(isSo, { what, timeoutMs: 60_000 });
    },
  };
}

const codes = (alarms: Alarms): readonly string[] => alarms.list().map(({ code }) => code);

test('a backup is written soon after the start and then once per interval, and only the newest are kept', async (t) => {
  const { backups, storage, files, after } = await setting();
  await backups.start();
  const made: string[] = [];
  for (let round = 0; round < 5; round++) {
    write(storage, 1);
    const before = backups.status().last?.path;
    await after(round === 0 ? 2_000 : everyMs, () => backups.status().last?.path !== before, `backup ${round}`);
    made.push(backups.status().last?.path ?? '');
    t.is(backups.status().last?.position.index, 12 + round);
  }
  t.deepEqual(
    files(),
    made.slice(-3).map((path) => path.split('/').at(-1)),
  );
  t.is(backups.status().failure, null);
  const verified = await storage.inspectSnapshot(made[4] ?? '');
  t.is(verified.manifest.origin, 'scheduled');
  t.is(backups.status().last?.sizeBytes, verified.sizeBytes);
  backups.stop();
  storage.close();
});

test('pruning deletes no unrelated file in the backup folder, even one with a similar name', async (t) => {
  const { backups, storage, folder, files, after } = await setting();
  const others = [
    'c-n10-scheduled-20200101T000000000Z.snapshot',
    'c-n1-scheduled-by-hand.snapshot',
    'c-n1-scheduled-20200101T000000000Z.snapshot.copy',
    '.c-n10-scheduled-20200101T000000000Z.snapshot.unfinished',
    'important.txt',
  ];
  for (const name of others) writeFileSync(join(folder, name), 'precious');
  const unfinished = '.c-n1-scheduled-20200101T000000000Z.snapshot.unfinished';
  writeFileSync(join(folder, unfinished), 'half');
  await backups.start();
  for (let round = 0; round < 5; round++) {
    const before = backups.status().last?.path;
    await after(round === 0 ? 2_000 : everyMs, () => backups.status().last?.path !== before, `backup ${round}`);
  }
  for (const name of others) t.is(readFileSync(join(folder, name), 'utf8'), 'precious');
  t.false(files().includes(unfinished), 'what an earlier life left half-written is');
  t.is(files().length, others.length + 3);
  backups.stop();
  storage.close();
});

test('pruning keeps a backup that another cluster wrote under a matching file name', async (t) => {
  // In a shared folder, `n1` of the cluster `a-c` and `c-n1` of the cluster `a` would use the same file names.
  const { backups, storage, folder, files, after } = await setting();
  const other = openStorage({
    directory: temporaryDirectory('other'),
    clusterName: 'other',
    nodeId: 'n1',
    softwareVersion: 'test',
    now: () => 0,
  });
  await begin(other);
  const path = join(folder, 'c-n1-scheduled-20200101T000000000Z.snapshot');
  await other.createSnapshot(path, 'scheduled');
  other.close();
  await backups.start();
  for (let round = 0; round < 5; round++) {
    const before = backups.status().last?.path;
    await after(round === 0 ? 2_000 : everyMs, () => backups.status().last?.path !== before, `backup ${round}`);
  }
  await eventually(() => files().length === 1 + 3, { what: 'the newest to be kept', timeoutMs: 60_000 });
  t.true(existsSync(path));
  backups.stop();
  storage.close();
});

/** Runs the schedule until it has written this many backups; returns their paths. */
async function backUp({ backups, storage, after }: Setting, count: number): Promise<readonly string[]> {
  const made: string[] = [];
  await backups.start();
  while (made.length < count) {
    const before = backups.status().last?.path;
    await after(everyMs, () => backups.status().last?.path !== before, `backup ${made.length + 1}`);
    made.push(backups.status().last?.path ?? '');
  }
  backups.stop();
  storage.close();
  return made;
}

test('a new cluster with the same name keeps the backups of the earlier cluster', async (t) => {
  const first = await setting();
  const lost = await backUp(first, 3);
  const second = await setting({}, first.folder);
  const meta = second.storage.model.meta();
  if (meta === undefined) return t.fail('the model is blank');
  second.storage.model.transaction(() => second.storage.model.putMeta({ ...meta, clusterId: 'another' }));
  second.clock.aheadMs = 10 * everyMs;
  const made = await backUp(second, 4);
  t.deepEqual([...lost, ...made].filter(existsSync), [...lost, ...made.slice(1)]);
});

test('backups are kept in the order in which they were written, also after a clock was years ahead', async (t) => {
  const ahead = await setting();
  ahead.clock.aheadMs = 50_000 * everyMs;
  const early = await backUp(ahead, 3);
  const made = await backUp(await setting({}, ahead.folder), 3);
  t.deepEqual([...early, ...made].filter(existsSync), made);
});

test('a controller that runs on an older copy keeps the backups that hold later changes', async (t) => {
  const later = await setting();
  write(later.storage, 5);
  const precious = await backUp(later, 1);
  const older = await setting({}, later.folder);
  older.clock.aheadMs = 10 * everyMs;
  const made = await backUp(older, 4);
  t.deepEqual([...precious, ...made].filter(existsSync), [...precious, ...made.slice(1)]);
});

test('a backup that fails verification deletes no older backup, raises an alarm, and is retried early', async (t) => {
  let broken = false;
  let attempts = 0;
  const folder = new BackupFolder(temporaryDirectory('target'));
  const run: BackupFolder['run'] = (job, ...given) => {
    if (job === 'verify') attempts += 1;
    if (job === 'verify' && broken) return Promise.reject(new QuorateError('snapshot-invalid', 'it is spoilt'));
    return folder.run(job, ...given);
  };
  const made = await setting(
    { openBackupFolder: (directory) => ({ directory, run, close: () => folder.close() }) },
    folder.directory,
  );
  const { backups, storage, files, after, alarms } = made;
  await backups.start();
  for (let round = 0; round < 3; round++) {
    const before = backups.status().last?.path;
    await after(round === 0 ? 2_000 : everyMs, () => backups.status().last?.path !== before, `backup ${round}`);
  }
  const good = files();
  const last = backups.status().last;
  broken = true;
  await after(everyMs, () => backups.status().failure !== null, 'the failure');
  t.like(backups.status(), { last, failure: { code: 'snapshot-invalid' } });
  t.deepEqual(codes(alarms), ['backup-failed']);
  for (const name of good) t.true(files().includes(name), `${name} is still there`);
  const before = attempts;
  const dueAt = backups.status().nextAt ?? 0;
  // The clock must not move on before the failed attempt has scheduled the next one.
  const hasFailedAgain = (): boolean => attempts > before && (backups.status().nextAt ?? 0) > dueAt;
  await after(300_000, hasFailedAgain, 'another attempt within five minutes');
  for (const name of good) t.true(files().includes(name), `${name} is still there`);
  broken = false;
  await after(300_000, () => backups.status().failure === null, 'it to succeed again');
  t.deepEqual(codes(alarms), []);
  backups.stop();
  storage.close();
});

test('a backup folder that cannot be created raises an alarm with the reason, until a retry succeeds', async (t) => {
  const blocked = join(temporaryDirectory('blocked'), 'file');
  writeFileSync(blocked, '');
  const { backups, storage, after, alarms } = await setting({}, join(blocked, 'sub'));
  await backups.start();
  await after(2_000, () => backups.status().failure !== null, 'the failure');
  t.is(backups.status().last, null);
  t.regex(alarms.list()[0]?.message ?? '', /backup on n1 failed: .*(ENOTDIR|EEXIST|not a directory)/i);
  rmSync(blocked);
  await after(300_000, () => backups.status().failure === null, 'it to succeed');
  t.deepEqual(codes(alarms), []);
  backups.stop();
  storage.close();
});

test('a backup fails if its folder has vanished, and the folder is not created again', async (t) => {
  const { backups, storage, after, alarms, folder } = await setting();
  await backups.start();
  await after(2_000, () => backups.status().last !== null, 'the first backup');
  renameSync(folder, `${folder}-away`);
  await after(everyMs, () => backups.status().failure !== null, 'the failure');
  t.regex(alarms.list()[0]?.message ?? '', /has vanished/);
  t.false(existsSync(folder));
  renameSync(`${folder}-away`, folder);
  await after(300_000, () => backups.status().failure === null, 'it to succeed');
  backups.stop();
  storage.close();
});

(existsSync('/dev/shm') ? test : test.skip)('a backup fails if its folder is now on another file system', async (t) => {
  const { backups, storage, after, alarms, folder } = await setting();
  await backups.start();
  await after(2_000, () => backups.status().last !== null, 'the first backup');
  const other = mkdtempSync('/dev/shm/quorate-test-');
  t.teardown(() => rmSync(other, { recursive: true }));
  renameSync(folder, `${folder}-away`);
  symlinkSync(other, folder);
  await after(everyMs, () => backups.status().failure !== null, 'the failure');
  t.regex(alarms.list()[0]?.message ?? '', /is no longer on the same file system/);
  t.deepEqual(readdirSync(other), []);
  backups.stop();
  storage.close();
});

test('a file operation that hangs in the backup folder times out, and the folder works again afterwards', async (t) => {
  const folder = new BackupFolder(temporaryDirectory('target'), 300);
  // Opening a pipe without a writer blocks, like any call on a dead mount.
  const pipe = join(temporaryDirectory('pipe'), 'pipe');
  execFileSync('mkfifo', [pipe]);
  await t.throwsAsync(folder.run('put', pipe, 'never'), { code: 'disk-failed', message: /does not answer/ });
  t.deepEqual((await eventually(() => folder.run('look', false), { what: 'an answer' })).names, []);
  folder.close();
});

test('a backup that hangs raises backup-overdue after two intervals', async (t) => {
  const { backups, storage, clock, alarms } = await setting();
  storage.createSnapshot = () => new Promise(() => undefined);
  await backups.start();
  await clock.virtual.pass(everyMs);
  t.deepEqual(codes(alarms), []);
  await clock.virtual.pass(everyMs + 20_000);
  t.deepEqual(codes(alarms), ['backup-overdue']);
  t.regex(alarms.list()[0]?.message ?? '', /none has been written yet; one is being written/);
  backups.stop();
  storage.close();
});

test('after a restart the backup schedule continues from the last backup', async (t) => {
  const first = await setting();
  await first.backups.start();
  await first.after(2_000, () => first.backups.status().last !== null, 'the first backup');
  const last = first.backups.status().last;
  first.backups.stop();
  const second = await setting({}, first.folder);
  await second.clock.virtual.pass(60_000);
  await second.backups.start();
  t.is(second.backups.status().last?.path, last?.path);
  t.deepEqual(second.backups.status().last?.position, last?.position);
  const { nextAt } = second.backups.status();
  t.true(nextAt > second.clock.now() + everyMs - 120_000, 'the next one is due an interval after the last');
  for (const { storage, backups } of [first, second]) {
    backups.stop();
    storage.close();
  }
});

test('a controller without a model has nothing to back up, and nothing is overdue', async (t) => {
  const { backups, storage, clock, alarms, files } = await setting({ state: { hasModel: false } });
  await backups.start();
  for (let hour = 0; hour < 5; hour++) await clock.virtual.pass(everyMs);
  t.deepEqual(files(), []);
  t.deepEqual(codes(alarms), []);
  backups.stop();
  storage.close();
});
