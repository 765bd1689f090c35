/** `quorate snapshot save`, and its errors for a read-only operator, on real controllers with both kinds of keys. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { createApiClient } from '../../../messaging/clients/api/client.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectPatternsOf } from '../../../messaging/wire/subjects.js';
import { downloadsMax } from '../../../node/server/cluster/backups/downloads.js';
import { inspectSnapshot } from '../../../node/storage/snapshots/inspect.js';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startOperatorServers } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { startSecuredServer } from '../../support/secured.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const patience = { timeoutMs: 60_000 } as const;
const directory = temporaryDirectory('n1');
const cluster = await startCluster({ timing: 'shipped', controllers: 1, directoryOf: () => directory });
const save = (...words: readonly string[]) => quorateOn(cluster, patience)('snapshot', 'save', ...words);
const transfers = (): readonly string[] => readdirSync(join(directory, 'transfer'));

test.serial('a snapshot of several chunks is saved intact with mode 0600, and leaves no temporary copy', async (t) => {
  const tags = Object.fromEntries(Array.from({ length: 60 }, (_, at) => [`t${at}`, 'x'.repeat(1_000)]));
  for (let at = 0; at < 10; at += 1)
    await cluster.api.request('model.create', { kind: 'service', name: `s${at}`, tags });
  const folder = temporaryDirectory('saved');
  const path = join(folder, 'a b.snapshot');
  const { code, stdout, stderr } = await save(path, '--json');
  t.is(code, 0, stderr);
  const { sha256, sizeBytes, manifest } = inspectSnapshot(path);
  t.deepEqual(JSON.parse(stdout), { node: 'n1', path, sha256, sizeBytes, position: manifest.meta.position });
  t.true(sizeBytes > 600_000);
  t.is(manifest.countByKind['service'], 10);
  t.is(statSync(path).mode & 0o777, 0o600);
  t.deepEqual([readdirSync(folder), transfers()], [['a b.snapshot'], []]);
});

test.serial('a file is replaced only with --force, and a failure leaves it as it was', async (t) => {
  const folder = temporaryDirectory('saved');
  const path = join(folder, 'old');
  writeFileSync(path, 'old');
  t.regex((await save(path)).stderr, /exists already.*\n.*--force/u);
  t.regex(
    (await save(path, '--force', '--node', 'n9')).stderr,
    /n9 does not answer.*\n.*--node with a reachable controller: n1/u,
  );
  t.regex((await save(folder, '--force')).stderr, /is not a file/u);
  t.regex((await save(join(folder, 'no', 'such'))).stderr, /no\/such: .*invalid-path/u);
  t.deepEqual([readdirSync(folder), readFileSync(path, 'utf8')], [['old'], 'old']);
  t.is((await save(path, '--force')).code, 0);
  t.is(inspectSnapshot(path).manifest.createdBy, 'n1');
});

test.serial('a controller limits concurrent snapshot downloads, and deletes their files when it stops', async (t) => {
  const once = { node: 'n1', retry: false };
  for (let count = 0; count < downloadsMax; count += 1) await cluster.api.request('snapshot.open', {}, once);
  await t.throwsAsync(cluster.api.request('snapshot.open', {}, once), { code: 'overloaded' });
  t.is((await save(join(temporaryDirectory('save'), 'other'), '--as', 'other')).code, 0);
  await t.throwsAsync(cluster.api.request('snapshot.read', { id: 'of-another', offset: 0 }, once), {
    code: 'not-found',
  });
  const { agesMs, values } = await cluster.api.request('metrics.recent', {}, once);
  t.true(agesMs.length > 0 && values['commits']?.length === agesMs.length);
  await cluster.stop('n1');
  t.deepEqual(transfers(), []);
});

test.serial('a snapshot that is damaged on its way is not saved', async (t) => {
  const connection = await openConnection({ servers: [cluster.natsUrl], name: 'damaging' });
  t.teardown(() => connection.close());
  await cluster.restart('n1');
  await cluster.settles();
  const api = createApiClient({ connection, cluster: cluster.name, from: 'test' });
  const status = await api.request('status.get', {}, { node: 'n1' });
  const results: Readonly<Record<string, unknown>> = {
    get: { ...status, cluster: 'fake' },
    open: { id: 'a', sizeBytes: 3, sha256: '0'.repeat(64), position: status.position },
    read: { data: 'YWJj' },
  };
  connection.subscribe(subjectPatternsOf('fake').apiTo('*'), {
    callback: (_error, message) => {
      const result = results[message.subject.split('.').at(-1) ?? ''];
      message.respond(JSON.stringify({ v: 6, ok: true, node: 'n1', result }));
    },
  });
  await connection.flush();
  const path = join(temporaryDirectory('saved'), 'damaged');
  const reach = ['--nats', cluster.natsUrl, '--cluster', 'fake', '--node', 'n1'];
  t.regex((await callQuorate(['snapshot', 'save', path, ...reach], patience)).stderr, /does not match its checksum/u);
  t.deepEqual(readdirSync(join(path, '..')), []);
});

test.serial('an interrupted save leaves no file, also while the controller does not answer', async (t) => {
  const connection = await openConnection({ servers: [cluster.natsUrl], name: 'silent' });
  t.teardown(() => connection.close());
  const status = await cluster.api.request('status.get', {}, { node: 'n1' });
  const asked = Promise.withResolvers<void>();
  connection.subscribe(subjectPatternsOf('silent').apiTo('*'), {
    callback: (_error, message) => {
      if (message.subject.endsWith('snapshot.open')) asked.resolve();
      else message.respond(JSON.stringify({ v: 6, ok: true, node: 'n1', result: status }));
    },
  });
  await connection.flush();
  const folder = temporaryDirectory('saved');
  const reach = ['--nats', cluster.natsUrl, '--cluster', 'silent', '--node', 'n1'];
  const saving = await startQuorate(['snapshot', 'save', join(folder, 'file'), ...reach]);
  await asked.promise;
  t.is(readdirSync(folder).length, 1);
  await saving.kill('SIGINT');
  t.deepEqual(readdirSync(folder), []);
});

test.serial('the start command after restore --from repeats --insecure', async (t) => {
  // Create an entity, because a snapshot without entities cannot be restored.
  await cluster.api.request('model.create', { kind: 'service', name: 'restored' });
  const path = join(temporaryDirectory('saved'), 'file');
  t.is((await save(path)).code, 0);
  const where = ['--id', 'a', '--data-dir', join(temporaryDirectory('new'), 'a b'), '--nats', cluster.natsUrl];
  const args = ['restore', '--from', path, ...where, '--cluster', 'other', '--insecure', '--dry-run', '--json'];
  const { code, stdout, stderr } = await callQuorate(args, patience);
  t.is(code, 0, stderr);
  const { start } = JSON.parse(stdout);
  t.regex(start, /^quorate node --cluster other --id a --data-dir '\S+a b' --nats \S+ --insecure$/u);
});

const identities = [
  { role: 'controller', name: 'n1' },
  { role: 'operator', name: 'olga', access: 'admin' },
  { role: 'operator', name: 'rita', access: 'read-only' },
] as const;
type FlagsOf = (who: (typeof identities)[number]) => readonly string[];

const modes: Readonly<Record<string, () => Promise<FlagsOf>>> = {
  'keys in the configuration of NATS': async () => {
    const { url, store } = await startSecuredServer({ cluster: 'keys', identities });
    return (who) => ['--nats', url, '--tls-ca', store.authorityFile, '--nkey-seed-file', store.seedFile(who)];
  },
  'operator mode': async () => {
    const { urls, store } = await startOperatorServers('keys', 1);
    for (const who of identities) await addIdentity(store, who, Date.now());
    return (who) => ['--nats', urls.join(','), '--tls-ca', store.authorityFile, '--creds-file', store.credsFile(who)];
  },
};

for (const [mode, start] of Object.entries(modes))
  test.serial(
    `${mode}: every operator can save a snapshot, and a read-only one is refused a workflow before any prompt`,
    async (t) => {
      const flagsOf = await start();
      const [controller, olga, rita] = identities;
      const where = ['--id', 'n1', '--data-dir', temporaryDirectory('n1'), '--bootstrap', '--cluster', 'keys'];
      await startQuorate(['node', ...where, ...flagsOf(controller)]);
      const run = (who: (typeof identities)[number], ...args: readonly string[]) =>
        callQuorate([...args, '--cluster', 'keys', '--as', who.name, ...flagsOf(who)], patience);
      await eventually(async () => (await run(rita, 'status')).code === 0, { what: 'a leader', ...patience });
      for (const who of [rita, olga]) {
        const path = join(temporaryDirectory('saved'), 'file');
        const { code, stderr } = await run(who, 'snapshot', 'save', path);
        t.is(code, 0, stderr);
        t.true(existsSync(path));
      }
      const refused = await run(rita, 'upgrade', 'n1');
      t.regex(refused.stderr, /^error: rita has read-only access.*With --dry-run/su);
      t.regex((await run(rita, 'snapshot', 'create')).stderr, /^error: rita has read-only access/mu);
      for (const more of [['--dry-run'], []])
        t.regex(
          (await run(rita, 'restore', 'any', '--node', 'n1', ...more)).stderr,
          /read-only access.*administrator\.$/msu,
        );
      t.regex((await run(rita, 'upgrade', 'n1', '--dry-run')).stdout, /\d+ checks passed/u);
      t.notRegex((await run(rita, 'upgrade', 'n1', '--dry-run', '--verbose')).stdout, /checks passed/u);
      t.notRegex((await run(rita, 'status')).stdout, /Features in use/u);
    },
  );
