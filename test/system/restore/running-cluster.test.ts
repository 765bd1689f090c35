/** `quorate restore` into a running cluster of real processes. Under load: under-load.long.test.ts. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import type { Operation, OperationPlan } from '../../../messaging/wire/schemas/operations.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { createServices, sameHashes, servicesOf } from './support.js';

test("quorate restore restores a local file or a controller's backup, and refuses invalid files or no confirmation", async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster();
  const { api } = cluster;
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  const run = (...args: string[]) => callQuorate(['restore', ...args], { env, timeoutMs: 60_000 });
  const restore = (...args: string[]) => callWorkflow(['restore', ...args], { env });
  await createServices(api, 'kept', 3);
  await cluster.agrees();

  const [follower = ''] = await cluster.followers();
  const { path: file } = await api.request('snapshot.create', { name: 'good.snapshot' }, { node: follower });
  await createServices(api, 'lost', 4);
  await api.request('model.update', { kind: 'service', id: 'kept0', patch: { tags: { changed: 'yes' } } });
  await api.request('model.delete', { kind: 'service', id: 'kept1' });
  await cluster.settles();

  const empty = path.join(temporaryDirectory('files'), 'empty');
  writeFileSync(empty, '');
  const stray = path.join(temporaryDirectory('files'), 'stray.db');
  const database = new Database(stray);
  database.exec('CREATE TABLE entities (kind, id)');
  database.close();
  const damaged = path.join(temporaryDirectory('files'), 'damaged');
  writeFileSync(damaged, readFileSync(file, 'latin1').replaceAll('kept1', 'kept9'), 'latin1');
  for (const [wrong, because] of [
    [empty, /is empty/],
    [stray, /not a snapshot of a controller/],
    [damaged, /do not match their checksum|structure is damaged/],
    [path.join(empty, 'nowhere'), /there is no file/],
  ] as const) {
    const refused = await run(wrong, '--yes', '--i-understand', cluster.name);
    t.is(refused.code, 1, wrong);
    t.regex(refused.stderr, because);
    t.regex(refused.stderr, wrong.endsWith('nowhere') ? /\(snapshot-unreadable\)/ : /\(snapshot-invalid\)/);
    t.notRegex(refused.stderr, /incoming\.db/, 'not a name that only the leader knows');
  }
  for (const args of [
    [file, '--yes'],
    [file, '--yes', '--i-understand', 'another'],
  ]) {
    const refused = await run(...args);
    t.is(refused.code, 1);
    t.regex(refused.stderr, /\(not-confirmed\)/);
  }
  t.is((await servicesOf(cluster, follower)).length, 6, 'nothing has changed');

  const planned = await run(file, '--dry-run', '--json');
  t.is(planned.code, 0, planned.stderr);
  const plan = JSON.parse(planned.stdout) as OperationPlan;
  t.is(plan.mayRun, true, planned.stdout);
  t.is(plan.confirmation, cluster.name);
  t.is(
    plan.findings.find(({ check }) => check === 'what-is-lost')?.sentence,
    'Restores 1 service; changes 1 service; deletes 4 services; the journal is cleared, so earlier changes cannot be undone and their request ids are forgotten',
  );
  t.is((await servicesOf(cluster, follower)).length, 6);

  const done = await restore(file, '--yes', '--i-understand', cluster.name);
  t.is(done.code, 0, done.stderr);
  t.regex(done.stdout, /good\.snapshot is restored/);
  t.regex(done.stderr, /To undo it: quorate restore before-restore-\S+ --node n\d/);
  await cluster.settles();
  t.deepEqual(await servicesOf(cluster, follower), ['kept0', 'kept1', 'kept2']);

  await createServices(api, 'later', 2);
  await sameHashes(api, ['n1', 'n2', 'n3']);
  await cluster.settles();
  for (const { position } of cluster.statuses().values()) t.is(position?.timeline.epoch, 2);

  // A member that was lost permanently before a restore stays on the old timeline, and can still be removed.
  const lost = (await cluster.followers()).find((id) => id !== follower) ?? '';
  await cluster.kill(lost);
  const again = await restore('good.snapshot', '--node', follower, '--yes', '--i-understand', cluster.name, '--json');
  t.is(again.code, 0, again.stderr);
  t.is((JSON.parse(again.stdout) as Operation).state, 'done');
  await cluster.agrees();
  t.deepEqual(await servicesOf(cluster, follower), ['kept0', 'kept1', 'kept2']);
  t.is((await cluster.remove(lost)).state, 'done');
  const outside = await run('../raft.db', '--node', follower, '--yes', '--i-understand', cluster.name);
  t.regex(outside.stderr, /must be a file name/);
  await cluster.end();
});
