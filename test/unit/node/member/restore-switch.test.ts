import test from 'ava';
import { RestoreSwitch, type SwitchOutcome } from '../../../../node/member/restore-switch.js';
import { SnapshotFetcher } from '../../../../node/member/snapshot-transfer.js';
import type { Transport } from '../../../../node/member/transport/index.js';
import { initialConfiguration } from '../../../../node/raft/index.js';
import { openQuietDisk } from '../../../faults/simulator/quiet-disk.js';

const timeline = { id: 'first', epoch: 1 };

test('a restore does not swap the model while the log is full, because its commit index may not be stored yet', async (t) => {
  const { storage } = openQuietDisk('a');
  await storage.initialise({
    identity: { clusterName: 'c', clusterId: 'c1', nodeId: 'a' },
    timeline,
    snapshot: { index: 1, term: 1, configuration: initialConfiguration(['a']) },
    hardState: { term: 1, vote: '', commit: 1 },
  });
  const entry = { type: 'normal', index: 2, term: 1, data: new Uint8Array(0) } as const;
  // Store entry 2 without its commit index, as if the disk had filled up before that was written.
  storage.raft.persist({ entries: [entry] });
  const file = await storage.createSnapshot('file');
  const bytes = storage.readSnapshotChunk(file, 0, file.sizeBytes);
  storage.beginRestore(file).writeChunk(0, bytes);

  let isFull = true;
  let waits = 0;
  const clock = {
    now: () => 0,
    monotonicMs: () => 0,
    every: () => () => undefined,
    after: (_delayMs: number, call: () => void) => {
      waits += 1;
      if (waits === 3) {
        storage.raft.persist({ hardState: { term: 1, vote: '', commit: 2 } });
        isFull = false;
      }
      const immediate = setImmediate(call);
      return () => clearImmediate(immediate);
    },
  };
  const transport: Transport = {
    send: () => undefined,
    receive: () => undefined,
    answer: () => undefined,
    request: () => Promise.reject(new Error('nobody is asked')),
  };
  const outcome = await new Promise<SwitchOutcome>((resolve, reject) => {
    const restoring = new RestoreSwitch({
      storage,
      clock,
      snapshots: new SnapshotFetcher({ storage, transport, clock, onAbandoned: reject }),
      others: () => [],
      offer: () => false,
      isLogFull: () => isFull,
      committed: () => 2,
      done: resolve,
      failed: reject,
    });
    const before = storage.model.meta();
    if (before === undefined) return reject(new Error('blank'));
    const command = {
      type: 'model.restore',
      operation: 'r',
      sha256: file.sha256,
      timeline: { id: 'second', epoch: 2 },
    } as const;
    restoring.begin(entry, command, before);
  });
  t.like(outcome, { type: 'restored', index: 2 });
  t.is(waits, 3);
  t.is(storage.model.meta()?.position.timeline.id, 'second');
});
