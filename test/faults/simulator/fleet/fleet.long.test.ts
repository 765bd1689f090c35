/** A few schedules of whole controllers. `npm run faults simulate -- --profile fleet` runs more. */
import test from 'ava';
import { sampled } from '../../../support/sample.js';
import { runSchedules } from '../runner.js';
import { episodes } from './episodes.js';

const run = (from: number, seeds: number) => runSchedules({ from, seeds, jobs: 1, profile: 'fleet', failuresMax: 1 });

const names = Object.keys(episodes);

for (const [name, declare] of sampled(names, 3))
  declare(`simulated controllers and routers keep their guarantees in the episode "${name}"`, async (t) => {
    t.timeout(600_000);
    // The remainder of the seed selects the first episode, and seeds begin at 1.
    const { failures, coverage } = await run(names.indexOf(name) || names.length, 1);
    t.deepEqual(failures, []);
    t.true(`fleet: ${name}` in coverage);
  });

test('a seed repeats its schedule exactly', async (t) => {
  t.timeout(1_800_000);
  const [first, second] = [await run(99, 1), await run(99, 1)];
  t.deepEqual([first.events, first.virtualMs], [second.events, second.virtualMs]);
});
