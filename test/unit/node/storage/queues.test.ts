/** Tests that requests for hashes and snapshots cannot keep a controller from stopping, catching up or restoring. */
import { join } from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { type DirectoryStorage, openStorage } from '../../../../node/storage/index.js';
import { commitEntry, metaAfter, otherModel, stageRestore } from '../../../core/storage/restore-contract.js';
import { begin, transfer, write } from '../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

// Run the tests serially, so that they reuse one storage worker thread.
const test = ava.serial;

function open(): DirectoryStorage {
  const directory = temporaryDirectory('queues');
  return openStorage({ clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1, directory });
}

test('ending the hashing abandons a prepared thread, and starts none for a waiting request', async (t) => {
  const storage = open();
  await begin(storage);
  const prepared = await storage.prepareHash();
  const waiting = t.throwsAsync(storage.prepareHash(), { message: /stopping/ });
  await storage.endHashing();
  t.false(prepared.begin());
  await t.throwsAsync(prepared.result, { message: /did not start in time/ });
  await waiting;
  await t.throwsAsync(storage.prepareHash(), { message: /stopping/ });
  storage.close();
});

test('a snapshot is written while a hash is waiting to begin', async (t) => {
  const storage = open();
  await begin(storage);
  const prepared = await storage.prepareHash();
  const hashEnded = prepared.result.catch(() => 'the hash');
  t.is(await Promise.race([storage.createSnapshot().then(() => 'the snapshot'), hashEnded]), 'the snapshot');
  await storage.endHashing();
  storage.close();
});

async function stageInstall(storage: DirectoryStorage): Promise<() => Promise<void>> {
  const leader = open();
  const staged = await transfer(leader, await otherModel(leader, 40), storage);
  leader.close();
  return () => storage.install({ staged });
}

/** Each function stages a model of 40 services, and returns the call that puts it in place of the current model. */
const replacements: Record<string, (storage: DirectoryStorage) => Promise<() => Promise<void>>> = {
  'an install': stageInstall,
  async 'a restore'(storage) {
    const other = open();
    const file = await otherModel(other, 40);
    await stageRestore(other, file, storage);
    other.close();
    const meta = metaAfter(storage);
    commitEntry(storage);
    return () => storage.restoreModel({ sha256: file.sha256, meta });
  },
};

for (const [name, stage] of Object.entries(replacements))
  test(`${name} cancels the hashes of the old model, and later hashes work`, async (t) => {
    const storage = open();
    await begin(storage);
    write(storage, 5);
    const replace = await stage(storage);
    const prepared = await storage.prepareHash();
    const waiting = t.throwsAsync(storage.prepareHash(), { code: 'overloaded', message: /was replaced/ });
    await replace();
    t.deepEqual(storage.model.countsByKind(), { service: 40 });
    t.false(prepared.begin());
    await waiting;
    (await storage.prepareHash()).abandon();
    await storage.endHashing();
    storage.close();
  });

/** Requests snapshots until one is refused. Resolves when the accepted ones have been written. */
async function fillQueue(t: ExecutionContext, storage: DirectoryStorage): Promise<void> {
  const folder = temporaryDirectory('snapshots');
  const request = (number: number) => storage.createSnapshot(join(folder, `${number}.snapshot`));
  const accepted = Array.from({ length: 8 }, (_, number) => request(number));
  await t.throwsAsync(request(accepted.length), { code: 'overloaded' });
  await Promise.all(accepted);
}

for (const [name, stage] of Object.entries(replacements))
  test(`${name} is not refused while the queue of snapshots is full`, async (t) => {
    const storage = open();
    await begin(storage);
    const replace = await stage(storage);
    await Promise.all([fillQueue(t, storage), replace()]);
    t.deepEqual(storage.model.countsByKind(), { service: 40 });
    storage.close();
  });

test('an install that is already waiting lets the controller save its model first', async (t) => {
  const storage = open();
  await begin(storage);
  write(storage, 5);
  const install = await stageInstall(storage);
  const folder = temporaryDirectory('snapshots');
  const earlier = storage.createSnapshot(join(folder, 'earlier.snapshot'));
  const installed = install();
  const saved = storage.createSnapshot(join(folder, 'saved.snapshot'), 'automatic');
  const later = saved.then(() => storage.createSnapshot(join(folder, 'later.snapshot')));
  await Promise.all([earlier, installed]);
  t.deepEqual((await saved).manifest.countByKind, { service: 5 });
  t.deepEqual((await later).manifest.countByKind, { service: 40 });
  storage.close();
});

test('a failed attempt to save the model does not keep an install waiting', async (t) => {
  const storage = open();
  await begin(storage);
  const install = await stageInstall(storage);
  const { path } = await storage.createSnapshot();
  await Promise.all([
    install(),
    t.throwsAsync(storage.createSnapshot(path, 'automatic'), { message: /exists already/ }),
  ]);
  t.deepEqual(storage.model.countsByKind(), { service: 40 });
  storage.close();
});

test('a snapshot that the controller takes to save its model is written while the queue is full', async (t) => {
  const storage = open();
  await begin(storage);
  const [, file] = await Promise.all([fillQueue(t, storage), storage.createSnapshot(undefined, 'automatic')]);
  t.is(file.manifest.origin, 'automatic');
  storage.close();
});

test('a snapshot for a follower is written and verified while the queues on both sides are full', async (t) => {
  const [leader, follower] = [open(), open()];
  await Promise.all([begin(leader), begin(follower)]);
  write(leader, 40);
  const [, file] = await Promise.all([fillQueue(t, leader), leader.snapshotForFollowers(41)]);
  const [, staged] = await Promise.all([fillQueue(t, follower), transfer(leader, file, follower)]);
  t.is(staged.snapshot.index, 41);
  leader.close();
  follower.close();
});
