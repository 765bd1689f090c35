/** A controller promises the recovery to one survivor at a time. */
import test from 'ava';
import { Recovery, type RecoveryOptions } from '../../../node/server/start/recovery.js';

test('a second survivor is refused, and is told when the promise to the first one ends', (t) => {
  let nowMs = 0;
  const recovery = new Recovery({
    nodeId: 'n3',
    clock: { monotonicMs: () => nowMs },
    status: () => ({ raft: null }),
  } as RecoveryOptions);
  recovery.promise('n5');
  nowMs = 30_000;
  t.throws(() => recovery.promise('n4'), {
    code: 'recovery-running',
    message: 'n3 has already agreed to the recovery of n5, and agrees to no other for 90 s',
  });
  nowMs = 120_000;
  t.notThrows(() => recovery.promise('n4'));
});
