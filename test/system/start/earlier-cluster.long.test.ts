/**
 * A controller on an empty volume founds no cluster while there is evidence of an earlier one, until an operator
 * decides.
 */
import { readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import test from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const patienceMs = 60_000;

async function signOf(cluster: TestCluster): Promise<string> {
  const sign = () =>
    cluster
      .statuses()
      .get('n1')
      ?.alarms.find(({ code }) => code === 'earlier-cluster')?.message;
  return eventually(sign, { what: 'the alarm earlier-cluster', timeoutMs: patienceMs });
}

test('a router of an earlier cluster blocks founding, even after a restart, until the old volume is back', async (t) => {
  t.timeout(3 * patienceMs);
  const cluster = await startCluster({ timing: 'shipped', controllers: 1, founding: true, routers: 1 });
  const { dataDirectory } = cluster.node('n1');
  await cluster.api.request('model.create', { kind: 'service', name: 'kept' });
  await eventually(async () => (await cluster.api.request('routers.list', {})).routers[0]?.inSync, {
    what: 'the router to follow',
  });
  await cluster.stop('n1');
  renameSync(dataDirectory, `${dataDirectory}-unmounted`);
  await cluster.restart('n1');
  t.regex(await signOf(cluster), /router r1 follows it/);
  await cluster.stop('r1');
  await cluster.restart('n1');
  t.regex(await signOf(cluster), /router r1 follows it/);

  await cluster.stop('n1');
  rmSync(dataDirectory, { recursive: true });
  renameSync(`${dataDirectory}-unmounted`, dataDirectory);
  await cluster.restart('n1');
  await cluster.settles();
  t.like(await cluster.modelOf('n1'), [{ name: 'kept' }]);
  await cluster.end();
});

test('a backup of an earlier cluster blocks founding, until quorate bootstrap is confirmed with the cluster name', async (t) => {
  t.timeout(3 * patienceMs);
  const backups = temporaryDirectory('backups');
  const scheduled = ['--backup-every', '1h', '--backup-dir', backups];
  const cluster = await startCluster({ timing: 'shipped', controllers: 1, founding: true, nodeArguments: scheduled });
  const bootstrap = (...more: readonly string[]) =>
    callQuorate(['bootstrap', '--nats', cluster.natsUrl, '--cluster', cluster.name, ...more]);
  const earlierId = cluster.statuses().get('n1')?.clusterId;
  t.regex((await bootstrap('--dry-run')).stderr, /cluster-exists/);
  await eventually(() => readdirSync(backups).some((name) => name.endsWith('.snapshot')), { what: 'a backup' });
  await cluster.stop('n1');
  rmSync(cluster.node('n1').dataDirectory, { recursive: true });
  await cluster.restart('n1');
  const sign = await signOf(cluster);
  t.regex(sign, /\.snapshot is a backup of it/);

  const preview = await bootstrap('--dry-run', '--json');
  t.deepEqual(JSON.parse(preview.stdout), { controllers: ['n1'], signs: [sign], clusterId: null, warnings: [sign] });
  t.regex((await bootstrap('--yes')).stderr, /not-confirmed/);
  const { code, stdout, stderr } = await bootstrap('--yes', '--i-understand', cluster.name, '--json');
  t.is(code, 0, stderr);
  t.false([null, earlierId].includes(JSON.parse(stdout).clusterId));
  await cluster.end();
});

test('a backup directory that cannot be listed delays founding, until quorate bootstrap is run', async (t) => {
  t.timeout(3 * patienceMs);
  const backups = `${temporaryDirectory('backups')}/folder`;
  const scheduled = ['--backup-every', '1h', '--backup-dir', backups];
  const cluster = await startCluster({ timing: 'shipped', controllers: 1, founding: true, nodeArguments: scheduled });
  await cluster.stop('n1');
  for (const lost of [cluster.node('n1').dataDirectory, backups]) rmSync(lost, { recursive: true, force: true });
  // A link to itself cannot be listed, not even by root.
  symlinkSync(backups, backups);
  await cluster.restart('n1');
  t.regex(await signOf(cluster), /folder cannot be listed/);
  const target = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const { code, stderr } = await callQuorate(['bootstrap', ...target, '--yes', '--i-understand', cluster.name]);
  t.is(code, 0, stderr);
  await cluster.end();
});
