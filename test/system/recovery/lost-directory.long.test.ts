/** The files of a running controller are deleted or replaced, or the controller runs out of file descriptors. */
import { spawnSync } from 'node:child_process';
import { cpSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { inspectSnapshot } from '../../../node/storage/snapshots/inspect.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { nodesWith, untilHealth } from '../../support/health.js';

const write = (cluster: TestCluster, name: string, timeoutMs = 30_000) =>
  cluster.api.request('model.create', { kind: 'service', name }, { timeoutMs });

test('controllers that lose their files stop acknowledging, and their model can still be saved', async (t) => {
  const cluster = await startCluster({ timing: 'shipped' });
  t.teardown(() => cluster.end());
  const directoryOf = (id: string): string => cluster.node(id).dataDirectory;
  const untilLost = (ids: string) =>
    untilHealth(cluster, `${ids} to notice`, (health) => nodesWith(health, 'data-dir-lost') === ids);

  const log = path.join(directoryOf('n1'), 'raft.db');
  cpSync(log, `${log}.copy`);
  renameSync(`${log}.copy`, log);
  await untilLost('n1');
  await write(cluster, 'kept');
  await cluster.settles();

  renameSync(directoryOf('n2'), `${directoryOf('n2')}-moved`);
  rmSync(directoryOf('n3'), { recursive: true });
  const health = await untilLost('n1 n2 n3');
  t.like(health, { level: 'bad', takesWrites: false });
  t.notRegex(JSON.stringify(health), /bootstrap|reset/);
  await t.throwsAsync(write(cluster, 'refused', 500));
  await t.throwsAsync(cluster.modelOf('n3'), { code: 'data-dir-lost' });
  const saved = await cluster.api.request('snapshot.create', {}, { node: 'n3' });
  t.deepEqual(inspectSnapshot(saved.path).manifest.countByKind, { service: 1 });
  t.deepEqual(await cluster.node('n2').process?.stop(), { code: 0, signal: null });
});

const withPrlimit = spawnSync('prlimit', ['--version']).status === 0 ? test : test.skip;

withPrlimit(
  'a controller without free file descriptors raises an alarm, and keeps accepting writes through compactions',
  async (t) => {
    const cluster = await startCluster({
      timing: 'shipped',
      controllers: 1,
      nodeArguments: ['--compact-every', '10', '--compact-keep', '0'],
    });
    t.teardown(() => cluster.end());
    const limit = (files: number) =>
      spawnSync('prlimit', [`--pid=${cluster.node('n1').process?.pid}`, `--nofile=${files}:`]);
    limit(3);
    await untilHealth(cluster, 'the alarm', (health) => nodesWith(health, 'cannot-open-files') === 'n1');
    for (let count = 0; count < 30; count += 1) await write(cluster, `s${count}`);
    await t.throwsAsync(cluster.api.request('snapshot.create', {}, { node: 'n1' }), { code: 'too-many-files' });
    limit(1_024);
    await untilHealth(cluster, 'its end', (health) => nodesWith(health, 'cannot-open-files') === '');
    await cluster.api.request('snapshot.create', {}, { node: 'n1' });
  },
);
