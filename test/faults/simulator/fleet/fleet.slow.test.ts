/** A few schedules of whole controllers. `npm run faults simulate -- --profile fleet` runs more. */
import test from 'ava';
import { runSchedules } from '../runner.js';
import { episodes } from './episodes.js';

const run = (from: number, seeds: number) => runSchedules({ from, seeds, jobs: 1, profile: 'fleet', failuresMax: 1 });

test('simulated controllers and routers keep their guarantees in every kind of episode', async (t) => {
  t.timeout(1_800_000);
  const { failures, coverage } = await run(1, Object.keys(episodes).length);
  t.deepEqual(failures, []);
  t.is(Object.keys(coverage).length, Object.keys(episodes).length);
});

test('a seed repeats its schedule exactly', async (t) => {
  t.timeout(1_800_000);
  const [first, second] = [await run(99, 1), await run(99, 1)];
  t.deepEqual([first.events, first.virtualMs], [second.events, second.virtualMs]);
});
