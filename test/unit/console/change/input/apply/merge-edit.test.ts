/** The merge of an edit with a concurrent change. */
import test from 'ava';
import { mergeEdit } from '../../../../../../console/change/input/apply/merge-edit.js';

const [a, b] = [
  { host: 'a', port: 1 },
  { host: 'b', port: 1 },
];
const [a2, b2] = [
  { ...a, port: 2 },
  { ...b, port: 2 },
];
const cases: readonly (readonly [
  title: string,
  base: unknown,
  yours: unknown,
  theirs: unknown,
  merged: unknown,
  conflict?: string,
])[] = [
  ['different nested values', { x: a }, { x: a2 }, { x: b }, { x: b2 }],
  ['the same new value', a, a2, a2, a2],
  ['a removal and an addition', { x: 1 }, {}, { x: 1, y: 2 }, { y: 2 }],
  ['a map that both add', {}, { x: { y: 1 } }, { x: { z: 1 } }, { x: { y: 1, z: 1 } }],
  ['unusual keys and null', {}, { 'x.y': null }, { constructor: 1 }, { 'x.y': null, constructor: 1 }],
  ['different items of a list', [a, b], [a2, b], [a, b2], [a2, b2]],
  ['different new values', { x: 1 }, { x: 2 }, { x: 3 }, { x: 2 }, 'spec.data.x'],
  ['an edit of a removed map', { x: a }, { x: a2 }, {}, { x: a2 }, 'spec.data.x'],
  ['an edit of a reordered list', [a, b], [a2, b], [b, a], [a2, b], 'spec.data'],
  ['two additions to a list', [1], [1, 2], [1, 3], [1, 2], 'spec.data'],
];

const config = (data: unknown) => ({ name: 'web', tags: {}, spec: { data } });

for (const [title, base, yours, theirs, expected, conflict] of cases)
  test(`merging ${title} ${conflict ? 'is a conflict' : 'keeps both changes'}`, (t) => {
    const { merged, conflicts } = mergeEdit(config(base), config(yours), config(theirs));
    t.deepEqual(merged, config(expected));
    t.deepEqual(
      conflicts.map(({ field }) => field),
      conflict ? [conflict] : [],
    );
  });
