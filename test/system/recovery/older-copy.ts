import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { connectRouter, type RouterOptions } from '../../../messaging/index.js';
import { callWorkflow } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

export const timeoutMs = 60_000;

/** A cluster with the services `kept` and `lost`, and a copy of its directory that has only the first. */
export async function clusterWithCopy(t: ExecutionContext, beforeCopy?: (cluster: TestCluster) => Promise<unknown>) {
  t.timeout(5 * timeoutMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  t.teardown(() => cluster.end());
  const { dataDirectory } = cluster.node('n1');
  const folder = temporaryDirectory('routers');
  const status = () => cluster.api.request('status.get', {}, { node: 'n1', timeoutMs });
  const site = {
    cluster,
    folder,
    async create(...names: readonly string[]) {
      for (const name of names) await cluster.api.request('model.create', { kind: 'service', name }, { timeoutMs });
    },
    async router(id: string, options?: Partial<RouterOptions>) {
      const reach = { cluster: cluster.name, servers: [cluster.natsUrl] };
      const router = await connectRouter({ ...reach, id, dataDirectory: join(folder, id), ...options });
      t.teardown(() => router.close());
      return router;
    },
    lostFiles: (id: string) =>
      readdirSync(join(folder, id)).flatMap((name) => (/^model\.lost.*json$/.test(name) ? join(folder, id, name) : [])),
    async startFromCopy() {
      await cluster.kill('n1');
      rmSync(dataDirectory, { recursive: true });
      cpSync(`${dataDirectory}-copy`, dataDirectory, { recursive: true });
      await cluster.restart('n1');
    },
    async alarmSays(text: RegExp) {
      let said = '';
      const look = async () => {
        said = (await status()).alarms.find(({ code }) => code === 'history-lost')?.message ?? 'nothing';
        return text.test(said);
      };
      await eventually(look, { what: `the alarm to say ${text}`, timeoutMs, show: () => said });
    },
    quorate: (...args: readonly string[]) =>
      callWorkflow([...args, '--nats', cluster.natsUrl, '--cluster', cluster.name], { timeoutMs }),
    async confirm(...args: readonly string[]) {
      const { code, stdout, stderr } = await site.quorate(...args, '--yes', '--i-understand', cluster.name);
      t.is(code, 0, stdout + stderr);
    },
  };
  await eventually(async () => JSON.stringify(await status()).includes('history-ids'), { what: 'the gate', timeoutMs });
  await site.create('kept');
  await beforeCopy?.(cluster);
  await cluster.stop('n1');
  cpSync(dataDirectory, `${dataDirectory}-copy`, { recursive: true });
  await cluster.restart('n1');
  await site.create('lost');
  return site;
}
