/**
 * `npm run bench servers`: the CPU time that the servers spend on a fleet. Routers and watchers are not counted, because
 * in a real fleet each has its own processor. The cost of a change is what it adds to the cost of being idle.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { latestRelease } from '../../project/released/sources.js';
import { toolPath } from '../../support/checkout.js';
import { readOptions } from '../../support/options.js';
import { cpuMsOf, forEachInFlight, patienceMs, quantile } from '../fleet/common.js';
import { routerIds, type Side, sharedId } from '../sites/common.js';
import { startEtcdSide } from '../sites/etcd-side.js';
import { sideOf } from '../sites/quorate-side.js';
import { prepareFleet } from './quorate-fleet.js';

const given = readOptions(
  {
    command: 'npm run bench servers',
    purpose: 'The CPU time of controllers and NATS, idle and for changes, beside etcd and a release.',
    examples: [['--systems this,etcd --reports', 'with routers that report each applied change']],
  },
  {
    systems: { type: 'string', default: `this,${latestRelease},etcd`, describe: '`this`, `etcd`, releases or commits' },
    routers: { type: 'string', number: 'whole', default: '1000', describe: 'size of the fleet' },
    rounds: { type: 'string', number: 'whole', default: '3', describe: 'of each measurement; the median counts' },
    reports: { type: 'boolean', default: false, describe: 'routers report each change that they have applied' },
  },
);
const sizes = { routers: Number(given.routers), processes: 2, rounds: Number(given.rounds) };
/** Two intervals of the routers' heartbeats. */
const windowMs = 10_000;
/** After this time, every router has reported its new position. */
const settleMs = 6_000;

interface System {
  readonly side: Side;
  readonly pids: readonly number[];
  end(): Promise<void>;
}

async function start(name: string): Promise<System> {
  if (name === 'etcd') return startEtcdSide(toolPath('etcd'), sizes);
  const { cluster, fleet, controllerPids, end } = await prepareFleet(name, sizes);
  await fleet.start(patienceMs);
  if (given.reports) await fleet.startReports();
  return { side: sideOf(cluster, fleet), pids: [...controllerPids, cluster.nats.pid], end };
}

async function measure({ side, pids }: System): Promise<readonly number[]> {
  let serial = 0;
  /** Changes these configs `times` times at an even pace, and waits until each router has each change. */
  async function change(ids: readonly string[], times: number, withinMs: number): Promise<void> {
    for (let made = 0; made < times; made += 1) {
      const round = `round-${++serial}`;
      const write = () => forEachInFlight(ids, (id) => side.write(id, round));
      await Promise.all([side.delaysOf(write, round), sleep(withinMs / times)]);
    }
  }
  async function spentOn(what: string, work: () => Promise<void>) {
    const [before, beganAtMs] = [pids.map((pid) => cpuMsOf([pid])), performance.now()];
    await work();
    const each = pids.map((pid, at) => cpuMsOf([pid]) - (before[at] ?? 0));
    console.error(`  ${what}: ${each.join(' + ')} ms`);
    return { cpuMs: each.reduce((sum, ms) => sum + ms), elapsedMs: performance.now() - beganAtMs };
  }
  async function round(): Promise<readonly number[]> {
    const idle = await spentOn('idle', () => sleep(windowMs));
    const idleShare = idle.cpuMs / idle.elapsedMs;
    async function costOfOne(what: string, ids: readonly string[], times: number): Promise<number> {
      const { cpuMs, elapsedMs } = await spentOn(what, () => change(ids, times, windowMs).then(() => sleep(settleMs)));
      return (cpuMs - idleShare * elapsedMs) / times;
    }
    return [idleShare * 60, await costOfOne('shared', [sharedId], 20), await costOfOne('own', routerIds(sizes), 5)];
  }
  // The compiler's work in a young process is not a cost of the change.
  await change(routerIds(sizes), 8, 0);
  await sleep(settleMs);
  const rounds: (readonly number[])[] = [];
  while (rounds.length < sizes.rounds) rounds.push(await round());
  return [0, 1, 2].map((at) =>
    quantile(
      rounds.map((figures) => figures[at] ?? Number.NaN),
      0.5,
    ),
  );
}

const table = [
  '| system | an idle minute, s | one shared change, ms | all own configs, ms |',
  '| --- | ---: | ---: | ---: |',
];
for (const name of given.systems.split(',')) {
  console.error(name);
  const system = await start(name);
  table.push(`| ${name} | ${(await measure(system)).map((figure) => figure.toFixed(1)).join(' | ')} |`);
  await system.end();
}
console.log(table.join('\n'));
