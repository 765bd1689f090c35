/** Runs the contract tests of the real storage against the simulated disk, and tests the faults that it injects. */
import test from 'ava';
import { modelStoreContract } from '../../core/storage/model-store-contract.js';
import { raftStoreContract } from '../../core/storage/raft-store-contract.js';
import { restoreContract } from '../../core/storage/restore-contract.js';
import { begin, storageContract, write } from '../../core/storage/storage-contract.js';
import { seededRandom } from '../../support/random.js';
import { PowerLoss, SimulatedDisk, SimulatedStorage, SnapshotRegistry } from './disk.js';
import { quietSurroundings } from './quiet-disk.js';

const timeline = { id: 't', epoch: 1 };
const registry = new SnapshotRegistry(500);

function open(disk: SimulatedDisk): SimulatedStorage {
  return new SimulatedStorage('n1', disk, registry, quietSurroundings);
}

function setting() {
  const disk = new SimulatedDisk();
  let storage = open(disk);
  const crash = (): SimulatedStorage => {
    storage.close();
    storage = open(disk);
    return storage;
  };
  return { disk, storage: () => storage, crash };
}

raftStoreContract(test, 'simulated', () => {
  const { disk, storage, crash } = setting();
  return {
    store: () => storage().raft,
    reopen: () => crash().raft,
    compact: (through) => storage().raft.compactThrough(through, timeline),
    install: (point, batch) => storage().raft.replaceBy(point, batch, () => undefined),
    damage: (index) => void disk.rotten.add(index),
  };
});
modelStoreContract(test, 'simulated', () => {
  const { storage, crash } = setting();
  return { store: () => storage().model, reopen: () => crash().model };
});
storageContract(test, 'simulated', () => setting());
restoreContract(test, 'simulated', () => setting());

test('a power loss may drop the latest transactions of the model, but no log entries', async (t) => {
  const lost = new Set<number>();
  for (let seed = 1; seed < 40; seed += 1) {
    const { disk, storage, crash } = setting();
    await begin(storage());
    write(storage(), 3);
    await storage().model.makeDurable();
    for (let batch = 0; batch < 4; batch += 1) write(storage(), 1);
    storage().model.commit();
    disk.losePower(seededRandom(seed));
    const { raft, model } = crash();
    t.is(raft.lastIndex(), 8);
    t.is(model.countsByKind()['service'], (model.meta()?.position.index ?? 0) - 1, 'transactions are lost whole');
    lost.add(8 - (model.meta()?.position.index ?? 0));
  }
  t.deepEqual(
    [...lost].sort((a, b) => a - b),
    [0, 1, 2, 3, 4],
  );
});

test('a batch is stored completely or not at all when its write fails or the power is lost', async (t) => {
  for (const fault of ['crash-stored', 'crash-lost', 'error-stored', 'error-lost'] as const) {
    const { disk, storage, crash } = setting();
    await begin(storage());
    disk.nextWrite = fault;
    const error = t.throws(() => write(storage(), 5), undefined, fault);
    t.is(error instanceof PowerLoss, fault.startsWith('crash'));
    t.is(crash().raft.lastIndex(), fault.endsWith('stored') ? 6 : 1);
  }
});

test('a full disk rejects writes, and accepts them again when space is available', async (t) => {
  const { disk, storage } = setting();
  await begin(storage());
  disk.full = 'everything';
  t.throws(() => write(storage(), 5), { code: 'storage-full' });
  t.is(storage().raft.lastIndex(), 1);
  disk.full = 'nothing';
  write(storage(), 5);
  t.is(storage().raft.lastIndex(), 6);
});
