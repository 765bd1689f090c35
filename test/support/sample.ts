/**
 * Costly families of tests run as a sample, which the seed of the run chooses. `QUORATE_TEST_ALL=1` runs every case,
 * as `npm run test:all` does.
 */
import test, { type Implementation } from 'ava';
import { seededRandom } from './random.js';
import { testSeed } from './seed.js';

export const runsAll = process.env['QUORATE_TEST_ALL'] === '1';

/** Chooses `count` of the cases, and keeps their order. */
export function sampleOf<Case>(
  cases: readonly Case[],
  count: number,
  { seed = testSeed(), all = runsAll } = {},
): readonly Case[] {
  if (all) return cases;
  const chosen = seededRandom(seed)
    .shuffle([...cases.keys()])
    .slice(0, count);
  return cases.filter((_, place) => chosen.includes(place));
}

/** True while `npm test` runs the whole quick tier. The suite `units`, and a run of named files, make every draw. */
const isQuick = process.env['QUORATE_TEST_QUICK'] === '1' && !runsAll;

/** The number of draws of a costly test in the quick tier: a fifth of `whole` in `npm test`. */
export const quickCount = (whole: number): number => (isQuick ? Math.ceil(whole / 5) : whole);

/** The cases of a costly enumeration in the quick tier: a fifth of them in `npm test`. */
export const quickSample = <Case>(cases: readonly Case[]): readonly Case[] =>
  sampleOf(cases, quickCount(cases.length), { all: !isQuick });

export type Declare = (title: string, run: Implementation<[]>) => void;

/** Reports a test as skipped, with the reason in its title. */
export const notSampled: Declare = (title, run) => test.serial.skip(`${title} (not in this sample)`, run);

/** Pairs each case with the function that declares its test: serial for `count` cases, and skipped for the others. */
export function sampled<Case>(cases: readonly Case[], count: number): readonly (readonly [Case, Declare])[] {
  const declarerOf = sampledByName(cases, count, test.serial);
  return cases.map((each) => [each, declarerOf(each)]);
}

/** For tests that are written out one by one: looks up the function that declares the test with a given name. */
export function sampledByName<const Name, Chosen>(
  names: readonly Name[],
  count: number,
  declare: Chosen,
): (name: Name) => Chosen | Declare {
  const chosen = sampleOf(names, count);
  return (name) => (chosen.includes(name) ? declare : notSampled);
}
