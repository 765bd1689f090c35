import test from 'ava';
import { chooseSeed } from './seed.js';

test('the seed is fixed, is drawn for a suite, and can be overridden', (t) => {
  t.is(chooseSeed(undefined), 1);
  t.is(chooseSeed(''), 1);
  t.true(new Set([1, 2, 3].map(() => chooseSeed(undefined, { drawsSeed: true }))).size > 1);
  t.is(chooseSeed('0'), 0);
  t.is(chooseSeed('7', { drawsSeed: true }), 7);
  t.throws(() => chooseSeed('soon'), { message: /QUORATE_TEST_SEED takes a whole number/ });
});
