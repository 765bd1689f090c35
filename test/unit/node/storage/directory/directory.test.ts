/**
 * Tests that opening a directory locks it, creates missing tables, refuses a member that has lost a table, and leaves a
 * newer format untouched.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { unknownLogEnd } from '../../../../../node/raft/index.js';
import { inspectDirectory, lockDirectory, openStorage, type Storage } from '../../../../../node/storage/index.js';
import { modelSchema, raftSchema } from '../../../../../node/storage/schema.js';
import { begin, identity, timeline, write } from '../../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1_000 };
const open = (directory: string): Storage => openStorage({ ...about, directory });

/** Creates the directory of a member that has shut down cleanly. */
async function memberDirectory(entries = 20): Promise<string> {
  const directory = temporaryDirectory('member');
  const storage = open(directory);
  await begin(storage);
  write(storage, entries);
  storage.close();
  return directory;
}

function change(directory: string, file: string, ...statements: readonly string[]): void {
  const database = new Database(join(directory, file));
  for (const statement of statements) database.exec(statement);
  database.close();
}

/** Hashes of all files that hold data. */
function fingerprint(directory: string): Readonly<Record<string, string>> {
  const names = readdirSync(directory).filter((name) => name.includes('.db') && !name.endsWith('-shm'));
  const hash = (name: string) =>
    createHash('sha256')
      .update(readFileSync(join(directory, name)))
      .digest('hex');
  return Object.fromEntries(names.sort().map((name) => [name, hash(name)]));
}

const tables = [
  ...raftSchema.tables.map((table) => ['raft.db', table.name] as const),
  ...modelSchema.tables.map((table) => ['model.db', table.name] as const),
];

test('the first start creates a missing data directory', (t) => {
  const directory = join(temporaryDirectory('first'), 'a', 'b');
  open(directory).close();
  t.true(existsSync(join(directory, 'raft.db')));
  const again = open(directory);
  t.true(again.raft.incarnation() > again.raft.incarnationBefore());
  again.close();
});

test("a copy of a member's directory is detected at its first opening, and the original is not flagged", async (t) => {
  const directory = temporaryDirectory('original');
  const first = open(directory);
  await begin(first, ['n1', 'n2', 'n3']);
  first.close();
  const copy = join(temporaryDirectory('copy'), 'data');
  cpSync(directory, copy, { recursive: true });
  for (const [opened, requiredLogEnd] of [
    [directory, null],
    [copy, unknownLogEnd],
  ] as const) {
    const storage = open(opened);
    t.deepEqual(storage.raft.requiredLogEnd(), requiredLogEnd);
    storage.raft.persist({ requiredLogEnd: null });
    storage.close();
  }
  const again = open(copy);
  t.is(again.raft.requiredLogEnd(), null);
  again.close();
});

for (const [file, table] of tables) {
  test(`opening a blank directory recreates the missing table ${table} of ${file}`, async (t) => {
    const directory = temporaryDirectory('missing');
    open(directory).close();
    change(directory, file, `DROP TABLE ${table}`);
    const storage = open(directory);
    await begin(storage);
    write(storage, 3);
    storage.close();
    const again = open(directory);
    t.is(again.raft.lastIndex(), 4);
    t.deepEqual(again.model.countsByKind(), { service: 3 });
    again.close();
  });

  test(`a member that lost its table ${table} of ${file} is refused, unchanged`, async (t) => {
    const directory = await memberDirectory();
    change(directory, file, `DROP TABLE ${table}`);
    const facts = inspectDirectory(directory);
    t.not([...facts.raft.damage, ...facts.model.damage].length, 0);
    // A clean close changes the bytes of SQLite's files but not their contents, so check the tables instead of the
    // files.
    t.throws(() => open(directory), { code: 'damaged' });
    const database = new Database(join(directory, file), { readonly: true });
    t.is(database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(table), undefined);
    database.close();
  });
}

test('the schemas list every table in raft.db and model.db', (t) => {
  const directory = temporaryDirectory('all');
  open(directory).close();
  for (const file of ['raft.db', 'model.db']) {
    const database = new Database(join(directory, file), { readonly: true });
    const names = database.prepare<[], string>("SELECT name FROM sqlite_schema WHERE type = 'table'").pluck().all();
    t.deepEqual(new Set(names), new Set(tables.filter(([of]) => of === file).map(([, name]) => name)));
    database.close();
  }
});

test('an open directory is locked until it is closed', async (t) => {
  const directory = await memberDirectory();
  const storage = open(directory);
  t.throws(() => open(directory), { code: 'data-dir-locked' });
  t.throws(() => lockDirectory(directory), { code: 'data-dir-locked' });
  t.true(inspectDirectory(directory).locked);
  write(storage, 1);
  storage.close();
  t.false(inspectDirectory(directory).locked);
  const again = open(directory);
  t.is(again.raft.lastIndex(), 22);
  again.close();
});

test('a failed opening releases the directory lock', async (t) => {
  const directory = await memberDirectory();
  change(directory, 'raft.db', 'DROP TABLE entries');
  t.throws(() => open(directory), { code: 'damaged' });
  lockDirectory(directory).release();
  t.pass();
});

for (const file of ['raft.db', 'model.db']) {
  test(`a directory whose ${file} is of a newer version is refused, untouched`, async (t) => {
    const directory = await memberDirectory();
    change(directory, file, 'PRAGMA user_version = 1000');
    const before = fingerprint(directory);
    const facts = inspectDirectory(directory);
    t.is(file === 'raft.db' ? facts.raft.schema : facts.model.schema, 'newer');
    t.deepEqual(fingerprint(directory), before);
    t.throws(() => open(directory), { code: 'newer-schema' });
  });

  test(`a ${file} that is not a database is reported as damaged`, async (t) => {
    const directory = await memberDirectory();
    writeFileSync(join(directory, file), 'this is no database, only some text that somebody put there\n'.repeat(100));
    const facts = inspectDirectory(directory);
    t.not([...facts.raft.damage, ...facts.model.damage].length, 0);
    t.throws(() => open(directory), { code: 'damaged' });
  });

  test(`a ${file} that is an unrelated database is reported as damaged`, async (t) => {
    const directory = await memberDirectory();
    const stray = new Database(join(temporaryDirectory('stray'), 'stray.db'));
    stray.exec('CREATE TABLE songs (title TEXT)');
    copyFileSync(stray.name, join(directory, file));
    stray.close();
    const facts = inspectDirectory(directory);
    t.not([...facts.raft.damage, ...facts.model.damage].length, 0);
    t.throws(() => open(directory), { code: 'damaged' });
  });

  test(`a ${file} without a schema version is reported as damaged, both by inspection and by opening`, async (t) => {
    const directory = await memberDirectory();
    change(directory, file, 'PRAGMA user_version = 0');
    const { raft, model } = inspectDirectory(directory);
    t.regex([...raft.damage, ...model.damage].join(), /is not a (raft|model) database of a controller/);
    t.throws(() => open(directory), { code: 'damaged' });
  });

  test(`inspection reports an overwritten page of ${file} as damage`, async (t) => {
    const directory = await memberDirectory(2_000);
    const path = join(directory, file);
    const bytes = readFileSync(path);
    bytes.fill(0xa5, 4096 * 3, 4096 * 5);
    writeFileSync(path, bytes);
    const facts = inspectDirectory(directory);
    t.not([...facts.raft.damage, ...facts.model.damage].length, 0);
  });
}

test('inspecting the directory of a killed process reads its write-ahead logs, and changes no file', async (t) => {
  const directory = await memberDirectory();
  const storage = open(directory);
  write(storage, 30);
  storage.model.commit();
  // A killed process leaves the databases with their write-ahead logs.
  const left = temporaryDirectory('left');
  cpSync(directory, left, { recursive: true, filter: (path) => !path.endsWith('-shm') });
  storage.close();
  const before = fingerprint(left);
  const names = readdirSync(left).sort();
  const facts = inspectDirectory(left, { thorough: true });
  t.deepEqual(fingerprint(left), before);
  t.deepEqual(readdirSync(left).sort(), names);
  t.deepEqual(facts.raft.identity, identity);
  t.is(facts.raft.lastIndex, 51);
  t.true(facts.raft.incarnation > 1);
  t.deepEqual(facts.raft.compactionPoint, { index: 1, term: 1, timeline });
  t.is(facts.model.meta?.position.index, 51);
  t.deepEqual([...facts.raft.damage, ...facts.model.damage], []);
  t.is(facts.raft.schema, 'current');
});

test('inspecting a missing or empty directory creates nothing', (t) => {
  const directory = join(temporaryDirectory('none'), 'nothing');
  const facts = inspectDirectory(directory);
  t.false(facts.exists);
  t.false(existsSync(directory));
  const empty = temporaryDirectory('empty');
  t.is(inspectDirectory(empty).raft.schema, 'none');
  t.deepEqual(readdirSync(empty), []);
});

test('inspection finds damage that SQLite cannot: a gap, a truncated log, a bad checksum, a missing identity', async (t) => {
  const damageAfter = async (...statements: readonly string[]) => {
    const directory = await memberDirectory();
    change(directory, 'raft.db', ...statements);
    return inspectDirectory(directory, { thorough: true }).raft.damage.join(' ');
  };
  t.regex(await damageAfter('DELETE FROM entries WHERE idx = 7'), /gaps.*checksum: 7\./);
  t.regex(await damageAfter('DELETE FROM entries WHERE idx < 7'), /gaps/);
  t.regex(await damageAfter("UPDATE entries SET data = x'00' WHERE idx = 9"), /checksum.* 9\./);
  t.regex(await damageAfter("DELETE FROM state WHERE key = 'identity'"), /id of its controller is missing/);
  t.regex(
    await damageAfter("UPDATE state SET value = replace(value, 'n1', 'n2') WHERE key = 'identity'"),
    /identity.*checksum/,
  );
  // The commit index is stored only together with the next entries, so write some.
  const directory = await memberDirectory();
  const storage = open(directory);
  write(storage, 1);
  storage.close();
  change(directory, 'raft.db', 'DELETE FROM entries WHERE idx > 15');
  t.regex(inspectDirectory(directory).raft.damage.join(' '), /ends at 15/);
});

test("a directory that holds another program's database, or the other one of ours, is refused and left unchanged", async (t) => {
  const [foreign, swapped] = [temporaryDirectory('foreign'), await memberDirectory()];
  change(foreign, 'raft.db', 'CREATE TABLE recipes (name TEXT)');
  copyFileSync(join(swapped, 'model.db'), join(swapped, 'raft.db'));
  for (const directory of [foreign, swapped]) {
    const before = fingerprint(directory)['raft.db'];
    t.throws(() => open(directory), { code: 'damaged', message: /is not a raft database of a controller/ });
    t.is(fingerprint(directory)['raft.db'], before);
  }
});

test("a member's storage refuses a second beginning, another identity, and a snapshot that is gone or too large", async (t) => {
  const directory = await memberDirectory();
  const storage = open(directory);
  t.teardown(() => storage.close());
  await t.throwsAsync(begin(storage), { code: 'ambiguous-state' });
  t.throws(() => storage.raft.setIdentity({ ...identity, clusterId: 'other' }), { code: 'wrong-cluster' });
  t.throws(() => storage.raft.setIdentity({ ...identity, nodeId: 'other' }), { code: 'wrong-node' });
  const file = { path: join(directory, 'gone'), sizeBytes: 2 ** 52, sha256: '0'.repeat(64) };
  t.throws(() => storage.readSnapshotChunk(file, 0, 10), { code: 'snapshot-unreadable' });
  t.throws(() => storage.beginStaging(file), { code: 'storage-full' });
  t.deepEqual(storage.raft.identity(), identity);
});
