/**
 * `npm run faults upgrade`: mixes members, routers and commands of a released version with those of this one, in
 * simulated and real clusters.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { type Launch, startCluster, type TestCluster } from '../../support/cluster.js';
import { type Acknowledged, startLoad } from '../../support/load.js';
import { readOptions } from '../../support/options.js';
import { quorateMain, runProcess } from '../../support/process.js';
import { eventually } from '../../support/wait.js';
import { olderBuildOf } from './older-build.js';
import { checkOlderRouters } from './older-routers.js';

const { from, schedules } = readOptions(
  {
    command: 'npm run faults upgrade',
    purpose:
      'Builds a released version and runs it beside this one: simulated members that change their version at each start, then three real controllers that are upgraded one by one under writes, taken back, and upgraded again.',
    examples: [
      ['', 'from the first release; an hour of simulated time'],
      ['--from HEAD~5 --schedules 0', 'from another commit, with real processes only'],
    ],
  },
  {
    from: { type: 'string', default: 'd8a2f00', describe: 'the commit of the released version' },
    schedules: {
      type: 'string',
      number: 'whole',
      default: '3000',
      describe: 'simulated schedules; 3,000 make an hour',
    },
  },
);

const waitMs = 60_000;
const writesBetween = 20;

function expect(condition: boolean, what: string): void {
  if (!condition) throw new Error(what);
}

function simulated(dist: string): void {
  const main = path.join(checkoutRoot, 'dist', 'test', 'faults', 'simulator', 'main.js');
  const { status } = spawnSync(process.execPath, [main, '--seeds', schedules], {
    stdio: 'inherit',
    env: { ...process.env, QUORATE_TEST_OLD_BUILD: dist },
  });
  expect(status === 0, 'the simulation found a fault');
}

/** Each write is in the router's log once, in order. */
function checkRouter(cluster: TestCluster, router: string, acknowledged: readonly Acknowledged[]): void {
  const indexes = cluster
    .router(router)
    .logs()
    .split('\n')
    .filter((line) => /"service upgrade-\S+ created"/.test(line))
    .map((line) => (JSON.parse(line) as Acknowledged).index);
  expect(
    indexes.every((index, at) => at === 0 || index > (indexes[at - 1] ?? 0)),
    `${router} applied changes twice or out of order`,
  );
  const seen = new Set(indexes);
  const lost = acknowledged.filter(({ index }) => !seen.has(index));
  expect(lost.length === 0, `${router} lacks ${lost.length} changes, ${lost[0]?.id} among them`);
}

async function real(dist: string): Promise<void> {
  const older: Launch = { main: path.join(dist, 'packed', 'quorate.js') };
  const newer: Launch = { main: quorateMain };
  const cluster = await startCluster({ timing: 'shipped', controllers: 3, routers: 2, launch: older });
  const served = (): Promise<unknown> =>
    eventually(
      async () => {
        const { routers } = await cluster.api.request('routers.list', {}, { timeoutMs: waitMs });
        return routers.length === 2 && routers.every(({ online, inSync }) => online && inSync);
      },
      { what: 'both routers to be in sync', timeoutMs: waitMs },
    );
  await served();
  const load = startLoad(cluster.api, 2, { label: 'upgrade' });
  await load.progress(writesBetween);
  await cluster.restart('r1', newer);

  /**
   * Restarts `count` members with another build, in the order of docs/guides/upgrades.md: followers first, the leader last.
   */
  const change = async (launch: Launch, count: number): Promise<void> => {
    const isDone = new Set<string>();
    while (isDone.size < count) {
      const follower = (await cluster.followers()).find((id) => !isDone.has(id));
      const id = follower ?? (await cluster.leader(waitMs));
      if (isDone.has(id)) continue;
      isDone.add(id);
      await cluster.restart(id, launch);
      await cluster.settles(waitMs);
      await load.progress(writesBetween);
      await served();
    }
  };
  const commands = async (): Promise<void> => {
    for (const { main = '' } of [older, newer]) {
      const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
      for (const command of ['status', 'members', 'verify']) {
        const { code, stderr, stdout } = await runProcess(process.execPath, [main, command, ...where]);
        expect(code === 0, `${main} ${command} ended with ${code}: ${stderr}${stdout}`);
      }
    }
  };
  const protocolOf = (id: string): number => cluster.statuses().get(id)?.protocol.max ?? 0;

  const before = protocolOf('n1');
  await change(newer, 2);
  await commands();
  const after = Math.max(...['n1', 'n2', 'n3'].map(protocolOf));
  console.log(`two of three upgraded; protocol ${before} beside ${after}`);
  await change(older, 3);
  await commands();
  console.log('taken back');
  await change(newer, 3);
  await commands();
  console.log('all upgraded');
  if (after === before) {
    // No feature of the new version is in use, so a downgrade is still possible.
    await change(older, 3);
    await change(newer, 3);
    console.log('taken back, and upgraded again');
  }
  await load.stop();
  expect(load.failures.length === 0, `writes failed: ${load.failures[0]}`);
  await cluster.agrees(waitMs);
  await served();
  const acknowledged = new Set(load.acknowledged.map(({ id }) => id));
  for (const id of ['n1', 'n2', 'n3']) {
    const held = new Set((await cluster.modelOf(id)).map((entity) => entity.id));
    expect(
      [...acknowledged].every((each) => held.has(each)),
      `${id} lacks an acknowledged write`,
    );
  }
  checkRouter(cluster, 'r2', load.acknowledged);
  console.log(`${acknowledged.size} writes are on all members, and reached the older router once each, in order`);
  await cluster.end();
}

const dist = olderBuildOf(from);
if (schedules !== '0') simulated(dist);
await checkOlderRouters(dist);
await real(dist);
