/** Starts a new cluster from a snapshot alone, and tests `--restore-from` on unexpected directories. Real processes. */
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { inspectSnapshot } from '../../../node/storage/snapshots/inspect.js';
import { callQuorate } from '../../support/cli.js';
import { startOperation } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { type RunningProcess, startQuorate } from '../../support/process.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { createServices, ended, sameHashes } from './support.js';

const slowMs = 60_000;

async function surroundings(cluster = 'burned') {
  const { url } = await startNatsServer();
  const connection = await openConnection({ servers: [url], name: 'test-restore' });
  const api = createApiClient({ connection, cluster, from: 'test', timeoutMs: slowMs });
  const node = ['node', '--cluster', cluster, '--nats', url];
  const start = (id: string, directory: string, ...more: readonly string[]): Promise<RunningProcess> =>
    startQuorate([...node, '--id', id, '--data-dir', directory, ...more], { name: id });
  const startInVain = (id: string, directory: string, ...more: readonly string[]) =>
    callQuorate([...node, '--id', id, '--data-dir', directory, ...more], { timeoutMs: slowMs });
  const statusOf = (node: string): Promise<NodeStatus> => api.request('status.get', {}, { node });
  const leads = (node: string) =>
    eventually(async () => (await statusOf(node)).raft?.role === 'leader', {
      what: `${node} to lead`,
      timeoutMs: slowMs,
    });
  const services = async () =>
    (await api.request('model.list', { kind: 'service', limit: 1000 })).entities.map(({ id }) => id);
  return { api, start, startInVain, statusOf, leads, services };
}

/** Snapshots of a cluster that is gone: without entities, with 5 services, and with 300. */
async function filesOfOldCluster(): Promise<readonly string[]> {
  const { api, start, leads } = await surroundings('gone');
  const controller = await start('old', temporaryDirectory('old'), '--bootstrap');
  await leads('old');
  const files: string[] = [];
  for (const [prefix, count] of Object.entries({ none: 0, kept: 5, more: 295 })) {
    await createServices(api, prefix, count);
    files.push((await api.request('snapshot.create', { name: `${prefix}.snapshot` }, { node: 'old' })).path);
  }
  await controller.kill();
  return files;
}

const [nothing = '', file = '', large = ''] = await filesOfOldCluster();

test('a blank controller starts a new cluster from a snapshot, and another controller joins it', async (t) => {
  t.timeout(180_000);

  const held = inspectSnapshot(file).manifest.meta;
  const { api, start, statusOf, leads, services } = await surroundings();
  const directory = temporaryDirectory('n1');
  await start('n1', directory, '--restore-from', file);
  await leads('n1');
  const status = await statusOf('n1');
  t.not(status.clusterId, held.clusterId, 'another cluster than the one that is gone');
  t.is(status.position?.timeline.epoch, held.position.timeline.epoch + 1_000);
  t.true((status.position?.index ?? 0) > held.position.index);
  t.deepEqual(await services(), ['kept0', 'kept1', 'kept2', 'kept3', 'kept4']);
  t.deepEqual(
    (await api.request('members.list', {})).members.map(({ id, role }) => `${id} ${role}`),
    ['n1 voter'],
  );
  const operations = await eventually(
    async () => {
      const { operations: listed } = await api.request('operation.list', {});
      return listed.length > 0 && listed;
    },
    { what: 'the record of how it began' },
  );
  t.deepEqual(
    operations.map(({ parameters, requestedBy }) => [parameters.workflow, requestedBy]),
    [['new-cluster', 'n1']],
    'those of before are of the cluster that is gone',
  );
  t.is((await ended(api, operations[0]?.id ?? '')).state, 'done');

  await start('n2', temporaryDirectory('n2'));
  await eventually(async () => (await statusOf('n2')).state === 'blank', { what: 'n2 to be blank', timeoutMs: slowMs });
  const { id } = await startOperation(api, { workflow: 'join', node: 'n2' });
  t.is((await ended(api, id)).state, 'done');
  await api.request('model.create', { kind: 'service', id: 'new', name: 'new', spec: {} });
  await sameHashes(api, ['n1', 'n2']);
});

test('mission failure 1: --restore-from is ignored by a member, and refused with a reason on conflicting data or flags', async (t) => {
  t.timeout(180_000);

  const { api, start, startInVain, statusOf, leads, services } = await surroundings();
  // If the directory already belongs to a member, `--restore-from` is ignored and the member starts unchanged.
  const directory = temporaryDirectory('n1');
  const member = await start('n1', directory, '--bootstrap');
  await leads('n1');
  await createServices(api, 'mine', 2);
  const before = await statusOf('n1');
  await member.kill('SIGKILL');
  const again = await start('n1', directory, '--restore-from', file);
  await leads('n1');
  const after = await statusOf('n1');
  t.deepEqual(after.ignoredSettings, ['restore']);
  t.is(after.clusterId, before.clusterId);
  t.deepEqual(after.position?.timeline, before.position?.timeline);
  t.deepEqual(await services(), ['mine0', 'mine1']);
  t.notRegex(again.logs(), /panic|unhandled|TypeError|"level":"error"/i);

  // Two conflicting flags are refused by name, before any file is created.
  const blank = path.join(temporaryDirectory('blank'), 'data');
  const mixed = await startInVain('n9', blank, '--bootstrap', '--restore-from', file);
  t.is(mixed.code, 2);
  t.regex(mixed.stderr, /--bootstrap, --restore-from/);
  t.regex(mixed.stderr, /\(invalid-config\)/);
  t.false(existsSync(path.join(blank, 'raft.db')), 'nothing was made');

  // If a cluster with this name is running, no second one is started.
  const beside = await startInVain('n9', blank, '--restore-from', file);
  t.is(beside.code, 1);
  t.regex(beside.stderr, /\(cluster-exists\)/);

  // A log without its model, or a model without its log, is refused with a description of what was found.
  await again.kill('SIGKILL');
  for (const [lost, found] of [
    ['model.db', /contains a log, but its model is missing/],
    ['raft.db', /its log and its votes are missing/],
  ] as const) {
    const half = temporaryDirectory('half');
    for (const name of ['raft.db', 'raft.db-wal', 'model.db', 'model.db-wal'])
      if (!name.startsWith(lost)) copyFileSync(path.join(directory, name), path.join(half, name));
    const refused = await startInVain('n1', half, '--restore-from', file);
    t.is(refused.code, 1);
    t.regex(refused.stderr, found);
  }
});

test('--restore-from refuses a missing, empty, unrelated, truncated or altered file and an empty model, and a valid file works afterwards', async (t) => {
  t.timeout(180_000);
  const { start, startInVain, leads, services } = await surroundings();
  const folder = temporaryDirectory('files');
  const empty = path.join(folder, 'empty');
  writeFileSync(empty, '');
  const stray = path.join(folder, 'stray');
  const database = new Database(stray);
  database.exec('CREATE TABLE entities (kind, id, name, body)');
  database.close();
  const whole = readFileSync(file);
  const truncated = path.join(folder, 'truncated');
  writeFileSync(truncated, whole.subarray(0, whole.length / 2));
  // An id is changed in the table and in its indexes alike, so only the checksum of the contents reveals the damage.
  const altered = path.join(folder, 'altered');
  writeFileSync(altered, whole.toString('latin1').replaceAll('kept4', 'kept5'), 'latin1');
  const directory = temporaryDirectory('n1');
  for (const [wrong, because] of [
    [path.join(folder, 'nowhere'), /there is no such file/],
    [empty, /not a snapshot of a controller|not a whole, undamaged snapshot/],
    [stray, /not a snapshot of a controller/],
    [truncated, /not a whole, undamaged snapshot/],
    [altered, /its contents do not match their checksum/],
    [nothing, /contains no entities/],
  ] as const) {
    const refused = await startInVain('n1', directory, '--restore-from', wrong);
    t.is(refused.code, 1, wrong);
    t.regex(refused.stderr, because);
    t.regex(refused.stderr, wrong.endsWith('nowhere') ? /\(snapshot-unreadable\)/ : /\(snapshot-invalid\)/);
  }
  await start('n1', directory, '--restore-from', file);
  await leads('n1');
  t.deepEqual(await services(), ['kept0', 'kept1', 'kept2', 'kept3', 'kept4']);
});

test('a controller killed at random moments of --restore-from has the whole model after its next start', async (t) => {
  t.timeout(240_000);
  const random = seededRandom(testSeed());
  t.log(`seed ${random.seed}`);
  const { start, statusOf, leads, services } = await surroundings();
  const directory = temporaryDirectory('n1');
  const args = ['--restore-from', large];
  // The kill comes at any time from before the first log line until after the model is replaced.
  for (let round = 0; round < 3; round += 1) {
    const controller = await start('n1', directory, ...args);
    await new Promise((resolve) => setTimeout(resolve, random.between(0, 1_600)));
    await controller.kill('SIGKILL');
  }
  await start('n1', directory, ...args);
  await leads('n1');
  const { clusterId, position } = await statusOf('n1');
  t.truthy(clusterId);
  t.is(position?.timeline.epoch, 1_001);
  t.is((await services()).length, 300);
});
