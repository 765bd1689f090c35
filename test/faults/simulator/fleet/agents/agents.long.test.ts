/** A few schedules of real agents and the real `apply`. `npm run faults simulate -- --profile agents` runs more. */
import { join } from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../../../support/checkout.js';
import { runsAll, sampled } from '../../../../support/sample.js';
import { testSeed } from '../../../../support/seed.js';
import { simulateIn } from '../../mutant-copy.js';
import { runSchedules } from '../../runner.js';
import { agentScripts } from './scripts.js';

const run = (from: number, seeds: number) => runSchedules({ from, seeds, jobs: 1, profile: 'agents', failuresMax: 1 });

for (const [name, declare] of sampled(Object.keys(agentScripts), 2)) {
  declare(`a fleet of agents withstands ${name}`, async (t) => {
    t.timeout(600_000);
    const ended = await simulateIn(join(checkoutRoot, 'dist'), '--profile', 'agents', '--seed', '1', '--script', name);
    t.deepEqual(ended, { code: 0, output: 'nothing is wrong\n' });
  });
}

test.serial('a fleet of agents withstands random changes and troubles', async (t) => {
  t.timeout(1_800_000);
  // Multiplied, so that neighbouring seeds share no schedule.
  const [failure] = (await run(testSeed() * 1_000, runsAll ? 3 : 1)).failures;
  t.is(failure, undefined, `npm run faults simulate -- --profile agents --seed ${failure?.seed} --trace`);
});

test.serial('a seed repeats its schedule of agents exactly', async (t) => {
  t.timeout(600_000);
  const [first, second] = [await run(68, 1), await run(68, 1)];
  t.deepEqual([first.events, first.virtualMs, first.failures], [second.events, second.virtualMs, []]);
});
