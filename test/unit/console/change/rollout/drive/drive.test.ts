import test from 'ava';
import { pauseMinMsFor } from '../../../../../../console/change/rollout/drive/drive.js';
import { drivenForMs } from '../../../../../../node/server/fleet/rollouts/stage-watch.js';

test('a larger rollout is polled less often, but far more often than the leader expects of its driver', (t) => {
  const cases = [
    [[1, 2], 100],
    [[1, 74, 225], 100],
    [[1, 749, 2_250], 1_000],
    [[1, 99_999], 2_000],
  ] as const;
  for (const [stages, pauseMs] of cases) {
    t.is(pauseMinMsFor({ stages: [...stages] }), pauseMs);
    t.true(pauseMinMsFor({ stages: [...stages] }) <= drivenForMs / 4);
  }
});
