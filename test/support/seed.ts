/**
 * The seed of every randomized test. It is fixed, so that the same code gets the same result. A suite draws a fresh
 * one, and passes it to its files in `QUORATE_TEST_SEED`.
 */
import { randomInt } from 'node:crypto';

const fixedSeed = 1;
/** Seeds fit into the signed 32-bit seed of fast-check. */
const freshSeedMax = 2 ** 28;

/** @throws if `given` is set, and is not a whole number. */
export function chooseSeed(given: string | undefined, { drawsSeed = false } = {}): number {
  if (given === undefined || given === '') return drawsSeed ? randomInt(fixedSeed + 1, freshSeedMax) : fixedSeed;
  if (!/^\d{1,12}$/.test(given))
    throw new RangeError(`QUORATE_TEST_SEED takes a whole number of at most 12 digits, not ${given}`);
  return Number(given);
}

export function testSeed(): number {
  return chooseSeed(process.env['QUORATE_TEST_SEED']);
}
