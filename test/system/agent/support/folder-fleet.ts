/** A fleet whose config `web` is a folder, and real agents that deliver it. */

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { formatPosition } from '../../../../messaging/wire/position.js';
import { productDefaults, quorateOn } from '../../../support/cli.js';
import type { TestCluster } from '../../../support/cluster.js';
import { quorateMain, type RunningProcess, startProcess } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { readTree, type Tree, writeTree } from '../../../support/trees.js';
import { eventually } from '../../../support/wait.js';

const timeoutMs = 120_000;

export async function folderFleet(cluster: TestCluster, ids: readonly string[]) {
  const here = temporaryDirectory('fleet');
  const at = (...names: readonly string[]): string => path.join(here, ...names);
  const quorate = quorateOn(cluster, { env: productDefaults, timeoutMs });
  const agents = new Map<string, RunningProcess>();
  const entities = [
    '- { kind: configType, name: web.v1, spec: { schema: {} } }',
    '- { kind: config, id: web, name: web, spec: { type: web.v1, data: { files: !folder conf.d } } }',
    ...ids.map((id) => `- { kind: router, name: ${id}, spec: { configs: [web] } }`),
  ];
  const hasGate = async () =>
    (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('contents');
  await eventually(hasGate, { what: 'the gate `contents`', timeoutMs });
  const routerOf = async (id: string) =>
    (await cluster.api.request('routers.list', {})).routers.find((each) => each.id === id);
  return {
    at,
    quorate,
    routerOf,
    async undoLast() {
      const { changes } = await cluster.api.request('model.history', { limit: 1 });
      return quorate('model', 'undo', ...changes.map(({ position }) => formatPosition(position)), '--yes');
    },
    apply(tree: Tree, ...flags: readonly string[]) {
      const fleet = temporaryDirectory('git');
      writeTree(fleet, { 'fleet.yaml': entities.join('\n') });
      writeTree(path.join(fleet, 'conf.d'), tree);
      return quorate('apply', '-f', fleet, ...flags);
    },
    /** Starts the agent, or starts it again. The text `harm` in the file `a` makes its program ill. */
    async start(id: string, main = quorateMain): Promise<RunningProcess> {
      await agents.get(id)?.stop();
      writeTree(at(id), { '.gitkeep': '' });
      const commands = {
        reload: 'echo >>reloads',
        health: '! grep -qs harm conf.d/a',
        healthDelay: '0s',
        probation: '1s',
      };
      const router = { id, dataDir: 'data', apply: { 'web.v1': { folder: 'conf.d', field: 'files', ...commands } } };
      writeFileSync(at(id, 'quorate.yaml'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
      const agent = await startProcess(process.execPath, [main, 'router'], { name: id, cwd: at(id) });
      agents.set(id, agent);
      return agent;
    },
    treeOf: (id: string): Tree => readTree(at(id, 'conf.d')),
    /** Waits until the agents run the model, and report their health. */
    settled: () =>
      eventually(
        async () => {
          const { routers } = await cluster.api.request('routers.list', { verdicts: true });
          return (
            routers.filter(({ online, applied, notCurrent }) => online && applied?.health && !notCurrent).length ===
            agents.size
          );
        },
        { what: 'the agents to run the model', timeoutMs },
      ),
    stop: () => Promise.all([...agents.values()].map((agent) => agent.stop())),
  };
}
