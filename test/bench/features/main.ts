/** `npm run bench features`: each feature through each of its interfaces, on a fleet and on one of ten times its size. */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import { readOptions } from '../../support/options.js';
import { seededRandom } from '../../support/random.js';
import { startScene } from '../folders/scene.js';
import {
  browseConsole,
  driveAgent,
  operateByCommands,
  readByCommands,
  requestByClient,
  setUp,
  writeByCommands,
} from './jobs.js';
import { type Measured, Meter } from './meter.js';

const given = readOptions(
  {
    command: 'npm run bench features',
    purpose: 'The CPU time and the peak memory of each feature, and how they grow with the fleet.',
    examples: [['--sites 20', 'a quick look']],
  },
  {
    sites: { type: 'string', number: 'whole', default: '100', describe: 'of the small fleet' },
    seed: { type: 'string', number: 'whole', describe: 'of the files; by default a new one' },
    profile: { type: 'string', describe: "a folder for CPU profiles of the large fleet's commands" },
  },
);
const seed = Number(given.seed ?? randomInt(2 ** 31));
const factor = 10;

async function measureFleet(sites: number, profiles?: string): Promise<readonly Measured[]> {
  const scene = await startScene();
  const bench = { ...scene, meter: new Meter(scene, profiles), random: seededRandom(seed), sites };
  await setUp(bench);
  const fleet = await scene.startRouters(sites, ['site.v1', 'shared.v1']);
  const agent = await scene.startAgent('agent', {
    folder: path.join(scene.cwd, 'site.d'),
    check: 'echo "valid at $(date +%N)"',
  });
  await scene.quorate('apply -f fleet --applyset fleet --wait --wait-timeout 10m');
  await writeByCommands(bench);
  await driveAgent(bench, agent);
  await requestByClient(bench);
  await readByCommands(bench);
  await browseConsole(bench);
  await operateByCommands(bench);
  await Promise.all([agent.stop(), fleet.end()]);
  await scene.cluster.end();
  return bench.meter.measured;
}

const sites = Number(given.sites);
const [small, large] = [await measureFleet(sites), await measureFleet(factor * sites, given.profile)];
const row = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
console.log(`${sites} and ${factor * sites} sites, seed ${seed}. The leader's time includes its routine work.\n`);
row(['through', 'job', 'CPU, ms', 'growth', 'peak, MB', "leader's CPU, ms", 'growth', 'elapsed, ms']);
row(['---', '---', ...Array(6).fill('---:')]);
for (const [at, one] of small.entries()) {
  const other = large[at] ?? one;
  const both = (key: 'cpuMs' | 'peakMb' | 'leaderCpuMs' | 'tookMs') =>
    `${Math.round(one[key])} → ${Math.round(other[key])}`;
  // The kernel counts in steps of 10 ms.
  const growth = (key: 'cpuMs' | 'leaderCpuMs') => (other[key] / Math.max(10, one[key])).toFixed(1);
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
