/**
 * `npm run bench wait`: measures how long `--wait` takes with many routers that apply each change at once, and the CPU
 * time that their reports use while nothing changes. The routers are real router clients, each with its own NATS
 * connection, on the controllers' machine.
 */
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { callQuorate } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, type Fleet } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { runQuorate } from '../support/process.js';
import { costOf } from './costs.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench wait',
    purpose: 'How long a write with --wait takes, and the idle cost of routers with and without reports.',
    examples: [['--routers 50 --idle-seconds 5', 'a quick look']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '1000', describe: 'simulated routers' },
    processes: { type: 'string', number: 'whole', default: '2', describe: 'in which they run' },
    rounds: { type: 'string', number: 'whole', default: '10', describe: 'writes of each kind' },
    'idle-seconds': { type: 'string', number: 'any', default: '30', describe: 'in which nothing happens' },
  },
);
const routers = Number(given.routers);
const patienceMs = 600_000;
/** Pause before each write. It is longer than a router's pause between reports, so that all routers are idle. */
const restMs = 1_500;
/**
 * Delay before idle CPU time is measured, which excludes the first heartbeats and the comparison of the routers'
 * models.
 */
const warmUpMs = 6_000;

const cluster = await startCluster({ timing: 'shipped' });
await cluster.api.request('model.create', { kind: 'service', id: 'web', name: 'web' });
let round = 0;

/** Median and maximum of a write's duration. */
async function timeWrites(run: typeof callQuorate, flags: readonly string[], expected: string): Promise<string> {
  const tookMs: number[] = [];
  while (tookMs.length < Number(given.rounds)) {
    await sleep(restMs);
    round += 1;
    const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
    const startedAt = performance.now();
    const { code, stdout, stderr } = await run([
      'model',
      'update',
      'service',
      'web',
      '--tag',
      `round=${round}`,
      ...flags,
      ...where,
    ]);
    tookMs.push(performance.now() - startedAt);
    if (code !== 0 || !stdout.includes(expected)) throw new Error(`expected ${expected}:\n${stdout}${stderr}`);
  }
  return `median ${Math.round(median(tookMs))} ms, slowest ${Math.round(Math.max(...tookMs))} ms`;
}

async function idleCost(fleet: Fleet): Promise<string> {
  const pid = cluster.node(await cluster.leader()).process?.pid ?? 0;
  const seconds = Number(given['idle-seconds']);
  await sleep(warmUpMs);
  const [leader, { cpuMs }] = [costOf(pid), await fleet.report()];
  await sleep(seconds * 1_000);
  const share = (ms: number): string => `${(ms / seconds / 10).toFixed(1)} %`;
  return `leader ${share(costOf(pid).cpuMs - leader.cpuMs)}, all routers ${share((await fleet.report()).cpuMs - cpuMs)} of a core`;
}

console.log(`${routers} routers, 3 controllers; load of the machine ${loadavg()[0]?.toFixed(1)}`);
for (const reports of [false, true]) {
  const processes = Number(given.processes);
  const fleet = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], routers, processes, reports });
  await fleet.start(patienceMs);
  const outcome = `${routers.toLocaleString('en')} ${reports ? 'applied' : 'received'}`;
  console.log(reports ? 'routers that report' : 'routers that do not report');
  console.log(`  idle:                        ${await idleCost(fleet)}`);
  console.log(`  write and wait:              ${await timeWrites(callQuorate, ['--wait'], outcome)}`);
  if (reports) {
    console.log(`  with the command's start:    ${await timeWrites(runQuorate, ['--wait'], outcome)}`);
    console.log(`  the same with --no-wait:     ${await timeWrites(runQuorate, ['--no-wait'], 'updated')}`);
  }
  await fleet.end();
}
await cluster.end();
