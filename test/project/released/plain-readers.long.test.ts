/** The agents and the commands of 0.12.0 know no stored files, and never meet a reference unawares. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { outputOf } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { runProcess } from '../../support/process.js';
import { executable, link, storeTree, type Tree } from '../../support/trees.js';
import { eventually } from '../../support/wait.js';
import { folderFleet } from '../../system/agent/support/folder-fleet.js';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { commits } from './sources.js';

const commit = commits['0.12.0'];
const test = releaseRefused(commit) === null ? ava.serial : ava.serial.skip;
const atOnce = ['--stages', 'none'];
const oneLine = ({ stdout, stderr }: { stdout: string; stderr: string }) => (stdout + stderr).replaceAll(/\s+/g, ' ');

async function start(t: ExecutionContext) {
  // Includes the first build of the release.
  t.timeout(900_000);
  const older = path.join(olderBuildOf(commit), 'packed', 'quorate.js');
  const cluster = await startCluster({ controllers: 1 });
  const fleet = await folderFleet(cluster, ['shop']);
  t.teardown(async () => {
    await fleet.stop();
    await cluster.end();
  });
  const isPlain = async () =>
    !JSON.stringify(await cluster.api.request('model.get', { kind: 'config', id: 'web' })).includes('"/folder"');
  const reloads = () => readFileSync(fleet.at('shop/reloads'), 'utf8').length;
  return { ...fleet, cluster, older, isPlain, reloads };
}

test('an older agent is refused until `apply` stores plain data, and its upgrade reloads nothing', async (t) => {
  const { apply, start: startAgent, older, settled, treeOf, isPlain, cluster, undoLast, reloads } = await start(t);
  await outputOf(apply({ a: 'zero' }));
  await outputOf(apply({ a: 'one' }));
  t.false(await isPlain());
  await (await startAgent('shop', older)).waitForLog('too old to fetch');
  await outputOf(apply({ a: 'one' }));
  await settled();
  t.deepEqual([await isPlain(), treeOf('shop')], [true, { a: 'one' }]);

  const patch = { spec: { data: { files: storeTree({ a: 'one' }) } } };
  await t.throwsAsync(cluster.api.request('model.update', { kind: 'config', id: 'web', patch }), {
    code: 'unsupported-version',
  });
  t.regex(oneLine(await undoLast()), /router shop would get stored files/);
  const binary = await apply({ a: '\xff' }, ...atOnce);
  t.is(binary.code, 1);
  t.regex(oneLine(binary), /router shop can use only plain data, and a file is binary/);
  for (const tree of [{ a: 'a', A: 'A' }, { '1/2/3/4/5/6/7/8/9': '' }] as readonly Tree[])
    t.regex(oneLine(await apply({ b: 'b', ...tree }, ...atOnce)), /only plain data, and .*(in case|8 levels)/);
  const lossy = await apply({ a: executable('two') }, ...atOnce);
  t.is(lossy.code, 0);
  t.regex(oneLine(lossy), /without its executable bits \(a\)/);
  await outputOf(apply({ a: 'three' }, ...atOnce));

  const before = reloads();
  await startAgent('shop');
  await settled();
  await outputOf(apply({ a: 'three' }));
  t.deepEqual([await isPlain(), reloads()], [true, before]);
  await outputOf(apply({ a: '\xff' }, ...atOnce));
  t.deepEqual([await isPlain(), treeOf('shop')], [false, { a: '\xff' }]);
});

test('an agent that goes back to 0.12.0 keeps its files, and follows again after the next `apply`', async (t) => {
  const { apply, start: startAgent, older, settled, treeOf, routerOf, at } = await start(t);
  await outputOf(apply({ a: 'one', b: 'one', on: link('a') }));
  await startAgent('shop');
  await settled();
  await (await startAgent('shop', older)).waitForLog('too old to fetch');
  await eventually(async () => (await routerOf('shop'))?.plainOnly, { what: 'the leader to know its version' });
  t.deepEqual(treeOf('shop'), { a: 'one', b: 'one', on: link('a') });
  execFileSync('sh', ['-c', 'cp --remove-destination "$(readlink -f "$1")" "$1"', 'sh', at('shop/conf.d/on')]);
  await outputOf(apply({ a: 'two', on: link('a') }, ...atOnce));
  await settled();
  t.deepEqual(treeOf('shop'), { a: 'two', on: 'two' });
});

test('a snapshot with stored files is not restored over an older agent', async (t) => {
  const { apply, start: startAgent, older, settled, quorate, at, cluster } = await start(t);
  await outputOf(apply({ a: 'one' }));
  await outputOf(quorate('snapshot', 'save', at('stored.snapshot')));
  await (await startAgent('shop', older)).waitForLog('too old to fetch');
  await outputOf(apply({ a: 'one' }));
  await settled();
  const refused = await quorate('restore', at('stored.snapshot'), '--yes', '--i-understand', cluster.name);
  t.not(refused.code, 0);
  t.regex(oneLine(refused), /could not fetch the stored files of their configs \(shop\)/);
});

test('an older command makes a whole copy, or fails', async (t) => {
  const { apply, older, at, cluster, quorate } = await start(t);
  await outputOf(apply({ a: 'one' }));
  const run = (...words: readonly string[]) =>
    runProcess(process.execPath, [older, ...words, '--nats', cluster.natsUrl, '--cluster', cluster.name]);
  t.not((await run('export', '--file', at('export.json'))).code, 0);
  t.false(existsSync(at('export.json')));
  const { code } = await run('snapshot', 'save', at('older.snapshot'));
  t.is(existsSync(at('older.snapshot')), code === 0);
  if (code === 0) await outputOf(quorate('import', at('older.snapshot'), '--dry-run'));
  await outputOf(quorate('export', '--file', at('newer.json')));
  await outputOf(quorate('snapshot', 'save', at('newer.snapshot')));
  for (const file of ['newer.json', 'newer.snapshot']) t.not((await run('import', at(file), '--yes')).code, 0, file);
});
