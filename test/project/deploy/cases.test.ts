/** The expectations of `npm run faults hosts` for each partition of three hosts. */
import test from 'ava';
import { allCases, caseNamed } from '../hosts/cases.js';

test('the 63 partitions of three hosts are each listed once, those with the fewest cuts first', (t) => {
  const cases = allCases();
  t.is(cases.length, 63);
  t.is(new Set(cases.map(({ name }) => name)).size, 63);
  t.deepEqual(
    cases.map(({ cuts }) => cuts.length),
    cases.map(({ cuts }) => cuts.length).sort((one, other) => one - other),
  );
});

for (const [name, together] of [
  ['1>2', [1, 2, 3]],
  ['1-2', [1, 2, 3]],
  ['1-2 1-3', [2, 3]],
  ['2>1 1>3', [2, 3]],
  ['1-2 1-3 2-3', []],
  ['1>2 3>1 2>3', []],
] as const)
  test(`partition ${name}: the expected majority consists of ${together.join(', ') || 'nobody'}`, (t) => {
    t.deepEqual(caseNamed(name)?.together, together);
  });

test('looking up an unknown partition name returns undefined', (t) => {
  t.is(caseNamed('1-4'), undefined);
  t.is(caseNamed(''), undefined);
});
