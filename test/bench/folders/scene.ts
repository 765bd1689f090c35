/** A cluster of three controllers, and a working directory with a fleet's files. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { allRouters } from '../../../console/client/read-routers.js';
import { outputOf, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { createFleet } from '../../support/fleet.js';
import { runQuorate, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { longestTurnMs } from '../turns.js';

export const timeoutMs = 900_000;
export const typeLine = '- { kind: configType, name: web.v1, spec: { schema: {} } }';

export const configLine = (name: string, value: string): string =>
  `- { kind: config, id: ${name}, name: ${name}, spec: { type: web.v1, data: { files: ${value} } } }`;

export const routerLine = (id: string, config: string): string =>
  `- { kind: router, name: ${id}, spec: { configs: [${config}] } }`;

/** A text of 1,000 bytes. */
export const textOf = (file: number | string): string =>
  Array.from({ length: 25 }, (_, line) => `allow 10.${file}.${line}.0/24;`.padEnd(39, ' ')).join('\n');

export type Scene = Awaited<ReturnType<typeof startScene>>;

/** @param env further variables of the controllers */
export async function startScene(env: Readonly<Record<string, string>> = {}) {
  const cwd = temporaryDirectory('folders');
  const cluster = await startCluster({ timing: 'shipped', natsConfig: 'http: "127.0.0.1:-1"', env });
  const status = () => cluster.api.request('status.get', {}, { node: 'leader' });
  await eventually(async () => (await status()).gates.includes('contents'), { what: 'the gate `contents`' });
  const countCurrent = async (): Promise<number> =>
    (await allRouters(cluster.api, { verdicts: true })).filter(({ online, notCurrent }) => online && !notCurrent)
      .length;
  const write = (name: string, text: string | Uint8Array): void => {
    mkdirSync(path.dirname(path.join(cwd, name)), { recursive: true });
    writeFileSync(path.join(cwd, name), text);
  };
  return {
    cwd,
    cluster,
    status,
    write,
    quorate: (line: string) => outputOf(quorateOn(cluster, { call: runQuorate, cwd, timeoutMs })(line)),
    async startAgent(id: string, rule: Record<string, string>) {
      const commands = { field: 'files', reload: 'true', health: 'true', probation: '1s' };
      const apply = { 'web.v1': { ...commands, ...rule } };
      write(`${id}.json`, JSON.stringify({ router: { id, dataDir: `${id}.data`, apply } }));
      const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name, '--scope', 'own'];
      const agent = await startQuorate(['router', '--config', `${id}.json`, ...target], { cwd });
      await agent.waitForLog('and reloaded', timeoutMs);
      return agent;
    },
    /** The bytes that all simulated routers have received and sent. */
    async routerBytes() {
      const answer = await fetch(`${cluster.nats.monitorUrl}/connz?limit=100000`);
      const { connections } = (await answer.json()) as {
        connections: { name?: string; in_bytes: number; out_bytes: number }[];
      };
      const own = connections.filter(({ name }) => name?.includes('router-'));
      const sum = (key: 'in_bytes' | 'out_bytes') => own.reduce((all, each) => all + each[key], 0);
      return { received: sum('out_bytes'), sent: sum('in_bytes') };
    },
    async startRouters(routers: number, configType: string | readonly string[] = 'web.v1') {
      const options = { routers, processes: 2, scope: 'own', configType, hasLowPriority: true } as const;
      const fleet = createFleet({ cluster: cluster.name, servers: [cluster.natsUrl], ...options });
      // Each router tests a config over a new connection. If all do so at once in two processes, some time out.
      await fleet.start(timeoutMs, (started) =>
        eventually(async () => (await countCurrent()) >= started, {
          what: `${started} routers to run their configs`,
          timeoutMs,
          intervalMs: 1_000,
        }),
      );
      return fleet;
    },
    /** Describes how long the work takes, and what it does to the leader. */
    async timed(work: () => Promise<unknown>): Promise<string> {
      const [leader, term, atMs] = [await cluster.leader(), (await status()).raft?.term ?? 0, performance.now()];
      const longest = await longestTurnMs(cluster, leader, work());
      const seconds = ((performance.now() - atMs) / 1_000).toFixed(1);
      return `${seconds} s; the leader's longest turn: ${longest} ms; elections: ${((await status()).raft?.term ?? 0) - term}`;
    },
  };
}
