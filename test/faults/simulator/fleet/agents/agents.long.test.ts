/** A few schedules of real agents and the real `apply`. `npm run faults simulate -- --profile agents` runs more. */
import test from 'ava';
import { runsAll } from '../../../../support/sample.js';
import { testSeed } from '../../../../support/seed.js';
import { runSchedules } from '../../runner.js';
import { commandKinds } from './command-trial.js';

const run = (from: number, seeds: number) => runSchedules({ from, seeds, jobs: 1, profile: 'agents', failuresMax: 1 });

test.serial('a fleet of agents withstands random changes and troubles', async (t) => {
  t.timeout(1_800_000);
  // Multiplied, so that neighbouring seeds share no schedule.
  const [failure] = (await run(testSeed() * 1_000, runsAll ? 4 : 2)).failures;
  t.is(failure, undefined, `npm run faults simulate -- --profile agents --seed ${failure?.seed} --trace`);
});

test.serial('a seed repeats its schedule of agents exactly', async (t) => {
  t.timeout(600_000);
  const [first, second] = [await run(68, 1), await run(68, 1)];
  t.deepEqual([first.events, first.virtualMs, first.failures], [second.events, second.virtualMs, []]);
});

test.serial('two teams roll out side by side, and no healthy program reloads outside its window', async (t) => {
  t.timeout(1_800_000);
  const [failure] = (await run(testSeed() * 1_000 + 500, 2)).failures;
  t.is(failure, undefined, `npm run faults simulate -- --profile agents --seed ${failure?.seed} --trace`);
});

test.serial(
  'drawn commands give untried data to one shop, and exit with 0 only if all shops run the files',
  async (t) => {
    t.timeout(1_800_000);
    const { failures, coverage } = await run(testSeed() * 1_000 + 250, 2);
    t.is(failures[0], undefined, `npm run faults simulate -- --profile agents --seed ${failures[0]?.seed} --trace`);
    t.deepEqual(
      commandKinds.filter((kind) => !coverage[`agents: ${kind}`]),
      [],
    );
  },
);
