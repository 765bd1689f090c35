/** Tests that a snapshot file can be inspected without a cluster, and that each kind of damage is detected. */
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import Database from 'better-sqlite3';
import { readLocal } from '../../../../../console/operations/snapshot-upload.js';
import { type ErrorCode, QuorateError, toQuorateError } from '../../../../../messaging/wire/errors.js';
import { examineDirectory } from '../../../../../node/storage/directory/doctor.js';
import { pendingReset, resetNoteName } from '../../../../../node/storage/directory/reset.js';
import { openStorage, type SnapshotFile } from '../../../../../node/storage/index.js';
import { inspectSnapshot } from '../../../../../node/storage/snapshots/inspect.js';
import { openStaging } from '../../../../../node/storage/snapshots/staging.js';
import { begin, write } from '../../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

// Run the tests serially, so that they reuse one storage worker thread.
const test = ava.serial;

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: '1.2.3', now: () => 1_000 };

async function snapshot(): Promise<SnapshotFile> {
  const storage = openStorage({ ...about, directory: temporaryDirectory('member') });
  await begin(storage);
  write(storage, 40);
  const file = await storage.createSnapshot(join(temporaryDirectory('backup'), 'a.snapshot'));
  storage.close();
  return file;
}

function copyOf(file: SnapshotFile): string {
  const path = join(temporaryDirectory('copy'), 'copy.snapshot');
  copyFileSync(file.path, path);
  return path;
}

function sql(path: string, statement: string): string {
  const database = new Database(path);
  database.exec(statement);
  database.close();
  return path;
}

test('inspecting a snapshot returns the metadata from its creation, and leaves no extra files', async (t) => {
  const file = await snapshot();
  t.deepEqual(inspectSnapshot(file.path), { ...file, changedAt: 1_000 });
  t.deepEqual(readdirSync(join(file.path, '..')), ['a.snapshot']);
  t.is(file.manifest.softwareVersion, '1.2.3');
  t.is(file.manifest.meta.position.index, 41);
});

test('inspection detects damage to the contents, manifest or structure of a snapshot', async (t) => {
  const file = await snapshot();
  const harm: readonly (readonly [RegExp, (path: string) => void])[] = [
    [/contents/, (path) => sql(path, "UPDATE entities SET body = replace(body, 'zürich', 'bern') WHERE id = 's7'")],
    [/contents/, (path) => sql(path, "DELETE FROM entities WHERE id = 's7'")],
    [/contents/, (path) => sql(path, 'DELETE FROM journal WHERE idx = 9')],
    [/contents/, (path) => sql(path, 'UPDATE meta SET body = replace(body, \'"index":41\', \'"index":40\')')],
    [/manifest is damaged/, (path) => sql(path, "UPDATE manifest SET body = replace(body, '1.2.3', '1.2.4')")],
    [/no manifest/, (path) => sql(path, 'DROP TABLE manifest')],
    [/not a snapshot of a controller/, (path) => sql(path, 'PRAGMA application_id = 1')],
    [/./, (path) => writeFileSync(path, readFileSync(path).subarray(0, 5_000))],
    [/./, (path) => writeFileSync(path, '')],
    [/./, (path) => writeFileSync(path, 'some text')],
  ];
  for (const [message, doHarm] of harm) {
    const path = copyOf(file);
    doHarm(path);
    t.throws(() => inspectSnapshot(path), { code: 'snapshot-invalid', message });
  }
  t.throws(() => inspectSnapshot('/no/such/file'), { code: 'snapshot-unreadable', message: /no such file/ });
  t.throws(() => inspectSnapshot('/'), { code: 'snapshot-unreadable', message: /it is not a file/ });
  t.throws(() => inspectSnapshot(sql(copyOf(file), 'PRAGMA user_version = 99')), { code: 'newer-schema' });
  t.throws(() => inspectSnapshot(sql(copyOf(file), 'PRAGMA user_version = 0')), { code: 'snapshot-invalid' });
});

test('a vacuumed copy of a snapshot has another file hash, but is valid and has the same manifest', async (t) => {
  const file = await snapshot();
  const vacuumed = inspectSnapshot(sql(copyOf(file), 'PRAGMA page_size = 8192; VACUUM'));
  t.not(vacuumed.sha256, file.sha256);
  t.deepEqual(vacuumed.manifest, file.manifest);
});

test('a valid snapshot is refused if its hash differs from the announced one', async (t) => {
  const [announced, sent] = [await snapshot(), await snapshot()];
  const other = sql(copyOf(sent), 'PRAGMA page_size = 8192; VACUUM');
  const bytes = readFileSync(other);
  const follower = openStorage({ ...about, nodeId: 'n2', directory: temporaryDirectory('follower') });
  const staging = follower.beginStaging({ sizeBytes: bytes.length, sha256: announced.sha256 });
  t.true(staging.writeChunk(0, bytes));
  await t.throwsAsync(staging.finish(), { code: 'snapshot-invalid' });
  follower.close();
});

test('a received file is deleted if the inspection rejects it, and kept if the inspection cannot run', async (t) => {
  const file = await snapshot();
  const meta = { sizeBytes: file.sizeBytes, sha256: file.sha256 };
  const afterFailure = async (code: ErrorCode) => {
    const folder = temporaryDirectory('staging');
    const staging = openStaging(folder, meta, () => Promise.reject(new QuorateError(code)));
    staging.writeChunk(0, readFileSync(file.path));
    await t.throwsAsync(staging.finish(), { code });
    return openStaging(folder, meta, async (path) => inspectSnapshot(path));
  };
  for (const code of ['snapshot-invalid', 'snapshot-unreadable', 'newer-schema'] as const)
    t.is((await afterFailure(code)).receivedBytes, 0);
  for (const code of ['overloaded', 'too-many-files', 'out-of-memory', 'internal'] as const) {
    const resumed = await afterFailure(code);
    t.is(resumed.receivedBytes, file.sizeBytes, code);
    t.deepEqual((await resumed.finish()).manifest, file.manifest);
  }
});

test('a lack of memory is not reported as damage to a snapshot, by the inspection or by the doctor', async (t) => {
  const directory = temporaryDirectory('member');
  const storage = openStorage({ ...about, directory });
  await begin(storage);
  const { path } = await storage.createSnapshot();
  storage.close();
  const { pragma } = Database.prototype;
  t.teardown(() => Object.assign(Database.prototype, { pragma }));
  Database.prototype.pragma = function (this: Database.Database, ...given: Parameters<typeof pragma>) {
    if (this.name === path) throw new Database.SqliteError('out of memory', 'SQLITE_NOMEM');
    return pragma.apply(this, given);
  };
  t.throws(() => inspectSnapshot(path), { code: 'out-of-memory' });
  t.throws(() => examineDirectory(directory), { code: 'out-of-memory' });
});

test('the marker of a reset is damaged if its contents are invalid, but not if it cannot be read', (t) => {
  const [invalid, unreadable] = [temporaryDirectory('invalid'), temporaryDirectory('unreadable')];
  writeFileSync(join(invalid, resetNoteName), '{');
  t.throws(() => pendingReset(invalid), { code: 'damaged' });
  mkdirSync(join(unreadable, resetNoteName));
  t.is(toQuorateError(t.throws(() => pendingReset(unreadable))).code, 'invalid-path');
});

test('the error for an invalid received snapshot says "the received file" instead of its temporary name', async (t) => {
  const bytes = Buffer.from('something else');
  const follower = openStorage({ ...about, nodeId: 'n2', directory: temporaryDirectory('follower') });
  const staging = follower.beginStaging({
    sizeBytes: bytes.length,
    sha256: createHash('sha256').update(bytes).digest('hex'),
  });
  t.true(staging.writeChunk(0, bytes));
  await t.throwsAsync(staging.finish(), { code: 'snapshot-invalid', message: /^The received file is not a whole/ });
  follower.close();
});

test('a huge file of another kind is refused by its header, before an inspection and before an upload', async (t) => {
  const text = join(temporaryDirectory('wrong'), 'text');
  writeFileSync(text, 'some text');
  for (const [path, message] of [
    [text, /it is not a database/],
    [sql(`${text}.db`, 'CREATE TABLE other (id)'), /not a snapshot of a controller/],
  ] as const) {
    // The file is sparse. Reading it would take longer than a test may run.
    truncateSync(path, 2 ** 40);
    await t.throwsAsync(readLocal(path, ''), { code: 'snapshot-invalid', message });
    t.throws(() => inspectSnapshot(path), { code: 'snapshot-invalid', message });
  }
});

test('an upload of a path that is no file is not reported as damage', async (t) => {
  for (const path of ['/no/such/file', '/']) await t.throwsAsync(readLocal(path, ''), { code: 'snapshot-unreadable' });
});

test('reading a snapshot for an upload reports its progress, and can be interrupted', async (t) => {
  const path = copyOf(await snapshot());
  truncateSync(path, 2 ** 40);
  const [interrupt, reason] = [new AbortController(), new Error('interrupted')];
  const reading = readLocal(path, '', interrupt.signal, (readBytes, sizeBytes) => {
    t.true(readBytes > 0 && readBytes < sizeBytes);
    interrupt.abort(reason);
  });
  await t.throwsAsync(reading, { is: reason });
});
