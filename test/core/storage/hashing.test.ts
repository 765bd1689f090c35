/** Tests that hashes end when the controller stops or its model is replaced, and that they delay nothing else. */
import ava from 'ava';
import { type DirectoryStorage, openStorage } from '../../../node/storage/index.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { commitEntry, metaAfter, otherModel, stageRestore } from './restore-contract.js';
import { begin, transfer, write } from './storage-contract.js';

// Run the tests serially, so that they reuse one storage worker thread.
const test = ava.serial;

function open(): DirectoryStorage {
  const directory = temporaryDirectory('hashing');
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

/** Each function stages a model of 40 services, and returns the call that puts it in place of the current model. */
const replacements: Record<string, (storage: DirectoryStorage) => Promise<() => Promise<void>>> = {
  async 'an install'(storage) {
    const leader = open();
    const staged = await transfer(leader, await otherModel(leader, 40), storage);
    leader.close();
    return () => storage.install({ staged });
  },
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
