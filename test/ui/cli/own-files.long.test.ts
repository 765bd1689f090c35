/** Files of the operator that have the names of ours, or lie in our folders, survive. */
import { execFileSync, spawnSync } from 'node:child_process';
import { lstatSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { DemoDirectory } from '../../../console/demo/record.js';
import { removeWithinDisk } from '../../../console/deploy/host/removal.js';
import { WrittenFiles } from '../../../messaging/files/written-files.js';
import { removeWorkFiles } from '../../../node/storage/directory/files.js';
import { callQuorate } from '../../support/cli.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';
import { enrol } from '../../system/security/operator-world.js';
import { auth, startRegisterWorld } from '../../system/security/register-world.js';

const withMounts = process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'true']).status === 0 ? test : test.skip;

function folderWith(names: readonly string[], folder = temporaryDirectory('own')): string {
  for (const file of names.map((name) => path.join(folder, name))) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, 'mine');
  }
  return folder;
}
const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    lstatSync(path.join(folder, name)).isFile(),
  );
const mineIn = (folder: string): string[] =>
  filesIn(folder)
    .filter((name) => readFileSync(path.join(folder, name), 'utf8') === 'mine')
    .sort((a, b) => a.localeCompare(b));

for (const line of [
  'auth init',
  'auth init --mode operator',
  'deploy plan --cluster lab --hosts 127.0.0.1 --standalone',
])
  test.serial(`${line} keeps a file under each name that it writes`, async (t) => {
    const run = (folder: string) => callQuorate([...line.split(' '), '--dir', folder]);
    const clean = folderWith([]);
    await run(clean);
    const names = filesIn(clean).filter((name) => !['auth.json', 'plan.json', '.gitignore'].includes(name));
    const folder = folderWith(names);
    const { code, stderr } = await run(folder);
    t.is(code, 0, stderr);
    t.regex(stderr, /ca\.key\.kept-1/);
    t.is(mineIn(folder).length, names.length);
  });

test.serial('an enrolment and a new key keep foreign files, and follow a link', async (t) => {
  const { store } = await startRegisterWorld(1);
  const folder = folderWith(['ca.pem', 'router.creds']);
  symlinkSync('real.yaml', path.join(folder, 'quorate.yaml'));
  t.like(await enrol((await auth(store, 'enrol router r1')).stdout.trim(), folder), { code: 0 });
  t.deepEqual(mineIn(folder), ['ca.pem.kept-1', 'router.creds.kept-1']);
  t.true(filesIn(folder).includes('real.yaml'));
  folderWith(['creds/operator-bob.creds'], store.directory);
  await auth(store, 'add operator bob');
  t.deepEqual(mineIn(store.directory), ['creds/operator-bob.creds.kept-1']);
});

test.serial('the folder of a leaf node loses neither foreign files nor edits, and keeps none of its own', async (t) => {
  const { store } = await startRegisterWorld(1);
  const folder = folderWith(['server.key', 'notes'], store.leafFolder('s1'));
  const write = async () => (await auth(store, 'leaf s1 --host 127.0.0.1 --routers r1')).stderr;
  t.regex(await write(), /server\.key\.kept-1/);
  t.notRegex(await write(), /kept-/);
  folderWith(['nats-server.conf'], folder);
  t.regex(await write(), /nats-server\.conf\.kept-1/);
  await auth(store, 'revoke leaf s1 --yes');
  const kept = ['nats-server.conf.kept-1', 'notes', 'server.key.kept-1'];
  t.deepEqual([mineIn(folder), filesIn(folder).length], [kept, kept.length]);
});

test('a list of written files knows exactly its texts, also after it was stored', async (t) => {
  const file = fc.record({
    name: fc.constantFrom('a', 'a b', '/etc/a'),
    text: fc.string({ unit: 'binary', maxLength: 2 }),
  });
  const list = path.join(folderWith([]), 'list');
  const property = fc.property(fc.array(file), fc.array(file), file, (first, second, asked) => {
    writeFileSync(list, new WrittenFiles().with(first).text);
    const written = WrittenFiles.read(list)?.with(second);
    const all = [...first, ...second];
    return (
      all.every((each) => written?.has(each)) &&
      written?.has(asked) === all.some(({ name, text }) => name === asked.name && text === asked.text)
    );
  });
  await t.notThrowsAsync(fc.assert(property, drawn(50)));
});

test('whatever cannot be read is not taken for a written file', (t) => {
  const folder = folderWith(['edited']);
  const at = (name: string) => path.join(folder, name);
  writeFileSync(at('ours'), 'text');
  symlinkSync('elsewhere', at('dangling'));
  symlinkSync('loop', at('loop'));
  const names = ['ours', 'absent', 'edited', 'dangling', 'loop'];
  const written = new WrittenFiles().with(names.map((name) => ({ name, text: 'text' })));
  t.deepEqual(
    names.filter((name) => written.findsOther(name, at(name))),
    ['edited', 'dangling', 'loop'],
  );
});

test('a demo keeps the config files and the pids of others', (t) => {
  const folder = folderWith(['quorate.yaml', 'pids/web', 'nats-server/nats-server.conf', 'router1/endpoints.json']);
  const demo = DemoDirectory.open(folder, false, {});
  demo.setNats('nats://127.0.0.1:1', 'demo');
  demo.cleanUp();
  t.deepEqual(mineIn(folder), [
    'nats-server/nats-server.conf.kept-1',
    'pids/web',
    'quorate.yaml.kept-1',
    'router1/endpoints.json.kept-1',
  ]);
});

test('a controller deletes only its own work files', (t) => {
  const foreign = ['20270101.snapshot', 'eu/incoming.db', 'file-a/notes', 'fleet.yaml', 'monday.snapshot'];
  const folder = folderWith([...foreign, '.restored.db.unfinished-wal', 'file-a/incoming.db']);
  removeWorkFiles(folder);
  t.deepEqual(mineIn(folder), foreign);
});

withMounts('an uninstallation deletes nothing from a mounted share', (t) => {
  const share = folderWith(['dump.sql']);
  const data = folderWith(['raft.db', 'backups/own', 'backups/the share/hidden']);
  execFileSync('mount', ['--bind', share, path.join(data, 'backups/the share')]);
  t.teardown(() => void execFileSync('umount', [path.join(data, 'backups/the share')]));
  removeWithinDisk(data);
  t.deepEqual(mineIn(data), ['backups/the share/dump.sql']);
});
