/** Every snapshot in a backup folder answers to its name, and no name reaches beyond the folders. */
import { copyFileSync, linkSync, mkdirSync, readdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { mergedSnapshots, unprunedNote } from '../../../console/presentation/snapshots.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { SnapshotView } from '../../../messaging/wire/schemas/api.js';
import { cataloguedMax } from '../../../node/storage/snapshots/catalogue.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const [scheduled, outside] = [temporaryDirectory('scheduled'), temporaryDirectory('outside')];
const cluster = await startCluster({
  controllers: 1,
  nodeArguments: ['--backup-every', '1h', '--backup-dir', scheduled],
});
const { api } = cluster;
const node = 'n1';
const quorate = quorateOn(cluster, { timeoutMs: 60_000 });
const create = (name: string) => api.request('snapshot.create', { name }, { node });
const listed = async () =>
  (await api.request('snapshot.list', {}, { node, timeoutMs: 150_000 })).snapshots.map(({ name }) => name);

await api.request('model.create', { kind: 'service', name: 'first' });
const first = await create('first');
const backups = dirname(first.path);
const forging = 'a\n✔ forged \u001b[2J';
test.after.always(() => cluster.end());

test.serial('a snapshot can be listed, verified, saved and restored by any name', async (t) => {
  const odd = [
    'first-journal',
    'first-wal',
    'my backup (1).db',
    '备份',
    '007',
    '-x',
    'spaced ',
    'n'.repeat(255),
    forging,
  ];
  const names = ['first', 'latest', 'nightly', 'old'];
  for (const [folder, prefix] of [
    [backups, ''],
    [scheduled, 's'],
  ] as const)
    for (const name of odd.map((each) => (prefix + each).slice(0, 255))) {
      copyFileSync(first.path, join(folder, name));
      names.push(name);
    }
  mkdirSync(join(backups, '2025'));
  copyFileSync(first.path, join(backups, '2025', 'old'));
  symlinkSync('first', join(backups, 'latest'));
  symlinkSync('2025/old', join(backups, 'old'));
  symlinkSync(join(scheduled, 's007'), join(backups, 'nightly'));
  const shown = await listed();
  t.deepEqual(
    names.filter((name) => !shown.includes(name)),
    ['nightly'],
  );
  for (const name of names)
    for (const args of [
      ['snapshot', 'verify', '--node', node, '--', name],
      ['snapshot', 'save', join(outside, 'saved'), '--force', '--node', node, `--name=${name}`],
      ['restore', '--node', node, '--dry-run', '--', name],
    ]) {
      const { code, stdout, stderr } = await quorate(...args);
      t.is(code, 0, `${args.join(' ')}: ${stderr}`);
      t.notRegex(stdout + stderr, /^✔ forged/m, args.join(' '));
    }
  await create('pre-wal');
  t.true((await listed()).includes('pre-wal'));
});

test.serial('no name leads out of the folders, or forges a line', async (t) => {
  copyFileSync(first.path, join(outside, 'secret'));
  symlinkSync(join(outside, 'secret'), join(backups, 'link'));
  symlinkSync(outside, join(backups, 'folder'));
  symlinkSync('folder/secret', join(backups, 'through'));
  symlinkSync(join(outside, 'secret'), join(scheduled, 'far'));
  symlinkSync(join(scheduled, 'far'), join(backups, 'twice'));
  symlinkSync('loop', join(backups, 'loop'));
  const names = ['link', 'through', 'far', 'twice', 'loop', 'folder', 'folder/secret', '..', '../model.db', 'a\0b'];
  for (const name of [...names, join(outside, 'secret'), '备'.repeat(200)])
    for (const verb of ['snapshot.verify', 'snapshot.open', 'restore.take'] as const)
      await t.throwsAsync(
        api.request(verb, verb === 'restore.take' ? { name: 'first', listedName: name } : { name }, { node }),
        { code: 'not-found' },
        `${verb} ${name}`,
      );
  t.false((await listed()).some((name) => names.includes(name)));
  writeFileSync(join(backups, `damaged ${forging}`), 'no snapshot');
  const { stdout, stderr } = await quorate('snapshot', 'list');
  t.regex(stderr, /damaged a/);
  t.notRegex(stdout + stderr, /^✔ forged/m);
});

test.serial('files with nearly the same name, or the same name in both folders, stay apart', async (t) => {
  const verify = (name: string) => api.request('snapshot.verify', { name }, { node });
  writeFileSync(join(backups, 'first '), 'garbage');
  await t.throwsAsync(verify('first '), { code: 'snapshot-invalid' });
  const other = await create('other');
  copyFileSync(other.path, join(scheduled, 'first'));
  const names = (await listed()).filter((name) => /^first( \(|$)/.test(name));
  const found = await Promise.all(names.map(verify));
  t.deepEqual(
    found.map(({ sha256 }) => sha256),
    [first.sha256, other.sha256],
  );
});

test('a file in a shared folder is listed once, and hides no other file of its name', (t) => {
  const file = (createdBy: string, createdAt: number) =>
    ({ name: 'x', path: '/x', createdBy, createdAt }) as SnapshotView;
  const holders = (one: SnapshotView, other: SnapshotView) =>
    mergedSnapshots([
      ['n1', [one]],
      ['n2', [other]],
    ]).map((each) => each.node);
  t.deepEqual(holders(file('n2', 1), file('n2', 1)), ['n2']);
  t.deepEqual(holders(file('old', 1), file('old', 1)), ['n1']);
  t.deepEqual(holders(file('n1', 2), file('n1', 1)), ['n1', 'n2']);
});

test.serial('a snapshot is found behind more files than are listed', async (t) => {
  t.timeout(300_000);
  const { path } = await create('oldest');
  utimesSync(path, 1, 1);
  for (let n = 0; n < cataloguedMax; n += 1) linkSync(join(backups, '007'), join(backups, `hourly-${n}`));
  t.false((await listed()).includes('oldest'));
  t.is((await quorate('restore', 'oldest', '--node', node, '--dry-run')).code, 0);
});

test('the listing names the scheduled backups that no member prunes', (t) => {
  const of = (createdBy: string, origin: string) => ({ createdBy, origin }) as SnapshotView;
  const kept = [of('n1', 'scheduled'), of('old', 'manual')];
  t.is(unprunedNote(kept, ['n1']), undefined);
  t.regex(
    unprunedNote([...kept, of('old', 'scheduled')], ['n1']) ?? '',
    /^No member prunes the 1 scheduled backup of old/,
  );
});

test.serial('an undo that fails on a name gives advice that works', async (t) => {
  await api.request('model.create', { kind: 'service', id: 'shop', name: 'shop' });
  const { position } = await api.request('model.delete', { kind: 'service', id: 'shop' });
  await api.request('model.create', { kind: 'service', id: 'other', name: 'shop' });
  const undo = () => quorate('model', 'undo', formatPosition(position), '--yes');
  t.regex((await undo()).stderr, /Rename or delete the entity that has this name/);
  await api.request('model.update', { kind: 'service', id: 'other', patch: { name: 'shop-2' } });
  t.is((await undo()).code, 0);
});

test.serial('dry runs leave the file of a waiting restore alone, and few files behind', async (t) => {
  const { sha256, sizeBytes } = await api.request('restore.take', { name: 'first' }, { node });
  for (const name of ['b', 'c', 'd', 'e']) {
    await api.request('model.create', { kind: 'service', name });
    const { path } = await create(name);
    t.is((await quorate('restore', ...(name === 'c' ? [path] : [name, '--node', node]), '--dry-run')).code, 0);
  }
  t.is(readdirSync(join(backups, '..', 'restore')).length, 3);
  const parameters = { workflow: 'restore', sha256, sizeBytes, name: 'first' } as const;
  const started = await api.request('operation.start', parameters);
  await eventually(async () => (await api.request('operation.get', started)).finishedAt !== null, {
    what: 'the restore',
  });
  t.deepEqual(
    (await api.request('model.list', { kind: 'service' })).entities.map(({ name }) => name),
    ['first'],
  );
});
