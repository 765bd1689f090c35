import test from 'ava';
import { blame } from '../../../../../../messaging/clients/router/config/blame.js';

for (const [title, workedBefore, wasSuspected, expected] of [
  // The blame before going back, if that has not helped, and if it has.
  ['trouble that was there before counts only if going back ends it', false, false, ['none', 'none', 'suspected']],
  ['a first failure may be a coincidence', true, false, ['suspected', 'suspected', 'suspected']],
  ['a suspect is no fix, but a sick router proves nothing', false, true, ['suspected', 'suspected', 'suspected']],
  ['a second failure is proof if going back helps', true, true, ['suspected', 'suspected', 'proven']],
] as const)
  test(title, (t) => {
    const found = (['unknown', false, true] as const).map((helped) => blame({ workedBefore, wasSuspected }, helped));
    t.deepEqual(found, [...expected]);
  });
