/**
 * Runs routers of a released version against a controller whose model has configs. They must miss no change, must not
 * be found to differ, and must count as `received`.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { hasPython } from '../../system/router/support/python.js';

const waitMs = 60_000;
/** Python's `json.dumps` writes these numbers, and sorts these keys, differently from RFC 8785. */
const data = { rates: [0.00001, 1.5e-7, -2e-12, 0.5], '\ufb33': 1, '😀': 2 };

/** Writes configs and other entities. Returns the changes that a router with the whole model must report. */
async function writeConfigs({ api }: TestCluster): Promise<readonly string[]> {
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  const update = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.update', { kind, id, patch: { spec } });
  const written = [
    await create('configType', 'proxy.v1', { schema: { type: 'object' } }),
    await create('config', 'of-routers', { type: 'proxy.v1', data }),
    await create('config', 'of-web', { type: 'proxy.v1' }),
    await create('router', 'older-own', { configs: ['of-routers'] }),
    await create('router', 'newer-own', { configs: ['of-routers'] }),
    await create('policy', 'all', { type: 'Dial', routerRoles: ['#all'], serviceRoles: ['#all'] }),
    await create('service', 'web', { configs: ['of-web'] }),
    await update('config', 'of-web', { data }),
    await update('service', 'web', { encryptionRequired: false }),
  ];
  return written.map(({ entity }) => `${entity.id} ${entity.version}`);
}

/** Routers that cannot report must neither block `--wait` nor count as having applied the change. */
async function checkWait(cluster: TestCluster, newer: RouterClient, older: number): Promise<void> {
  newer.onApply(() => {});
  const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  for (const words of ['update config of-web --set data.n=1', 'create identity --name outside-their-parts']) {
    const { code, stdout, stderr } = await callQuorate(['model', ...words.split(' '), '--wait', ...where], {
      timeoutMs: 2 * waitMs,
    });
    const outcome = words.includes('outside') ? `${older} received, 1 not concerned` : `1 applied, ${older} received`;
    if (code !== 0 || !stdout.includes(`  ${outcome}\n`)) throw new Error(`model ${words} --wait: ${stdout}${stderr}`);
  }
}

/** Runs the checks. `dist` is the folder of the older build. @throws if a router fails. */
export async function checkOlderRouters(dist: string): Promise<void> {
  const older: { connectRouter: typeof connectRouter } = await import(
    pathToFileURL(path.join(dist, 'messaging', 'index.js')).href
  );
  const cluster = await startCluster({ timing: 'shipped', controllers: 1 });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'configs');
  const start = (connect: typeof connectRouter, id: string, scope: 'whole' | 'own'): Promise<RouterClient> =>
    connect({ id, scope, cluster: cluster.name, servers: [cluster.natsUrl], dataDirectory: temporaryDirectory(id) });
  const whole = await start(older.connectRouter, 'older-whole', 'whole');
  const own = await start(older.connectRouter, 'older-own', 'own');
  const newer = await start(connectRouter, 'newer-own', 'own');
  const script = path.join(dist, '..', 'deploy', 'router.py');
  const words = [script, '--cluster', cluster.name, '--id', 'older-python', '--nats', cluster.natsUrl];
  const python =
    hasPython &&
    existsSync(script) &&
    (await startProcess('python3', [...words, '--data-dir', temporaryDirectory('python')]));
  const differing = new Set<string>();
  const allInSync = (what: string): Promise<unknown> =>
    eventually(
      async () => {
        const { routers } = await cluster.api.request('routers.list', {}, { timeoutMs: waitMs });
        for (const { id, contents } of routers) if (contents === 'differs') differing.add(id);
        const open = routers.filter(({ online, inSync, contents }) => !online || !inSync || contents !== undefined);
        if (open.length > 0) throw new Error(open.map(({ id, contents }) => `${id}: ${contents}`).join(', '));
        return routers.length === (python ? 4 : 3);
      },
      { what, timeoutMs: waitMs },
    );
  await allInSync('the routers to connect');
  const told: string[] = [];
  whole.on('change', ({ entity }) => told.push(`${entity.id} ${entity.version}`));
  const expected = await writeConfigs(cluster);
  await eventually(
    () =>
      isDeepStrictEqual(told, expected) &&
      [own, newer].every(({ model }) => model.get('service', 'web')?.version === 2) &&
      isDeepStrictEqual(newer.config('proxy.v1', 'web'), data),
    { what: 'every change to arrive', timeoutMs: waitMs },
  );
  await checkWait(cluster, newer, python ? 3 : 2);
  // A controller that has just started compares the hash of every router's model with its own.
  await cluster.restart('n1');
  await allInSync('the routers to be verified');
  // Check the epoch too: if two routers differ, the leader begins a new timeline, on which they are in sync again.
  if (differing.size > 0 || whole.model.position?.timeline.epoch !== 1)
    throw new Error(`routers were found to differ: ${[...differing].join(', ')}`);
  console.log(
    `older routers${python ? ', also the one in Python,' : ''} follow a model with configs, and do not differ`,
  );
  await Promise.all([whole.close(), own.close(), newer.close(), python ? python.kill() : null]);
  await cluster.end();
}
