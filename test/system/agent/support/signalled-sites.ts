/** Real agents whose reload always succeeds, although the text `harm` kills their program. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { callQuorate, productDefaults } from '../../../support/cli.js';
import type { TestCluster } from '../../../support/cluster.js';
import { quorateMain, type RunningProcess, startProcess } from '../../../support/process.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';

const timeoutMs = 120_000;
export const realHealth = '! grep -q harm loaded';

/** @param main the program of the agents */
export async function startSites(cluster: TestCluster, main = quorateMain) {
  const ids = ['shop-1', 'shop-2', 'shop-3'];
  const folders = new Map(ids.map((id) => [id, temporaryDirectory(id)]));
  const at = (id: string, name: string): string => path.join(folders.get(id) ?? '', name);
  const running = new Map<string, RunningProcess>();
  const fleetFile = path.join(temporaryDirectory('fleet'), 'fleet.yaml');
  const quorate = (...words: readonly string[]) =>
    callQuorate([...words, '--nats', cluster.natsUrl, '--cluster', cluster.name], { env: productDefaults, timeoutMs });

  /** The text `none` takes the config from all sites. */
  function apply(text: string, tags: Record<string, string>, ...flags: readonly string[]) {
    const entities = [
      { kind: 'configType', name: 'app.v1', spec: { schema: { type: 'object' } } },
      { kind: 'config', id: 'app', name: 'app', tags, spec: { type: 'app.v1', data: { text } } },
      ...ids.map((name) => ({ kind: 'router', name, spec: { configs: text === 'none' ? [] : ['app'] } })),
    ];
    writeFileSync(fleetFile, JSON.stringify(entities));
    return quorate('apply', '-f', fleetFile, ...flags);
  }

  async function restart(id: string, health?: string): Promise<void> {
    await running.get(id)?.stop();
    const reload = 'cp app.conf loaded; { cat loaded; echo; } >>loads';
    const rule = { file: 'app.conf', field: 'text', reload, health, healthDelay: '0s', probation: '1s' };
    const router = { id, dataDir: 'data', apply: { 'app.v1': rule } };
    writeFileSync(at(id, 'quorate.yaml'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
    running.set(id, await startProcess(process.execPath, [main, 'router'], { name: id, cwd: folders.get(id) }));
  }

  /** Waits until all agents have applied the model, and `checked` of them report their health. */
  const settled = (checked: number) =>
    eventually(
      async () => {
        const { routers } = await cluster.api.request('routers.list', { verdicts: true });
        const ready = routers.filter(({ online, applied, notCurrent }) => online && applied?.position && !notCurrent);
        return ready.length === ids.length && ready.filter(({ applied }) => applied?.health).length === checked;
      },
      { what: 'the agents to run the model', timeoutMs },
    );

  await eventually(async () => (await apply('first', {})).code === 0, { what: 'the first set-up', timeoutMs });
  await Promise.all(ids.map((id) => restart(id)));
  await settled(0);
  return {
    ids,
    quorate,
    apply,
    restart,
    settled,
    /** The sites whose program has ever loaded this text. */
    loading: (text: string) =>
      ids.filter((id) => existsSync(at(id, 'loads')) && readFileSync(at(id, 'loads'), 'utf8').includes(text)),
    stop: () => Promise.all([...running.values()].map((agent) => agent.stop())),
  };
}
