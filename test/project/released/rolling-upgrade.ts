/**
 * Upgrades three real controllers and one of two real agents from an older build, one process at a time, while clients
 * write. The gate runs this for the latest release, and `npm run faults upgrade` for any commit.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { hasBaseline } from '../../../messaging/wire/feature-gates.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { type Acknowledged, type Load, startLoad } from '../../support/load.js';
import { quorateMain, type RunningProcess, runProcess, startProcess, wholeLines } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 120_000;
const writesPerStep = 20;
const controllers = ['n1', 'n2', 'n3'];

interface Agent {
  /** Stops the agent if it runs, and starts it with this main script. */
  restart(main: string): Promise<void>;
  /** The text of the file that its program has last loaded. */
  loaded(): string;
  log(): string;
  stop(): Promise<unknown>;
}

/** An agent whose rule writes the field `text` of its config to a file. */
function agentOf(cluster: TestCluster, id: string, scope: 'whole' | 'own'): Agent {
  const cwd = temporaryDirectory(id);
  const rule = { file: 'site.conf', field: 'text', reload: 'cp site.conf loaded.conf' };
  const router = { id, scope, dataDir: 'data', apply: { 'site.v1': rule } };
  writeFileSync(
    path.join(cwd, 'quorate.yaml'),
    JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }),
  );
  let running: RunningProcess | undefined;
  return {
    async restart(main) {
      await running?.stop();
      running = await startProcess(process.execPath, [main, 'router'], { name: id, cwd });
    },
    loaded: () => readFileSync(path.join(cwd, 'loaded.conf'), 'utf8'),
    log: () => wholeLines(running?.logs() ?? ''),
    stop: async () => running?.stop(),
  };
}

async function createSite({ api }: TestCluster, routers: readonly string[]): Promise<void> {
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  await create('configType', 'site.v1', { schema: { type: 'object' } });
  await create('config', 'site', { type: 'site.v1', data: { text: 'created' } });
  for (const id of routers) await create('router', id, { configs: ['site'] });
}

/** Changes the config with the command `main`, and waits until every agent has written and loaded it. */
async function deliver(cluster: TestCluster, main: string, agents: readonly Agent[], text: string): Promise<void> {
  await succeed(cluster, main, ['model', 'update', 'config', 'site', '--set', `data.text=${text}`, '--stages', 'none']);
  const loaded = () => agents.map((agent) => agent.loaded());
  await eventually(() => loaded().every((each) => each === text), {
    what: `both agents to load "${text}"`,
    timeoutMs,
    show: () => agents.map((agent) => agent.log().split('\n').slice(-5)),
  });
}

async function succeed({ natsUrl, name }: TestCluster, main: string, words: readonly string[]): Promise<true> {
  const args = [main, ...words, '--nats', natsUrl, '--cluster', name, '--timeout', '1m'];
  const { code, stdout, stderr } = await runProcess(process.execPath, args, { timeoutMs });
  assert.equal(code, 0, `${args.join(' ')} ended with ${code}:\n${stdout}${stderr}`);
  return true;
}

/** Every acknowledged write is on every member, and `agent` has logged each one once, in order. */
async function checkWrites(cluster: TestCluster, agent: Agent, { acknowledged, failures }: Load): Promise<void> {
  assert.deepEqual(failures, []);
  await cluster.agrees(timeoutMs);
  for (const member of controllers) {
    const held = new Set((await cluster.modelOf(member)).map(({ id }) => id));
    const lost = acknowledged.filter(({ id }) => !held.has(id));
    assert.deepEqual(lost, [], `${member} lacks ${lost.length} acknowledged writes`);
  }
  const logged = () =>
    agent
      .log()
      .split('\n')
      .filter((line) => /"service upgrade-\S+ created"/.test(line))
      .map((line) => (JSON.parse(line) as Acknowledged).index);
  const written = acknowledged.map(({ index }) => index).sort((one, other) => one - other);
  await eventually(() => logged().at(-1) === written.at(-1), { what: 'the last write to be logged', timeoutMs });
  assert.deepEqual(logged(), written);
}

export interface UpgradeOptions {
  /** Receives a line after each step. */
  readonly say: (line: string) => void;
  /** Also takes all controllers back and upgrades them again, unless the upgrade has raised a gate. */
  readonly takesAllBack?: boolean;
}

/**
 * @param dist the folder of the older build
 * @throws if a write fails or is lost, if the members differ, or if an agent misses a change
 */
export async function upgradeOneAtATime(dist: string, { say, takesAllBack }: UpgradeOptions): Promise<void> {
  const builds = { older: path.join(dist, 'packed', 'quorate.js'), newer: quorateMain };
  const cluster = await startCluster({ controllers: controllers.length, launch: { main: builds.older } });
  const gates = () => [...cluster.statuses().values()].map((status) => status.gates);
  await cluster.waitUntil(() => gates().every(hasBaseline), 'the gates of the older build', timeoutMs);
  const gatesBefore = gates().flat().length;
  await createSite(cluster, ['staying', 'upgraded']);
  const staying = agentOf(cluster, 'staying', 'whole');
  const upgraded = agentOf(cluster, 'upgraded', 'own');
  const agents = [staying, upgraded];
  await Promise.all(agents.map((agent) => agent.restart(builds.older)));
  await eventually(() => agents.every((agent) => agent.loaded() === 'created'), { what: 'the agents', timeoutMs });
  const load = startLoad(cluster.api, 2, { label: 'upgrade' });

  let steps = 0;
  /** After `change`, writes go on and reach both agents. The commands of the two builds take turns. */
  async function step(what: string, change: () => Promise<unknown>): Promise<void> {
    await change();
    await cluster.settles(timeoutMs);
    await load.progress(writesPerStep);
    steps += 1;
    await deliver(cluster, steps % 2 === 0 ? builds.older : builds.newer, agents, `step-${steps}`);
    say(what);
  }
  const run = (id: string, build: keyof typeof builds) =>
    step(`${id} runs the ${build} build`, () => cluster.restart(id, { main: builds[build] }));
  const followersFirst = async () => [...(await cluster.followers()), await cluster.leader(timeoutMs)];

  try {
    const [first = '', ...others] = await followersFirst();
    await run(first, 'newer');
    // As the leader, it writes entries that the older members must read, and so must its own older build.
    await step(`${first} leads`, () => cluster.transfer(first));
    for (const main of Object.values(builds))
      for (const command of ['status', 'members', 'verify'])
        await eventually(() => succeed(cluster, main, [command]), { what: `${command} to succeed`, timeoutMs });
    await run(first, 'older');
    await run(first, 'newer');
    await step('one agent runs the newer build', () => upgraded.restart(builds.newer));
    for (const id of others) await run(id, 'newer');
    if (takesAllBack === true && gates().flat().length === gatesBefore)
      for (const build of ['older', 'newer'] as const) for (const id of await followersFirst()) await run(id, build);
    await load.stop();
    await checkWrites(cluster, staying, load);
    say(`${load.acknowledged.length} writes are on all members, and reached the older agent once each, in order`);
  } finally {
    await Promise.all([load.stop(), ...agents.map((agent) => agent.stop()), cluster.end()]);
  }
}
