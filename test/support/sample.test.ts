import test from 'ava';
import { notSampled, runsAll, sampled, sampleOf } from './sample.js';

const cases = [...'abcdefghij'];
const threeBy = (seed: number) => sampleOf(cases, 3, { seed, all: false });

test('a seed always chooses the same sample, in the order of the cases', (t) => {
  t.is(new Set(threeBy(7)).size, 3);
  t.deepEqual(threeBy(7), threeBy(7).toSorted());
});

test('every case is in the sample of some seed', (t) => {
  t.deepEqual(
    new Set(
      Array.from({ length: 30 }, (_, seed) => threeBy(seed))
        .flat()
        .sort(),
    ),
    new Set(cases),
  );
});

test('a full run, and a sample larger than the family, have every case', (t) => {
  t.deepEqual(sampleOf(cases, 3, { all: true }), cases);
  t.deepEqual(sampleOf(cases, 11, { all: false }), cases);
});

test('the cases outside the sample are declared as skipped', (t) => {
  const pairs = sampled(cases, 3);
  t.deepEqual(
    pairs.map(([each]) => each),
    cases,
  );
  t.is(pairs.filter(([, declare]) => declare === notSampled).length, runsAll ? 0 : 7);
});
