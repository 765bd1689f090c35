/** `npm run bench folders`: one changed line in a large folder, in three stages, and the cost of that folder to an idle agent. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { runQuorate, startQuorate } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { costOf } from './costs.js';
import { longestTurnMs } from './turns.js';

const given = readOptions(
  {
    command: 'npm run bench folders',
    purpose:
      'What one changed line in a folder of 200 files and 200 KB costs, and what the folder costs an idle agent.',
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
