/** A stored folder on its way from git to real agents, back again, and through every copy of the model. */

import { randomBytes } from 'node:crypto';
import { copyFileSync, rmSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import ava from 'ava';
import { fileBytesMax } from '../../../messaging/contents/blocks.js';
import { encodeBlocksAnswer } from '../../../messaging/contents/blocks-answer.js';
import { rootsIn } from '../../../messaging/contents/references.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { outputOf, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { runQuorate } from '../../support/process.js';
import { seededRandom } from '../../support/random.js';
import { once } from '../../support/shared-setup.js';
import { emptyFolder, executable, link, randomText, storeTree, type Tree, writeTree } from '../../support/trees.js';
import { eventually, patiently } from '../../support/wait.js';
import { folderFleet } from './support/folder-fleet.js';

const test = ava.serial;
const ids = ['shop-1', 'shop-2'];
const tree: Tree = {
  a: 'one\n',
  keyring: randomText(seededRandom(1), 700_000),
  'hooks/run': executable('#!/bin/sh\n'),
  'enabled/a': link('../a'),
  spool: emptyFolder,
};

const started = once(async () => {
  const cluster = await startCluster({ controllers: 1 });
  const fleet = await folderFleet(cluster, ids);
  await outputOf(fleet.apply(tree));
  for (const id of ids) await fleet.start(id);
  await fleet.settled();
  const run = (wanted: Tree): boolean => ids.every((id) => isDeepStrictEqual(fleet.treeOf(id), wanted));
  return { cluster, ...fleet, run };
});

ava.beforeEach((t) => t.timeout(300_000));

test('a folder arrives as it is; a harmful change stops at its canary, and an undo takes back a good one', async (t) => {
  const { apply, undoLast, run, settled } = await started();
  t.true(run(tree));
  t.is((await apply({ ...tree, a: 'harm\n' }, '--bake', '1s')).code, 1);
  await settled();
  t.true(run(tree));
  const { keyring: _, ...changed } = { ...tree, a: 'two\n', 'hooks/run': '#!/bin/sh\n' } as Tree;
  const plan = await outputOf(apply(changed, '--bake', '1s'));
  t.regex(plan, /keyring.*700,000 bytes/);
  t.notRegex(plan, /[0-9a-f]{64}/);
  t.true(run(changed));
  await outputOf(undoLast());
  t.true(run(tree));
  t.regex(await outputOf(apply(tree)), /unchanged|nothing/i);
});

test('`model get` shows files, an update of one keeps links and bits, and an export equals the model', async (t) => {
  const { quorate, at, run, undoLast } = await started();
  const shown = await outputOf(quorate('model get config web --json'));
  t.notRegex(shown, /"\/folder"/);
  t.regex(shown, /"enabled\/a": "one\\n"/);
  await outputOf(quorate('model', 'update', 'config', 'web', '--set', 'data.files.a=three', '--stages', 'none'));
  t.true(run({ ...tree, a: 'three' }));
  await outputOf(undoLast());
  await outputOf(quorate('export', '--file', at('export.yaml')));
  t.is(await outputOf(quorate('diff', '-f', at('export.yaml'))), '');
});

test('a snapshot, an export and the saved model of a router each bring the folder into another cluster', async (t) => {
  const { quorate, at } = await started();
  await outputOf(quorate('snapshot', 'save', at('saved.snapshot')));
  await outputOf(quorate('export', '--file', at('export.json')));
  const ways = [
    ['restore', at('saved.snapshot'), '--yes', '--i-understand', 'test'],
    ...['saved.snapshot', 'export.json', 'shop-1/data/model.json'].map((file) => ['import', at(file), '--yes']),
  ];
  for (const words of ways) {
    const cluster = await startCluster({ controllers: 1 });
    const other = await folderFleet(cluster, ids);
    await outputOf(quorateOn(cluster, { call: runQuorate, timeoutMs: 120_000 })(...words));
    await other.start('shop-1');
    await other.settled();
    t.true(isDeepStrictEqual(other.treeOf('shop-1'), tree), words.join(' '));
    await other.stop();
    await cluster.end();
  }
});

test("an import from a router's model without its pack names the config whose files are lost", async (t) => {
  const { at } = await started();
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const other = await folderFleet(cluster, []);
  // This process knows the files from its `apply`.
  const inOwnProcess = quorateOn(cluster, { call: runQuorate });
  copyFileSync(at('shop-1/data/model.json'), other.at('model.json'));
  const { stdout, stderr } = await inOwnProcess('import', other.at('model.json'), '--dry-run');
  t.regex((stdout + stderr).replaceAll(/\s+/g, ' '), /none of the given routers has its files.* from git web /);
});

test('a plan lists a shared folder once, and the metric counts it once', async (t) => {
  const cluster = await startCluster({ controllers: 1, nodeArguments: ['--http', '127.0.0.1:0'] });
  t.teardown(() => cluster.end());
  const { at, quorate } = await folderFleet(cluster, []);
  const config = (name: string) => `- { kind: config, name: ${name}, spec: { type: a, data: { files: !folder d } } }`;
  const entities = ['- { kind: configType, name: a, spec: { schema: {} } }', ...['one', 'two', 'three'].map(config)];
  writeTree(at('fleet'), { 'all.yaml': entities.join('\n'), 'd/only.conf': 'a line\n'.repeat(1_000) });
  const plan = await outputOf(quorate('diff', '-f', at('fleet')).then((result) => ({ ...result, code: 0 })));
  t.deepEqual([plan.match(/only\.conf/g)?.length, plan.match(/as in /g)?.length], [1, 2]);
  await outputOf(quorate('apply', '-f', at('fleet')));
  const { http } = await cluster.api.request('status.get', {}, { node: 'n1' });
  const bytes = async () =>
    Number(/^quorate_contents_bytes\S* (\d+)/m.exec(await (await fetch(`http://${http}/metrics`)).text())?.[1]);
  await eventually(async () => (await bytes()) > 7_000, { what: 'the metric' });
  t.true((await bytes()) < 8_000);
});

test('the plan of a restore shows the files that differ, also beside one of the largest size', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { apply, quorate, at, undoLast } = await folderFleet(cluster, []);
  const large = randomBytes(fileBytesMax).toString('latin1');
  await outputOf(apply({ a: 'one\n', same: 'same\n', large, keyring: '\0' }));
  await outputOf(quorate('snapshot', 'save', at('saved.snapshot')));
  await outputOf(apply({ a: 'two\n', same: 'same\n', large, keyring: '\0\0' }));
  const plan = await outputOf(quorate('restore', at('saved.snapshot'), '--dry-run', '--list'));
  t.regex(plan, /files\.a\s+@@.*\s+-two\s+\+one.*files\.keyring\s+@@.*\s+-\(2 bytes.*\+\(1 byte/s);
  t.notRegex(plan, /files\.(same|large)/);
  await outputOf(quorate('model history --json'));
  await outputOf(undoLast());
});

test('a router gets only the blocks of its own configs, whatever hashes it knows', async (t) => {
  const { cluster } = await started();
  const packed = new Map<string, Uint8Array>();
  const files = storeTree({ key: 'secret' }, packed);
  await cluster.api.request('content.put', {
    blocks: [...packed.values()].map((each) => Buffer.from(each).toString('base64')),
  });
  const spec = { type: 'web.v1', data: { files } };
  await cluster.api.request('model.create', { kind: 'config', id: 'other', name: 'other', spec });
  await cluster.api.request('model.create', {
    kind: 'router',
    id: 'owner',
    name: 'owner',
    spec: { configs: ['other'] },
  });
  const [root = ''] = rootsIn(files);
  const subjects = subjectsOf(cluster.name);
  const ask = async (router: string, config: string): Promise<string> => {
    const connection = await openConnection({
      servers: [cluster.natsUrl],
      name: router,
      inbox: subjects.inbox('router', router),
    });
    const request = { v: 1, router, want: { what: 'model', cursor: null }, blocks: { config, root, places: [[0, 0]] } };
    const { data } = await connection.request(
      subjects.routerRequest(router, 'hello'),
      JSON.stringify(request),
      patiently,
    );
    await connection.close();
    return Buffer.from(data).toString('latin1');
  };
  for (const config of ['other', 'web']) t.regex(await ask('shop-1', config), /"code":"not-found"/);
  t.is(
    await ask('owner', 'other'),
    Buffer.from(encodeBlocksAnswer([...packed.values()].slice(0, 1))).toString('latin1'),
  );
});

test('an agent repairs its files and goes back without the controllers, and fetches a lost pack again', async (t) => {
  const { cluster, apply, at, start, treeOf, settled, run } = await started();
  rmSync(at('shop-1/data/quorate-contents.pack'));
  await start('shop-1');
  await outputOf(apply({ ...tree, b: 'new' }, '--stages', 'none'));
  await settled();
  t.true(run({ ...tree, b: 'new' }));
  await cluster.stop('n1');
  rmSync(at('shop-2/conf.d'), { recursive: true });
  await start('shop-2');
  await eventually(() => isDeepStrictEqual(treeOf('shop-2'), { ...tree, b: 'new' }), { what: 'the folder to return' });
});
