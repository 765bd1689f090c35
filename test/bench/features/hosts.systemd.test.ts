import test from 'ava';
import { testSeed } from '../../support/seed.js';
import { hostsRefused, measureHosts } from './hosts.js';
import type { Measured } from './meter.js';

const refused = hostsRefused();
const title = 'the benchmark of features measures each command of `deploy` that changes a host';

(refused === null ? test : test.skip)(refused === null ? title : `${title} (${refused})`, async (t) => {
  t.timeout(1_200_000);
  const all: Measured[] = [];
  await measureHosts({ sites: 12, seed: testSeed(), repeatMs: 0, profiles: undefined, record: (one) => all.push(one) });
  const verbs = ['upgrade', 'rollback', 'finalize', 'renew', 'install', 'add', 'remove', 'uninstall', 'router'];
  t.deepEqual(
    all.filter(({ cpuMs, peakMb }) => cpuMs > 0 && peakMb > 0).map(({ job }) => job),
    verbs.map((verb) => `deploy ${verb}`),
  );
  t.true(all.some(({ job, leaderCpuMs }) => job === 'deploy add' && leaderCpuMs > 0));
});
