/** `npm run bench folders`: one changed line in a large folder, in three stages, and the cost of such a folder to an agent. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { runQuorate, startQuorate } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { costOf, cpuMsWithChildren } from './costs.js';
import { longestTurnMs } from './turns.js';

const given = readOptions(
  {
    command: 'npm run bench folders',
    purpose:
      'What one changed line in a folder of 200 files and 200 KB costs, what the folder costs an idle agent, and what a change among 1,000 files costs one.',
    examples: [['--routers 50 --idle-seconds 10', 'a quick look']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '1000', describe: 'simulated routers' },
    'idle-seconds': { type: 'string', number: 'whole', default: '120', describe: 'how long the agents are watched' },
  },
);
const routers = Number(given.routers);
const timeoutMs = 600_000;
const cwd = temporaryDirectory('folders');
const cluster = await startCluster({ timing: 'shipped' });
const quorate = (line: string) => outputOf(quorateOn(cluster, { call: runQuorate, cwd, timeoutMs })(line));
const write = (name: string, text: string): void => {
  mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true });
  writeFileSync(path.join(cwd, name), text);
};

const textOf = (file: number): string =>
  Array.from({ length: 25 }, (_, line) => `allow 10.${file}.${line}.0/24;`.padEnd(39, ' ')).join('\n');
for (let file = 0; file < 200; file += 1) write(`fleet/conf.d/${file}.conf`, textOf(file));
const ids = [...Array.from({ length: routers }, (_, at) => fleetRouterId(at)), 'folder'];
write(
  'fleet/all.yaml',
  [
    '- { kind: configType, name: web.v1, spec: { schema: {} } }',
    '- { kind: config, name: web, spec: { type: web.v1, data: { files: !folder conf.d } } }',
    '- { kind: config, name: one, spec: { type: web.v1, data: { files: !file conf.d/0.conf } } }',
    '- { kind: router, name: file, spec: { configs: [one] } }',
    ...ids.map((id) => `- { kind: router, name: ${id}, spec: { configs: [web] } }`),
  ].join('\n'),
);
await quorate('apply -f fleet');

const agents: Awaited<ReturnType<typeof startQuorate>>[] = [];
for (const id of ['file', 'folder']) {
  const rule = { [id]: path.join(cwd, `${id}.d`), field: 'files', reload: 'true', health: 'true', probation: '1s' };
  write(`${id}.json`, JSON.stringify({ router: { id, dataDir: `${id}.data`, apply: { 'web.v1': rule } } }));
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name, '--scope', 'own'];
  agents.push(await startQuorate(['router', '--config', `${id}.json`, ...target], { cwd }));
}
for (const agent of agents) await agent.waitForLog('and reloaded', timeoutMs);
await sleep(15_000);
const idleFrom = agents.map(({ pid }) => costOf(pid).cpuMs);
await sleep(Number(given['idle-seconds']) * 1_000);
const [ofFile, ofFolder] = agents.map(({ pid }, at) => Math.round(costOf(pid).cpuMs - (idleFrom[at] ?? 0)));
console.log(`an idle agent in ${given['idle-seconds']} s: ${ofFile} ms with one file, ${ofFolder} ms with the folder`);
for (const agent of agents) await agent.stop();

await measureLargeFolder();

async function measureLargeFolder(): Promise<void> {
  const writeFiles = (count: number, version: number): void => {
    for (let file = 0; file < count; file += 1)
      write(`large/conf.d/${file}.conf`, `${textOf(file).slice(0, 190)} ${version}`);
  };
  const config = '- { kind: config, name: large, spec: { type: web.v1, data: { files: !folder conf.d } } }';
  write('large/all.yaml', `${config}\n- { kind: router, name: large, spec: { configs: [large] } }`);
  writeFiles(1_000, 0);
  await quorate('apply -f large');
  const rule = {
    folder: path.join(cwd, 'large.d'),
    field: 'files',
    check: 'true',
    reload: 'true',
    health: 'true',
    probation: '1s',
  };
  write('large.json', JSON.stringify({ router: { id: 'large', dataDir: 'large.data', apply: { 'web.v1': rule } } }));
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name, '--scope', 'own'];
  const agent = await startQuorate(['router', '--config', 'large.json', ...target], { cwd });
  await agent.waitForLog('and reloaded', timeoutMs);
  await sleep(5_000);
  let version = 0;
  for (const count of [1, 1_000]) {
    const costs: number[] = [];
    while (costs.length < 5) {
      const before = cpuMsWithChildren(agent.pid);
      writeFiles(count, ++version);
      await quorate('apply -f large --wait');
      // The end of the probation is part of the cost.
      await sleep(3_000);
      costs.push(cpuMsWithChildren(agent.pid) - before);
    }
    const median = costs.toSorted((one, other) => one - other)[2];
    console.log(`${count} changed of 1,000 files: ${median} ms of CPU time for the agent and its commands (${costs})`);
  }
  await agent.stop();
}

const servers = [cluster.natsUrl];
const options = { routers, processes: 2, scope: 'own', configType: 'web.v1', hasLowPriority: true } as const;
const fleet = createFleet({ cluster: cluster.name, servers, ...options });
await fleet.start(timeoutMs);
const leader = await cluster.leader();
const term = async () => (await cluster.api.request('status.get', {}, { node: 'leader' })).raft?.term ?? 0;
const sentBytes = () => Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${cluster.nats.pid}/io`, 'utf8'))?.[1]);
write('fleet/conf.d/7.conf', textOf(7).replace('allow', 'deny'));
const before = { term: await term(), bytes: sentBytes(), atMs: performance.now() };
const longest = await longestTurnMs(cluster, leader, quorate('apply -f fleet --stages 1,25%,100% --bake 1s'));
const [seconds, bytes] = [(performance.now() - before.atMs) / 1_000, (sentBytes() - before.bytes) / routers];
console.log(
  `${routers} routers: ${seconds.toFixed(1)} s with 3 s of bake time, ${Math.round(bytes / 1_000)} KB for each`,
);
console.log(`the leader's longest turn: ${longest} ms; elections: ${(await term()) - before.term}`);
await fleet.end();
await cluster.end();
