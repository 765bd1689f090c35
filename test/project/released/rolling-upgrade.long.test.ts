/** The rolling upgrade from the latest release, with the way back. `rolling-upgrade.ts` has the steps and the checks. */
import test from 'ava';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { upgradeOneAtATime } from './rolling-upgrade.js';
import { commits, latestRelease } from './sources.js';

(releaseRefused(commits[latestRelease]) === null ? test : test.skip)(
  `a cluster of ${latestRelease} is upgraded under writes, with the way back, and its agents keep getting changes`,
  async (t) => {
    t.timeout(900_000);
    await t.notThrowsAsync(upgradeOneAtATime(olderBuildOf(commits[latestRelease]), { say: t.log }));
  },
);
