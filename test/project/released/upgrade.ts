/**
 * `npm run faults upgrade`: mixes members, agents and commands of a released version with those of this one, in
 * simulated and real clusters.
 */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { readOptions } from '../../support/options.js';
import { olderBuildOf } from './older-build.js';
import { upgradeOneAtATime } from './rolling-upgrade.js';
import { commits, latestRelease } from './sources.js';

const { from, schedules } = readOptions(
  {
    command: 'npm run faults upgrade',
    purpose:
      'Builds a released version and runs it beside this one: simulated members that change their version at each start, then three real controllers that are upgraded one by one under writes, taken back, and upgraded again.',
    examples: [
      ['', 'from the latest release; an hour of simulated time'],
      ['--from HEAD~5 --schedules 0', 'from another commit, with real processes only'],
    ],
  },
  {
    from: {
      type: 'string',
      default: commits[latestRelease],
      describe: 'the commit of the latest release, or a later one',
    },
    schedules: {
      type: 'string',
      number: 'whole',
      default: '3000',
      describe: 'simulated schedules; 3,000 make an hour',
    },
  },
);

const dist = olderBuildOf(from);
if (schedules !== '0') {
  const simulator = path.join(checkoutRoot, 'dist', 'test', 'faults', 'simulator', 'main.js');
  const env = { ...process.env, QUORATE_TEST_OLD_BUILD: dist };
  execFileSync(process.execPath, [simulator, '--seeds', schedules], { stdio: 'inherit', env });
}
await upgradeOneAtATime(dist, { say: console.log, takesAllBack: true });
