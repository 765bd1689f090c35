import test from 'ava';
import { backoffMs } from '../../../../messaging/util/backoff.js';

test('a back-off doubles up to its limit, however many attempts have failed', (t) => {
  t.deepEqual(
    [0, 1, 2, 3, 5_000].map((attempt) => backoffMs(attempt, 100, 500)),
    [100, 200, 400, 500, 500],
  );
  t.is(backoffMs(10, 100), 102_400);
});
