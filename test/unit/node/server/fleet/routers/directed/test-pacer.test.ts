import test from 'ava';
import { TestPacer } from '../../../../../../../node/server/fleet/routers/directed/test-pacer.js';

/** The ticks in which a test is sent. */
function testsFor(before: number, arrivals: readonly number[]): readonly number[] {
  const pacer = new TestPacer();
  let online = before;
  return arrivals.flatMap((count, tick) => {
    online += count;
    for (let each = 0; each < count; each += 1) pacer.arrived();
    return pacer.isDue(() => online) ? tick : [];
  });
}

test('a small fleet is tested after each arrival, once it is large enough for broadcasts', (t) => {
  t.deepEqual(testsFor(0, [1, 5, 0, 1]), [1, 3]);
});

test('a large fleet is tested once, when it has connected', (t) => {
  t.deepEqual(testsFor(0, [...Array(40).fill(250), 0, 0]), [40]);
});

test('a router that keeps reconnecting rarely causes a message to a large fleet', (t) => {
  t.deepEqual(testsFor(9_900, Array(150).fill(1)), [99]);
});
