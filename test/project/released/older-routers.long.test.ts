/**
 * Programs with the real libraries of earlier releases run against today's controller. Routers of every protocol version
 * are served, because a router that was away during an upgrade returns with the library that it had.
 */
import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import ava from 'ava';
import { connectRouter, createApiClient, type RouterClient } from '../../../messaging/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { hasPython } from '../../system/router/support/python.js';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { commits, latestRelease, type Release } from './sources.js';

const timeoutMs = 60_000;
/** Includes the first build of a release. */
const testMaxMs = 900_000;
/** Python's `json.dumps` writes these numbers, and sorts these keys, differently from RFC 8785. */
const data = { rates: [0.00001, 1.5e-7, -2e-12, 0.5], '\ufb33': 1, '😀': 2 };

const testWith = (release: Release, hasTools = true) =>
  hasTools && releaseRefused(commits[release]) === null ? ava.serial : ava.serial.skip;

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

/** Waits until `count` routers are online and in sync. Returns those that were found to differ in the meantime. */
async function untilInSync({ api }: TestCluster, count: number): Promise<readonly string[]> {
  const differing = new Set<string>();
  await eventually(
    async () => {
      const { routers } = await api.request('routers.list', {}, { timeoutMs });
      for (const { id, contents } of routers) if (contents === 'differs') differing.add(id);
      const open = routers.filter(({ online, inSync, contents }) => !online || !inSync || contents !== undefined);
      if (open.length > 0) throw new Error(open.map(({ id, contents }) => `${id}: ${contents}`).join(', '));
      return routers.length === count;
    },
    { what: `${count} routers to be in sync`, timeoutMs },
  );
  return [...differing];
}

async function writeAndWait({ natsUrl, name }: TestCluster, line: string): Promise<string> {
  const words = ['model', ...line.split(' '), '--stages', 'none', '--wait', '--nats', natsUrl, '--cluster', name];
  const { code, stdout, stderr } = await callQuorate(words, { timeoutMs: 2 * timeoutMs });
  if (code !== 0) throw new Error(`model ${line} ended with ${code}: ${stdout}${stderr}`);
  return stdout;
}

for (const release of ['0.6.0', latestRelease] as const)
  testWith(release)(
    `routers with the library of ${release} miss no change, and catch up when they return`,
    async (t) => {
      t.timeout(testMaxMs);
      const library = pathToFileURL(path.join(olderBuildOf(commits[release]), 'messaging', 'index.js'));
      const older: { connectRouter: typeof connectRouter } = await import(library.href);
      const cluster = await startCluster({ controllers: 1 });
      const started: RouterClient[] = [];
      t.teardown(async () => {
        await Promise.all(started.map((router) => router.close()));
        await cluster.end();
      });
      const folder = temporaryDirectory('routers');
      const start = async (connect: typeof connectRouter, id: string, scope: 'whole' | 'own') => {
        const dataDirectory = path.join(folder, id);
        const router = await connect({ id, scope, cluster: cluster.name, servers: [cluster.natsUrl], dataDirectory });
        started.push(router);
        return router;
      };
      const startOlder = () =>
        Promise.all([
          start(older.connectRouter, 'older-whole', 'whole'),
          start(older.connectRouter, 'older-own', 'own'),
        ]);
      const webIsAt = (version: number, routers: readonly RouterClient[]) =>
        eventually(() => routers.every(({ model }) => model.get('service', 'web')?.version === version), {
          what: `version ${version} of the service to arrive`,
          timeoutMs,
        });

      const [whole, own] = await startOlder();
      const newer = await start(connectRouter, 'newer-own', 'own');
      t.deepEqual(await untilInSync(cluster, 3), []);
      const told: string[] = [];
      whole.on('change', ({ entity }) => told.push(`${entity.id} ${entity.version}`));
      const written = await writeConfigs(cluster);
      await webIsAt(2, [whole, own, newer]);
      t.deepEqual(told, written);
      t.true([own, newer].every((router) => isDeepStrictEqual(router.config('proxy.v1', 'web'), data)));

      // Routers that do not report must neither block `--wait` nor count as having applied the change.
      newer.onApply(() => {});
      t.regex(await writeAndWait(cluster, 'update config of-web --set data.n=1'), / {2}1 applied, 2 received\n/);

      // A controller that has just started compares the hash of every router's model with its own.
      await Promise.all([whole.close(), own.close()]);
      await cluster.api.request('model.update', { kind: 'service', id: 'web', patch: { tags: { missed: 'yes' } } });
      await cluster.restart('n1');
      const returned = await startOlder();
      await webIsAt(3, returned);
      t.deepEqual(await untilInSync(cluster, 3), []);
      // If two routers differ, the leader begins a new timeline, on which they are in sync again.
      t.is(returned[0].model.position?.timeline.epoch, 1);
    },
  );

testWith(latestRelease, hasPython)(
  `router.py of ${latestRelease} is served with protocol 1, and returns`,
  async (t) => {
    t.timeout(testMaxMs);
    const script = path.join(olderBuildOf(commits[latestRelease]), '..', 'deploy', 'router.py');
    const cluster = await startCluster({ controllers: 1 });
    t.teardown(() => cluster.end());
    const words = [script, '--cluster', cluster.name, '--id', 'python', '--nats', cluster.natsUrl];
    const folder = temporaryDirectory('python');
    const start = () => startProcess('python3', [...words, '--data-dir', folder]);

    const first = await start();
    t.deepEqual(await untilInSync(cluster, 1), []);
    await writeConfigs(cluster);
    t.regex(await writeAndWait(cluster, 'update config of-web --set data.n=1'), / {2}1 applied, /);

    await first.stop();
    await cluster.api.request('model.create', { kind: 'service', id: 'missed', name: 'missed' });
    await cluster.restart('n1');
    const returned = await start();
    t.teardown(async () => void (await returned.stop()));
    t.deepEqual(await untilInSync(cluster, 1), []);
    // The script prints the hash of its model after each change.
    const { entitiesSha256 } = await cluster.api.request('model.hash', {}, { node: 'leader' });
    await returned.waitForLog(() => returned.stdout().endsWith(` ${entitiesSha256}\n`), timeoutMs);
  },
);

// Release 0.12.0 is the last one that installs this library.
testWith('0.12.0')('the API client works on a connection of version 2 of the NATS client', async (t) => {
  t.timeout(testMaxMs);
  const { connect } = createRequire(path.join(olderBuildOf(commits['0.12.0']), 'index.js'))('nats-2');
  const cluster = await startCluster({ controllers: 1 });
  const connection = await connect({ servers: cluster.natsUrl });
  t.teardown(async () => {
    await connection.close();
    await cluster.end();
  });
  const api = createApiClient({ connection, cluster: cluster.name, from: 'program', timeoutMs });
  const heard = new Set<string>();
  api.watchStatus(({ node }) => heard.add(node));

  const ids = ['one', 'two', 'three'];
  await Promise.all(ids.map((id) => api.request('model.create', { kind: 'service', id, name: id })));
  t.is((await api.request('model.list', { kind: 'service' })).entities.length, ids.length);
  await t.throwsAsync(api.request('model.get', { kind: 'service', id: 'absent' }), { code: 'not-found' });
  await t.throwsAsync(api.request('status.get', {}, { node: 'absent', retry: false }), { code: 'no-responders' });
  await eventually(async () => (await api.collectStatus(300)).length === 1, { what: 'a collected status', timeoutMs });
  await eventually(() => heard.has('n1'), { what: 'a published status', timeoutMs });
});
