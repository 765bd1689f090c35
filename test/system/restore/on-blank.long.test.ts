/** A running blank controller begins the successor of a lost cluster. Real processes. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readLocal, upload } from '../../../console/operations/snapshot-upload.js';
import { editModelFile } from '../../../node/storage/model-swap/edit-file.js';
import { inspectSnapshot, writeManifest } from '../../../node/storage/snapshots/inspect.js';
import { callQuorate, quorateOn, quorateWith } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

test('only `bootstrap --recover-from` restores on a blank controller, once, and only if no member answers', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ controllers: 1, routers: 1 });
  const run = quorateOn(cluster);
  const file = path.join(temporaryDirectory('backup'), 'night.snapshot');
  const confirmed = ['--yes', '--i-understand', cluster.name];
  const recover = (...more: string[]) => run('bootstrap', '--recover-from', file, ...more);
  await cluster.api.request('model.create', { kind: 'service', id: 'web', name: 'web' });
  t.is((await run('snapshot', 'save', file)).code, 0);
  await Promise.all([cluster.startBlank('n8'), cluster.startBlank('n9')]);
  t.regex((await recover(...confirmed)).stderr, /cluster-exists/);
  const asked = { sha256: 'a'.repeat(64), name: 'x' };
  await t.throwsAsync(cluster.api.request('restore.begin', asked, { node: 'n1' }), { code: 'cluster-exists' });

  cluster.pause('n1');
  t.regex(
    (await recover('--dry-run')).stdout,
    /still accept writes[\s\S]*keep the old hosts off[\s\S]*1 service[\s\S]*Nothing was changed/,
  );
  await cluster.kill('n1');
  t.regex((await run('status')).stdout, /Start .*bootstrap\s+--recover-from\s+FILE/s);
  t.regex((await recover('--yes')).stderr, /--yes alone/);
  const plain = await run('restore', file, ...confirmed, '--timeout', '1s');
  t.is(plain.code, 1);
  t.regex(plain.stderr, /None of them can lead/, 'no election will come');
  writeFileSync(`${file}.bad`, 'no snapshot');
  t.regex((await run('bootstrap', '--recover-from', `${file}.bad`, ...confirmed)).stderr, /snapshot-invalid/);

  const both = await Promise.all([recover(...confirmed), recover(...confirmed)]);
  t.deepEqual(both.map(({ code }) => code).sort(), [0, 1], both.map(({ stderr }) => stderr).join());
  t.regex(both.map(({ stdout }) => stdout).join(), /n8 leads .* alone[\s\S]*quorate members join n9 --/);
  t.like(await cluster.api.request('model.get', { kind: 'service', id: 'web' }), { entity: { name: 'web' } });
  await eventually(async () => JSON.parse((await run('routers', '--json')).stdout).inSync === 1, {
    what: 'the router',
  });
  await cluster.end();
});

test('a blank controller itself refuses to begin a successor while a member answers', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const file = path.join(temporaryDirectory('backup'), 'night.snapshot');
  await cluster.api.request('model.create', { kind: 'service', name: 'web' });
  await callQuorate(['snapshot', 'save', file, '--cluster', cluster.name, '--nats', cluster.natsUrl]);
  await cluster.startBlank('n9');
  const local = await readLocal(file, '');
  await upload(cluster.api, local, file, AbortSignal.timeout(30_000), undefined, 'n9');
  const toBlank = { node: 'n9' };
  await eventually(async () => (await cluster.api.request('restore.stage', local, toBlank)).state === 'ready', {
    what: 'the file',
  });
  await t.throwsAsync(cluster.api.request('restore.begin', local, toBlank), {
    code: 'cluster-exists',
  });
  await t.notThrowsAsync(cluster.join('n9'), 'it is still blank');
  await cluster.end();
});

test('a successor without a schedule says so if it began with a scheduled backup', async (t) => {
  t.timeout(120_000);
  const cluster = await startCluster({ controllers: 1 });
  const run = quorateOn(cluster);
  const file = path.join(temporaryDirectory('backup'), 'night.snapshot');
  await cluster.api.request('model.create', { kind: 'service', name: 'web' });
  await run('snapshot', 'save', file);
  const { manifest } = inspectSnapshot(file);
  editModelFile(file, (database) => writeManifest(database, { ...manifest, origin: 'scheduled', sequence: 1 }));
  await cluster.kill('n1');
  await cluster.startBlank('n9');
  t.like(await run('bootstrap', '--recover-from', file, '--yes', '--i-understand', cluster.name), { code: 0 });
  t.regex((await run('status')).stdout, /No backups are scheduled/);
  await cluster.end();
});

test('a file of another cluster loses everything, and the remedy of an error keeps the context', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const directory = temporaryDirectory('backup');
  const file = path.join(directory, 'night.snapshot');
  await cluster.api.request('model.create', { kind: 'service', name: 'web' });
  await callQuorate(['snapshot', 'save', file, '--cluster', cluster.name, '--nats', cluster.natsUrl]);
  const other = ['--cluster', `${cluster.name}-b`, '--nats', cluster.natsUrl];
  await startQuorate(['node', ...other, '--id', 'b1', '--data-dir', temporaryDirectory('b1')]);
  const env = { XDG_CONFIG_HOME: directory };
  t.is((await callQuorate(['context', 'add', 'b', ...other], { env })).code, 0);
  const run = quorateWith(['--context', 'b'], { env });
  await eventually(async () => (await run('status')).stdout.includes('1 blank'), { what: 'b1' });
  t.regex((await run('bootstrap', '--recover-from', file, '--dry-run')).stdout, /all data of \S+ is lost/);
  t.regex((await run('restore', file, '--dry-run', '--timeout', '1s')).stderr, /`quorate status [^`]*--context b/);
  await cluster.end();
});
