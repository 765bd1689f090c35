/** A snapshot from a stopped controller has all that the directory still holds, and changes nothing in it. */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import type { QuorateError } from '../../../../../messaging/wire/errors.js';
import { applyBatch } from '../../../../../node/model/index.js';
import { examineDirectory } from '../../../../../node/storage/directory/doctor.js';
import { openStorage } from '../../../../../node/storage/index.js';
import { snapshotOfDirectory } from '../../../../../node/storage/snapshots/from-directory.js';
import { inspectSnapshot } from '../../../../../node/storage/snapshots/inspect.js';
import { about, createOf, leave, survivor } from '../../../../core/storage/recover-support.js';
import { once } from '../../../../support/shared-setup.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const save = (directory: string) =>
  snapshotOfDirectory({
    directory,
    workFolder: temporaryDirectory('work'),
    clusterName: 'c',
    softwareVersion: 'test',
    now: 1,
  });

const filesOf = (directory: string) =>
  readdirSync(directory).map((name) => {
    const stat = statSync(join(directory, name));
    return [name, stat.mtimeMs, stat.isFile() && readFileSync(join(directory, name)).toString('base64')];
  });

function copyOf(directory: string): string {
  const copy = temporaryDirectory('copy');
  cpSync(directory, copy, { recursive: true });
  return copy;
}

const stopped = once(async () => {
  const directory = temporaryDirectory('survivor');
  leave(await survivor(directory));
  return directory;
});

type Harm = (directory: string) => unknown;
const sql =
  (file: string, statement: string): Harm =>
  (directory) =>
    new Database(join(directory, file)).exec(statement).close();

const saved: readonly (readonly [string, Harm, services: number, uncommitted: number, incomplete?: string])[] = [
  ['an intact directory', () => undefined, 40, 11],
  ['damage to an applied entry', sql('raft.db', 'UPDATE entries SET crc = 1 WHERE idx = 5'), 40, 11],
  [
    'a damaged tail',
    sql('raft.db', 'UPDATE entries SET crc = 1 WHERE idx = 35'),
    33,
    3,
    'entry 35 of the log is damaged',
  ],
  [
    'a lost tail',
    sql('raft.db', 'DELETE FROM entries WHERE idx > 25'),
    24,
    0,
    'the controller has lost the end of its log',
  ],
  ['a damaged vote', sql('raft.db', "UPDATE state SET crc = 1 WHERE key = 'hardState'"), 20, 0, 'the log is damaged'],
  ['no log', (directory) => rmSync(join(directory, 'raft.db')), 20, 0, 'the log is missing or unreadable'],
  [
    'an overwritten log',
    (directory) => writeFileSync(join(directory, 'raft.db'), 'x'.repeat(9_000)),
    20,
    0,
    'the log is missing or unreadable',
  ],
];

for (const [name, harm, ...expected] of saved)
  test.serial(`with ${name}, the snapshot has ${expected[0]} services`, async (t) => {
    const directory = copyOf(await stopped());
    harm(directory);
    const before = filesOf(directory);
    const { path, uncommitted, incomplete } = save(directory);
    t.deepEqual([inspectSnapshot(path).manifest.countByKind['service'], uncommitted], expected.slice(0, 2));
    t.is(incomplete, expected[2]);
    t.deepEqual(filesOf(directory), before);
  });

const refused: readonly (readonly [string, Harm, code: string])[] = [
  ['no model', (directory) => rmSync(join(directory, 'model.db')), 'not-found'],
  ['a damaged entity', sql('model.db', "UPDATE entities SET body = '{' WHERE id = 's5'"), 'damaged'],
  ['a newer schema', sql('model.db', 'PRAGMA user_version = 99'), 'newer-schema'],
];

for (const [name, harm, code] of refused)
  test.serial(`a directory with ${name} gives no snapshot`, async (t) => {
    const directory = copyOf(await stopped());
    harm(directory);
    t.throws(() => save(directory), { code });
  });

test.serial(
  'a running controller is refused, and the disk of a crashed one is read with its write-ahead logs',
  async (t) => {
    const directory = temporaryDirectory('running');
    const storage = await survivor(directory);
    t.throws(() => save(directory), { code: 'data-dir-locked' });
    const crashed = copyOf(directory);
    storage.close();
    const before = filesOf(crashed);
    t.is(save(crashed).manifest.countByKind['service'], 40);
    t.deepEqual(filesOf(crashed), before);
  },
);

test.serial('lost write-ahead logs are noticed, and a newer snapshot in the directory is advised', async (t) => {
  const directory = temporaryDirectory('running');
  leave(await survivor(directory));
  const storage = openStorage({ ...about, directory });
  storage.raft.persist({ entries: [createOf(43, 5)] });
  applyBatch(storage.model, storage.raft.entries(22, 44, 1e6) ?? []);
  await storage.createSnapshot(join(directory, 'backups', 'night.snapshot'));
  const crashed = copyOf(directory);
  storage.close();
  const adviceOfDoctor = () =>
    examineDirectory(crashed)
      .findings.map(({ remedy }) => remedy)
      .join(' ');
  t.like(save(crashed), { incomplete: undefined, betterCopies: [] });
  t.notRegex(adviceOfDoctor(), /night\.snapshot/);

  for (const name of readdirSync(crashed).filter((each) => /-(wal|shm)$/.test(each))) rmSync(join(crashed, name));
  const { incomplete, betterCopies } = save(crashed);
  t.is(incomplete, 'the databases have lost writes');
  t.deepEqual(
    betterCopies.map(({ check }) => check),
    ['lost-writes', 'newer-snapshot'],
  );
  t.regex(adviceOfDoctor(), /--recover-from \S+night\.snapshot/);

  rmSync(join(crashed, 'model.db'));
  t.regex(adviceOfDoctor(), /quorate restore --from FILE.*night\.snapshot/);
  t.regex(t.throws<QuorateError>(() => save(crashed)).remedy, /night\.snapshot/);
});

test.serial('a blank directory names the data that was set aside in it', async (t) => {
  const directory = temporaryDirectory('blank');
  const aside = join(directory, 'set-aside', 'n1');
  cpSync(await stopped(), aside, { recursive: true });
  t.true(t.throws<QuorateError>(() => save(directory)).remedy.includes(`--data-dir ${aside}`));
  t.true(examineDirectory(directory).findings.some(({ sentence }) => sentence.includes(aside)));
});

for (const folder of ['backups', 'snapshots'])
  test.serial(`the model is saved although the folder ${folder} cannot be read`, async (t) => {
    const directory = copyOf(await stopped());
    // Permissions do not stop root, but nobody can list a file.
    rmSync(join(directory, folder), { recursive: true, force: true });
    writeFileSync(join(directory, folder), '');
    t.like(save(directory), { incomplete: undefined, betterCopies: [] });
  });
