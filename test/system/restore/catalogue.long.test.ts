/** Every backup that a controller lists can be verified, saved and restored, with all that it contains. */
import { existsSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { createServices, fileAt, servicesOf } from './support.js';

test("a follower's scheduled backup is saved and restored, and the restore is undone after the leader's death", async (t) => {
  t.timeout(240_000);
  const schedule = ['--backup-every', '3s', '--backup-keep', '100', '--backup-dir', temporaryDirectory('mount')];
  const cluster = await startCluster({ nodeArguments: schedule });
  t.teardown(() => cluster.end());
  const { api } = cluster;
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  const listOf = async (node: string) => (await api.request('snapshot.list', {}, { node })).snapshots;
  const restore = async (name: string, node: string) => {
    const done = await callWorkflow(['restore', name, '--node', node, '--yes', '--i-understand', cluster.name], {
      env,
    });
    t.is(done.code, 0, done.stderr);
  };
  await cluster.waitUntil((all) => all.get('n1')?.gates.includes('restored-refusals') === true, 'the feature');
  await createServices(api, 'kept', 1);
  const index = (await api.request('status.get', {}, { node: 'leader' })).position?.index ?? 0;
  const followers = await cluster.followers();
  const [node = ''] = followers;
  const { name, path } = await eventually(
    async () => (await listOf(node)).find(({ position }) => (position?.index ?? 0) >= index),
    { what: 'a backup' },
  );
  await createServices(api, 'later', 1);
  await api.request('model.create', { kind: 'router', id: 'edge', name: 'edge', spec: { disabled: true } });

  const copy = join(temporaryDirectory('saved'), 'copy');
  const saved = await callQuorate(['snapshot', 'save', copy, '--name', name, '--node', node], { env });
  t.is(saved.code, 0, saved.stderr);
  t.true(existsSync(path));
  t.is(fileAt(copy).sha256, (await api.request('snapshot.verify', { name }, { node })).sha256);

  const take = (file: string) => api.request('restore.take', { name: file }, { node, requestId: 'take-once' });
  await take(name);
  await t.throwsAsync(take('other'), { code: 'invalid-request' }, 'a retry shares the work of the first attempt');

  const renamed = 'copy (1) für heute.snapshot';
  renameSync(copy, join(dirname(path), renamed));
  t.is((await callQuorate(['snapshot', 'save', copy, '--name', renamed, '--node', node], { env })).code, 0);

  await restore(name, node);
  t.deepEqual(await servicesOf(cluster, node), ['kept0']);
  const router = await connectRouter({
    cluster: cluster.name,
    id: 'edge',
    servers: [cluster.natsUrl],
    dataDirectory: temporaryDirectory('edge'),
  });
  t.teardown(() => router.close());
  await eventually(async () => (await api.request('routers.list', {})).routers[0]?.refused, {
    what: 'the disabled router, which the restore deleted, to be refused',
  });

  await cluster.kill(await cluster.leader());
  for (const survivor of followers) {
    const backup = (await listOf(survivor)).find((each) => each.name.startsWith('before-restore-'));
    if (backup === undefined) continue;
    await restore(backup.name, survivor);
    break;
  }
  t.deepEqual(await servicesOf(cluster, node), ['kept0', 'later0']);
});

test('a controller writes backups unless they are turned off', async (t) => {
  const cluster = await startCluster({ controllers: 1, env: { QUORATE_BACKUP_EVERY: '' } });
  t.teardown(() => cluster.end());
  const backup = async () => (await cluster.api.request('status.get', {}, { node: 'n1' })).backup;
  const written = await eventually(async () => (await backup())?.last, { what: 'a backup', timeoutMs: 60_000 });
  t.like(await backup(), { everyMs: 6 * 3_600_000, keep: 28, failure: null });
  t.true(written?.path.startsWith(cluster.node('n1').dataDirectory));
  await cluster.restart('n1', { env: { QUORATE_BACKUP_EVERY: 'off' } });
  t.is(await backup(), null);
});
