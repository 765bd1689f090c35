import ava from 'ava';
import { testSeed } from '../../support/seed.js';
import { measureFleet } from './fleet.js';
import { measureKeys } from './keys.js';
import type { Measured, Run } from './meter.js';

const test = process.platform === 'linux' ? ava : ava.skip;

test('every job of the benchmark of features succeeds on a small fleet, and is measured', async (t) => {
  t.timeout(600_000);
  const all: Measured[] = [];
  const run: Run = { sites: 12, seed: testSeed(), repeatMs: 300, profiles: undefined, record: (one) => all.push(one) };
  await measureFleet(run);
  await measureKeys(run);
  t.true(all.some(({ runs }) => runs > 1));
  t.deepEqual(new Set(all.map(({ through }) => through)), new Set(['command', 'none', 'agent', 'client', 'console']));
  t.deepEqual(
    all.filter(({ through, cpuMs, peakMb }) => through !== 'none' && !(cpuMs >= 0 && peakMb > 0)),
    [],
  );
});
