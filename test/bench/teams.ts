/**
 * `npm run bench teams`: each team commits a change of its own program, and leaves the rollout waiting for the windows of three
 * regions. The routers are real router clients on the controllers' machine.
 */

import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { wallTimeAt } from '../../messaging/util/time-zone.js';
import { outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';
import { costOf } from './costs.js';

const given = readOptions(
  {
    command: 'npm run bench teams',
    purpose: 'What rollouts that wait for windows cost the commands and the leader.',
    examples: [['--routers 30 --teams 2 --seconds 1', 'a quick look']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '300', describe: 'simulated routers' },
    teams: { type: 'string', number: 'whole', default: '8', describe: 'rollouts at once' },
    seconds: {
      type: 'string',
      number: 'whole',
      default: '15',
      describe: "for which the leader's CPU time is measured",
    },
  },
);
const routers = Number(given.routers);
const teams = Array.from({ length: Number(given.teams) }, (_, at) => `team${at}`);
const patienceMs = 600_000;
const file = join(temporaryDirectory('teams'), 'fleet.json');
const windows = ['Europe/Berlin', 'Asia/Kolkata', 'America/Chicago'].map((zone, at) => {
  const timeIn = (hours: number) =>
    new Date(wallTimeAt(zone, Date.now() + hours * 3_600_000)).toISOString().slice(11, 16);
  return `${timeIn(3 + 3 * at)}-${timeIn(5 + 3 * at)} ${zone}`;
});

/** The first `changed` teams have new data. One router has no window, and is the canary. */
function commit(changed: number): void {
  const entities = [
    ...teams.flatMap((name, at) => [
      { kind: 'configType', name: `${name}.v1`, spec: { schema: {} } },
      { kind: 'config', name, spec: { type: `${name}.v1`, data: { isNew: at < changed } } },
    ]),
    ...Array.from({ length: routers }, (_, at) => {
      const [id, window] = [fleetRouterId(at), at > 0 ? windows[at % windows.length] : undefined];
      return { kind: 'router', id, name: id, spec: { configs: teams, window } };
    }),
  ];
  writeFileSync(file, JSON.stringify(entities));
}

const cluster = await startCluster({ timing: 'shipped' });

async function secondsOf(line: string): Promise<string> {
  const startedAt = performance.now();
  await outputOf(quorateOn(cluster, { timeoutMs: patienceMs })(line));
  return `${((performance.now() - startedAt) / 1_000).toFixed(2)} s`;
}

async function leaderLoad(): Promise<string> {
  const pid = cluster.node(await cluster.leader()).process?.pid ?? 0;
  const before = costOf(pid).cpuMs;
  await sleep(Number(given.seconds) * 1_000);
  return `${((costOf(pid).cpuMs - before) / Number(given.seconds) / 10).toFixed(1)}% of a core`;
}

const isEnabled = async () =>
  (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('windows');
await eventually(isEnabled, { what: 'the feature windows' });
commit(0);
await secondsOf(`apply -f ${file} --stages none --wait=no`);
const configType = teams.map((name) => `${name}.v1`);
const fleet = createFleet({
  cluster: cluster.name,
  servers: [cluster.natsUrl],
  routers,
  processes: 2,
  scope: 'own',
  configType,
});
await fleet.start(patienceMs);
await secondsOf(`apply -f ${file} --wait`);
console.log(`${routers} routers, 3 controllers; load of the machine ${loadavg()[0]?.toFixed(1)}`);
console.log(`no rollout: leader ${await leaderLoad()}`);
for (let count = 1; count <= teams.length; count += 1) {
  commit(count);
  const dryRun = await secondsOf(`apply -f ${file} --dry-run`);
  const apply = await secondsOf(`apply -f ${file} --stages 1,25%,100% --bake 1s`);
  const load = count <= 2 || count === teams.length ? `; leader ${await leaderLoad()}` : '';
  console.log(`rollout ${count}: dry run ${dryRun}; apply, with a bake time of 1 s, ${apply}${load}`);
}

await fleet.end();
await cluster.end();
