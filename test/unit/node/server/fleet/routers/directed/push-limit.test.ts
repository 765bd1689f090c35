/** What the leader pushes to a router on a slow link. */
import test from 'ava';
import type { Position } from '../../../../../../../messaging/wire/position.js';
import { PushLimit } from '../../../../../../../node/server/fleet/routers/directed/push-limit.js';

const at = (index: number): Position => ({ timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index });

test('a burst is announced once a second, up to its last change, and later changes are pushed again', (t) => {
  let [nowMs, pushed] = [0, 0];
  const limit = new PushLimit(() => nowMs);
  const announced: unknown[] = [];
  for (let index = 1; index <= 1_000; index += 1) {
    if (limit.admits('r1', 512, at(index))) pushed += 1;
    announced.push(...limit.due());
  }
  t.deepEqual([pushed, announced], [16, [['r1', at(17)]]]);
  t.true(limit.admits('r2', 512, at(1_000)));
  nowMs = 1_000;
  t.deepEqual([...limit.due(), ...limit.due()], [['r1', at(1_000)]]);
  t.true(limit.admits('r1', 512, at(1_001)));
});
