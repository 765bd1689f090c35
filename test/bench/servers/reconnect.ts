/** `npm run bench reconnect`: how long a fleet takes to return after a restart of NATS, and what it does meanwhile. */
import { setTimeout as sleep } from 'node:timers/promises';
import { latestRelease } from '../../project/released/sources.js';
import { readOptions } from '../../support/options.js';
import { eventually } from '../../support/wait.js';
import { cpuMsOf, patienceMs } from '../fleet/common.js';
import { prepareFleet } from './quorate-fleet.js';

const given = readOptions(
  {
    command: 'npm run bench reconnect',
    purpose: 'The time until all routers are live again after a restart of NATS, with default settings.',
    examples: [[`--systems this,${latestRelease} --routers 2500,5000`, 'beside the latest release']],
  },
  {
    systems: { type: 'string', default: 'this', describe: '`this`, releases or commits' },
    routers: { type: 'string', default: '2500,5000,10000', describe: 'sizes of the fleet' },
    rounds: { type: 'string', number: 'whole', default: '1', describe: 'restarts of each fleet' },
    'equal-priority': { type: 'boolean', default: false, describe: 'routers compete with the servers for processors' },
    'down-ms': { type: 'string', number: 'whole', default: '1000', describe: 'time for which NATS is stopped' },
  },
);
/** Longer than the interval of heartbeats, so that the first ones count as part of the return. */
const settleMs = 7_000;

type Running = Awaited<ReturnType<typeof prepareFleet>>;

async function restart({ cluster: { nats }, fleet, controllerPids, term }: Running): Promise<readonly string[]> {
  const [before, termBefore, cpuBefore] = [await fleet.report(), await term(), cpuMsOf(controllerPids)];
  await fleet.mark();
  await nats.stop();
  await sleep(Number(given['down-ms']));
  await nats.restart();
  const beganAtMs = performance.now();
  await eventually(async () => (await fleet.returned()) === fleet.routers, {
    what: 'all routers to return',
    timeoutMs: patienceMs,
    intervalMs: 500,
  });
  const tookMs = performance.now() - beganAtMs;
  await sleep(settleMs);
  const after = await fleet.report();
  const server = (await (await fetch(`${nats.monitorUrl}/varz`)).json()) as { total_connections: number };
  const counted = (name: string): number => (after.counters[name] ?? 0) - (before.counters[name] ?? 0);
  const times = [tookMs, cpuMsOf([...controllerPids, nats.pid]) - cpuBefore, after.cpuMs - before.cpuMs];
  const counts = [server.total_connections, counted('hellos'), counted('resyncs'), (await term()) - termBefore];
  return [...times.map((ms) => (ms / 1_000).toFixed(1)), ...counts.map(String)];
}

console.log(
  "| system | routers | return, s | servers' CPU, s | routers' CPU, s | connections | hellos | reloads | elections |",
);
console.log(`| --- |${' ---: |'.repeat(8)}`);
for (const name of given.systems.split(','))
  for (const routers of given.routers.split(',').map(Number)) {
    const sizes = { routers, processes: 2, rounds: Number(given.rounds) };
    const running = await prepareFleet(name, { ...sizes, hasLowPriority: !given['equal-priority'] });
    await running.fleet.start(patienceMs);
    await sleep(settleMs);
    for (let round = 0; round < sizes.rounds; round += 1)
      console.log(`| ${[name, routers, ...(await restart(running))].join(' | ')} |`);
    await running.end();
  }
