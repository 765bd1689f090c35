/** The disk of a killed controller is saved without a cluster, compared with another cluster, and brought back. */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspectSnapshot } from '../../../node/storage/snapshots/inspect.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, runProcess } from '../../support/process.js';
import { scenario } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const lost = await startCluster({ controllers: 1, name: 'lost' });
const current = await startCluster({ controllers: 1, name: 'current', natsUrl: lost.natsUrl });
const disk = lost.node('n1').dataDirectory;
const folder = temporaryDirectory('saved');
const file = join(folder, 'disk.snapshot');
const targetOf = ({ natsUrl, name }: TestCluster) => ['--nats', natsUrl, '--cluster', name];
const run = (args: readonly string[], env = {}) => callQuorate(args, { env, timeoutMs: 60_000 });
const quorate = (...args: string[]) => run([...args, ...targetOf(current)]);
const create = ({ api }: TestCluster, id: string, more = {}) =>
  api.request('model.create', { kind: 'service', id, name: id, ...more });
const namesIn = (list: readonly { name: string }[]) => list.map(({ name }) => name).sort();
let changedAt = 0;
const step = scenario();

step('only the typed flag reads a directory, and not while its controller runs', async (t) => {
  await create(lost, 'only-on-disk');
  changedAt = (await create(lost, 'changed', { tags: { side: 'disk' } })).entity.updatedAt;
  const config = join(temporaryDirectory('config'), 'quorate.yaml');
  writeFileSync(config, `node:\n  dataDir: ${disk}\n`);
  const online = ['snapshot', 'save', `${config}.snapshot`, '--config', config, ...targetOf(lost)];
  t.like(await run(online, { QUORATE_DATA_DIR: disk }), { code: 0 });
  t.regex((await run(['snapshot', 'save', file, '--data-dir', disk])).stderr, /data-dir-locked.*stop it first/s);
  t.deepEqual(readdirSync(folder), []);
});

step('the command that the doctor names saves the disk of a killed controller', async (t) => {
  await lost.kill('n1');
  const [, named = ''] = /`quorate (snapshot save .*)`/.exec((await run(['doctor', '--data-dir', disk])).stdout) ?? [];
  const saved = await run([...named.replace('FILE', file).split(' '), '--json']);
  t.is(saved.code, 0, saved.stderr);
  t.like(JSON.parse(saved.stdout), { node: 'n1', path: file, incomplete: undefined });
  t.is(statSync(file).mode & 0o777, 0o600);
  t.deepEqual(readdirSync(folder), ['disk.snapshot']);
  t.like(await run(['snapshot', 'save', join(disk, 'model.db'), '--force', '--data-dir', disk]), { code: 2 });
  const missing = join(folder, 'missing');
  t.not((await run(['snapshot', 'save', `${file}2`, '--data-dir', missing])).code, 0);
  t.false(existsSync(missing));
});

step('the loss of a restore is dated by the last change in the file, not by the time of saving', (t) => {
  t.is(inspectSnapshot(file).changedAt, changedAt);
});

step('diff shows what a snapshot has and lacks, even if a name has another id now', async (t) => {
  await create(current, 'changed', { tags: { side: 'cluster' } });
  await create(current, 'revoked', { kind: 'identity' });
  await create(current, 'again', { name: 'only-on-disk' });
  const { code, stdout, stderr } = await quorate('diff', '-f', file, '--json');
  t.is(code, 1, stderr);
  t.deepEqual(namesIn(JSON.parse(stdout).changes), ['changed', 'only-on-disk']);
  t.deepEqual(namesIn(JSON.parse(stdout).onlyInModel), ['only-on-disk', 'revoked']);
  await current.api.request('model.delete', { kind: 'service', id: 'again' });
});

step('import adds what is missing, and names the commands that overwrite and delete', async (t) => {
  const { code, stderr } = await quorate('import', file, '--yes');
  t.is(code, 0, stderr);
  t.regex(stderr, /The file is a snapshot of the cluster lost.*lacks 1 entity of the model: identity revoked/s);
  const tagsNow = async () => (await current.modelOf('n1')).find(({ id }) => id === 'changed')?.tags;
  t.deepEqual(namesIn(await current.modelOf('n1')), ['changed', 'only-on-disk', 'revoked']);
  t.deepEqual(await tagsNow(), { side: 'cluster' });

  const printed = (verb: string) => new RegExp(`\`quorate (${verb} .*)\``).exec(stderr)?.[1] ?? '';
  t.like(await run(printed('apply').split(' ')), { code: 0 });
  t.deepEqual(await tagsNow(), { side: 'disk' });
  t.like(await run(printed('diff').split(' ')), { code: 1 }, 'a lost deletion is a difference');
  const deletion = printed('model delete').replace('KIND NAME', 'identity revoked --yes');
  t.like(await run(deletion.split(' ')), { code: 0 });
  t.like(await quorate('diff', '-f', file), { code: 0 });
});

step('for an export, absent entities are named, and count as a difference', async (t) => {
  for (const name of ['model.json', 'model.yaml']) await quorate('export', '--file', join(folder, name));
  await create(current, 'later');
  for (const name of ['model.json', 'model.yaml']) {
    const { code, stderr } = await quorate('diff', '-f', join(folder, name));
    t.is(code, 1);
    t.regex(stderr, /lacks 1 entity of the model: service later/);
  }
  const part = join(folder, 'part.json');
  const whole = JSON.parse(readFileSync(join(folder, 'model.json'), 'utf8'));
  writeFileSync(part, JSON.stringify({ ...whole, router: 'r1', scope: 'own' }));
  for (const args of [
    ['diff', '-f', part],
    ['import', part, '--dry-run'],
  ]) {
    const { code, stdout, stderr } = await quorate(...args);
    t.is(code, 0);
    t.notRegex(stdout + stderr, /lacks/);
  }
});

step('a snapshot is read from a pipe, and a truncated one is named as such', async (t) => {
  const words = [process.execPath, quorateMain, 'import', '-', '--dry-run', ...targetOf(current)];
  const piped = await runProcess('sh', ['-c', 'cat "$0" | "$@"', file, ...words], { timeoutMs: 60_000 });
  t.regex(piped.stdout, /a snapshot of the cluster lost/, piped.stderr);
  const cut = join(folder, 'cut');
  writeFileSync(cut, readFileSync(file).subarray(0, 9_000));
  for (const args of [
    ['diff', '-f', cut],
    ['import', cut],
  ])
    t.regex((await quorate(...args)).stderr, /not a whole, undamaged snapshot/);
});
