import ava, { type ExecutionContext } from 'ava';
import { testSeed } from '../../support/seed.js';
import { measureFleet } from './fleet.js';
import { measureKeys } from './keys.js';
import type { Measured, Run } from './meter.js';

const test = process.platform === 'linux' ? ava.serial : ava.serial.skip;

/** Runs one part on a small fleet, and checks that each job was measured. */
async function measured(t: ExecutionContext, part: (run: Run) => Promise<void>): Promise<readonly Measured[]> {
  t.timeout(900_000);
  const all: Measured[] = [];
  await part({ sites: 12, seed: testSeed(), repeatMs: 300, profiles: undefined, record: (one) => all.push(one) });
  t.deepEqual(
    all.filter(({ through, cpuMs, peakMb }) => through !== 'none' && !(cpuMs >= 0 && peakMb > 0)),
    [],
  );
  return all;
}

test('the benchmark of features measures the jobs of a fleet through every interface', async (t) => {
  const all = await measured(t, measureFleet);
  t.true(all.some(({ runs }) => runs > 1));
  t.deepEqual(new Set(all.map(({ through }) => through)), new Set(['command', 'none', 'agent', 'client', 'console']));
});

test('the benchmark of features measures the commands for keys', async (t) => {
  t.true((await measured(t, measureKeys)).some(({ job }) => job.startsWith('auth')));
});
