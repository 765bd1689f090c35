/** `npm run bench features`: each feature through each of its interfaces, on a fleet and on one of ten times its size. */
import { randomInt } from 'node:crypto';
import { readOptions, refuse } from '../../support/options.js';
import { measureFleet } from './fleet.js';
import { hostsRefused, measureHosts } from './hosts.js';
import { measureKeys } from './keys.js';
import type { Measured, Run } from './meter.js';

const usage = {
  command: 'npm run bench features',
  purpose: 'The CPU time and the peak memory of each feature, and how they grow with the fleet.',
  examples: [['--sites 20 --only fleet', 'a quick look']],
} as const;
const given = readOptions(usage, {
  sites: { type: 'string', number: 'whole', default: '100', describe: 'of the small fleet' },
  seed: { type: 'string', number: 'whole', describe: 'of the files; by default a new one' },
  only: { type: 'string', default: 'fleet,keys,hosts', describe: 'parts to run' },
  profile: { type: 'string', describe: "a folder for CPU profiles of the large fleet's commands and controllers" },
});
const seed = Number(given.seed ?? randomInt(2 ** 31));
const factor = 10;
/** One interval of the routers' heartbeats, so that each repeated job includes the same routine work. */
const repeatMs = 5_000;
const parts = new Map([
  ['fleet', measureFleet],
  ['keys', measureKeys],
  ['hosts', measureHosts],
]);
const chosen = given.only.split(',').map((name) => parts.get(name) ?? refuse(usage, `there is no part "${name}"`));
const refused = chosen.includes(measureHosts) ? hostsRefused() : null;
if (refused !== null) refuse(usage, `the part "hosts" ${refused}; leave it out with --only fleet,keys`);

async function measure(
  part: (run: Run) => Promise<void>,
  sites: number,
  profiles?: string,
): Promise<readonly Measured[]> {
  const all: Measured[] = [];
  const record = (one: Measured): void => {
    all.push(one);
    console.error(`${sites} sites, ${one.through}, ${one.job}: ${Math.round(one.tookMs)} ms`);
  };
  await part({ sites, seed, repeatMs, profiles, record });
  return all;
}

const sites = Number(given.sites);
const row = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
console.log(
  `${sites} and ${factor * sites} sites, seed ${seed}. The leader's routine work is subtracted from its time.\n`,
);
row(['through', 'job', 'CPU, ms', 'growth', 'peak, MB', "leader's CPU, ms", 'growth', 'elapsed, ms']);
row(['---', '---', ...Array(6).fill('---:')]);
for (const part of chosen) {
  const [small, large] = [await measure(part, sites), await measure(part, factor * sites, given.profile)];
  for (const [at, one] of small.entries()) compare(one, large[at] ?? one);
}

function compare(one: Measured, other: Measured): void {
  const shown = (figure: number): string => figure.toFixed(figure < 10 ? 1 : 0);
  const both = (key: 'cpuMs' | 'peakMb' | 'leaderCpuMs' | 'tookMs') =>
    Number.isNaN(one[key] + other[key]) ? '' : `${shown(one[key])} → ${shown(other[key])}`;
  // The kernel counts in steps of 10 ms.
  const growth = (key: 'cpuMs' | 'leaderCpuMs') =>
    Number.isNaN(one[key] + other[key]) ? '' : (other[key] / Math.max(10 / one.runs, one[key])).toFixed(1);
  row([
    one.through,
    one.job,
    both('cpuMs'),
    growth('cpuMs'),
    both('peakMb'),
    both('leaderCpuMs'),
    growth('leaderCpuMs'),
    both('tookMs'),
  ]);
}
