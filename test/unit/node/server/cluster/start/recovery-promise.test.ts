/** A controller promises the recovery to one survivor at a time. */
import test from 'ava';
import { Recovery } from '../../../../../../node/server/cluster/start/recovery.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';

test('a controller that agreed to one recovery refuses a second one, and says for how long', (t) => {
  let nowMs = 0;
  const recovery = new Recovery(fakeContext({ nodeId: 'n3', clock: clockAt(() => nowMs) }), {
    report: { status: () => nodeStatus('n3', 'member', null) },
    pause: () => undefined,
    resume: () => undefined,
  });
  recovery.promise('n5');
  nowMs = 30_000;
  t.throws(() => recovery.promise('n4'), {
    code: 'recovery-running',
    message: 'n3 has already agreed to the recovery of n5, and refuses any other for 90 s',
  });
  nowMs = 120_000;
  t.notThrows(() => recovery.promise('n4'));
});
