/**
 * `npm run bench rollout`: measures the time that a rollout in three stages takes beyond its bake times. The routers
 * are real router clients, each with its own NATS connection, on the controllers' machine. They share one config, which
 * they take through `onConfig` and apply at once.
 */
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { eventually } from '../support/wait.js';
import { costOf } from './costs.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench rollout',
    purpose: 'How long a rollout in three stages takes beyond its bake times.',
    examples: [['--routers 50 --rounds 2', 'a quick look']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '1000', describe: 'simulated routers' },
    processes: { type: 'string', number: 'whole', default: '2', describe: 'in which they run' },
    rounds: { type: 'string', number: 'whole', default: '5', describe: 'rollouts, of which the median counts' },
    'bake-seconds': { type: 'string', number: 'whole', default: '2', describe: 'the bake time of each stage' },
  },
);
const routers = Number(given.routers);
const bakeMs = Number(given['bake-seconds']) * 1_000;
const stages = ['1', '25%', '100%'];
const configType = 'web.v1';
const patienceMs = 600_000;
/** Pause before each rollout. It is longer than a router's pause between reports, so that all routers are idle. */
const restMs = 6_000;
const createdAtOnce = 100;

const cluster = await startCluster({ timing: 'shipped' });

async function createModel(): Promise<void> {
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    cluster.api.request('model.create', { kind, id, name: id, spec }, { timeoutMs: patienceMs });
  const isEnabled = async () =>
    (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('staged-rollouts');
  await eventually(isEnabled, { what: 'the feature staged-rollouts' });
  await create('configType', configType, { schema: { type: 'object' } });
  await create('config', 'web', { type: configType, data: { round: 0 } });
  const ids = Array.from({ length: routers }, (_, index) => fleetRouterId(index));
  for (let from = 0; from < routers; from += createdAtOnce)
    await Promise.all(ids.slice(from, from + createdAtOnce).map((id) => create('router', id, { configs: ['web'] })));
}

const quorate = (...words: readonly string[]) => outputOf(quorateOn(cluster, { timeoutMs: patienceMs })(...words));

/** Returns the time beyond the bake times, from the command's planning to its last line. */
async function rollOut(round: number): Promise<number> {
  const staging = ['--stages', stages.join(','), '--bake', `${bakeMs}ms`];
  const startedAt = performance.now();
  const output = await quorate('model', 'update', 'config', 'web', '--set', `data.round=${round}`, ...staging);
  const tookMs = performance.now() - startedAt;
  for (const expected of [`stage ${stages.length} of ${stages.length}`, `${routers.toLocaleString('en')} applied`])
    if (!output.includes(expected)) throw new Error(`expected ${expected}:\n${output}`);
  return tookMs - stages.length * bakeMs;
}

await createModel();
const fleet = createFleet({
  cluster: cluster.name,
  servers: [cluster.natsUrl],
  routers,
  processes: Number(given.processes),
  scope: 'own',
  configType,
});
await fleet.start(patienceMs);
const leaderPid = cluster.node(await cluster.leader()).process?.pid ?? 0;
const cpuMs = async () => ({ leader: costOf(leaderPid).cpuMs, routers: (await fleet.report()).cpuMs });
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

console.log(`${routers} routers, 3 controllers; load of the machine ${loadavg()[0]?.toFixed(1)}`);
console.log(`stages ${stages.join(',')}, with a bake time of ${seconds(bakeMs)} each`);
const extraMs: number[] = [];
for (let round = 1; round <= Number(given.rounds); round += 1) {
  await sleep(restMs);
  const before = await cpuMs();
  const ms = await rollOut(round);
  const after = await cpuMs();
  extraMs.push(ms);
  const spent = `leader ${seconds(after.leader - before.leader)}, all routers ${seconds(after.routers - before.routers)}`;
  console.log(`  round ${round}: ${seconds(ms)}; CPU time: ${spent}`);
}
const range = `${seconds(Math.min(...extraMs))} to ${seconds(Math.max(...extraMs))}`;
console.log(`beyond the bake times: median ${seconds(median(extraMs))} (${range})`);
await fleet.end();
await cluster.end();
