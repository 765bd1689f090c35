/**
 * The seed of every randomized test. It is derived from the commit, so that two runs of one commit make the same random
 * choices, and each new commit tries others. `QUORATE_TEST_SEED` overrides it. `npm run faults` uses fresh seeds.
 */
import { spawnSync } from 'node:child_process';
import { checkoutRoot } from './checkout.js';

const seedOutsideGit = 1;
/** Seven hexadecimal digits fit into the signed 32-bit seed of fast-check. */
const commitDigits = 7;

/** @throws if `given` is set, and is not a whole number. */
export function chooseSeed(given: string | undefined, directory: string): number {
  if (given !== undefined && given !== '') {
    if (!/^\d{1,12}$/.test(given))
      throw new RangeError(`QUORATE_TEST_SEED takes a whole number of at most 12 digits, not ${given}`);
    return Number(given);
  }
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: directory, encoding: 'utf8' });
  return status === 0 ? Number.parseInt(stdout.slice(0, commitDigits), 16) : seedOutsideGit;
}

/** `scripts/test.mjs` prints the seed, and passes it to every test file in the variable. */
export function testSeed(): number {
  return chooseSeed(process.env['QUORATE_TEST_SEED'], checkoutRoot);
}
