import test from 'ava';
import { firstNames, someNames } from '../../../../messaging/util/words.js';

test('a long list of names ends with the number of the others', (t) => {
  t.is(someNames([], 2), '');
  t.is(someNames(['a', 'b'], 2), 'a, b');
  t.is(someNames(['a', 'b', 'c'], 2), 'a, b and 1 more');
  t.is(someNames([4, 7], 3, { total: 1_202, and: ', and ' }), '4, 7, and 1,200 more');
  t.deepEqual(firstNames(['a', 'b', 'c'], 1), ['a', '2 more']);
});
