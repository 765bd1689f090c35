/** Stored folders with links, executable files and empty subfolders arrive on a real disk. The system judges each link. */

import * as fs from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { ManagedFiles } from '../../../../console/agent/managed-files.js';
import type { ApplyRule } from '../../../../console/agent/rules/rule.js';
import { noConfig } from '../../../../messaging/clients/router/config/guard-state.js';
import { verifiedBlocks } from '../../../../messaging/contents/read.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { quickCount } from '../../../support/sample.js';
import { testSeed } from '../../../support/seed.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { emptyFolder, executable, link, readTree, storeTree, type Tree, writeTree } from '../../../support/trees.js';
import { never } from '../../../system/agent/support/machine.js';

type FolderRule = Partial<NonNullable<ApplyRule['folder']>>;

function site(byHand: Tree = {}, more: (here: string) => FolderRule = () => ({})) {
  const here = temporaryDirectory('trees');
  const folder = path.join(here, 'conf.d');
  fs.mkdirSync(folder);
  writeTree(here, { 'outside/a': 'secret' });
  writeTree(folder, byHand);
  const packed = new Map<string, Uint8Array>();
  const rule = { types: 'web.v1', files: [], reload: 'reload', timeout: 60_000, healthDelay: 0 };
  let passed = [noConfig.key];
  /** Each call is a new start of the agent. Returns the reason of a rejection. */
  const give = async (tree: Tree | undefined, isGood = false): Promise<string | undefined> => {
    const managed = new ManagedFiles(
      { ...rule, folder: { path: folder, field: 'files', ...more(here) } },
      {
        name: 'web',
        folder: path.join(here, 'data'),
        routerId: 'shop',
        env: {},
        log: () => undefined,
        shell: async () => ({ isOk: true, output: Buffer.alloc(0) }),
        blocks: verifiedBlocks((hash) => packed.get(hash)),
      },
    );
    const data = tree && { files: storeTree(tree, packed) };
    const key = data === undefined ? noConfig.key : JSON.stringify(data);
    try {
      await managed.apply(data, {
        signal: never,
        key,
        passed,
        reason: 'change',
        revision: 'r1',
        good: isGood ? passed.at(-1) : undefined,
        isUndo: async () => false,
      });
    } catch (error) {
      return (error as Error).message;
    }
    passed = [...passed, key].slice(-2);
    return undefined;
  };
  return { here, folder, give, tree: () => readTree(folder), modeOf: (name: string) => modeAt(folder, name) };
}

const modeAt = (folder: string, name: string): string =>
  (fs.statSync(path.join(folder, name)).mode & 0o7777).toString(8);

const names = ['a', 'b', 'up', 'sub', 'sub/a', 'sub/up', 'sub/deep/a', 'other/l'];
const innerTargets = ['a', 'b', 'sub', 'sub/a', '.', '..', '../a', '../sub'];
const outerTargets = [
  '../outside',
  '../outside/a',
  'up/../outside/a',
  'sub/up/../outside/a',
  'up/../../outside',
  '/dev/null',
];
const treeWith = (entry: fc.Arbitrary<Tree[string]>): fc.Arbitrary<Tree> =>
  fc
    .dictionary(fc.constantFrom(...names), entry, { noNullPrototype: true, maxKeys: 4 })
    .map((tree) =>
      Object.fromEntries(
        Object.entries(tree).filter(([name]) => !Object.keys(tree).some((each) => name.startsWith(`${each}/`))),
      ),
    );
const drawnTree = treeWith(
  fc.oneof(
    { weight: 5, arbitrary: fc.constantFrom('one', 'two\xff\0', executable('one'), emptyFolder) },
    { weight: 2, arbitrary: fc.constantFrom(...innerTargets).map(link) },
    { weight: 1, arbitrary: fc.constantFrom(...outerTargets).map(link) },
  ),
);
const drawnSite = treeWith(fc.constantFrom('by hand', link('../outside'), link('../outside/a'), link('../../outside')));
const linksOf = (tree: Tree) => Object.keys(tree).filter((name) => 'link' in Object(tree[name]));

for (const linksTo of [[], ['/']])
  test(`drawn trees arrive whole or not at all, stay inside, and leave the site as it was (linksTo: [${linksTo}])`, async (t) => {
    const seen = { accepted: 0, withLinks: 0, overLinks: 0, rejected: 0 };
    const property = fc.asyncProperty(
      drawnSite,
      fc.array(drawnTree, { minLength: 2, maxLength: 4 }),
      async (byHand, trees) => {
        const { here, folder, give, tree } = site(byHand, () => ({ linksTo }));
        for (const wanted of trees) {
          const before = tree();
          const reason = await give(wanted);
          t.deepEqual(readTree(path.join(here, 'outside')), { a: 'secret' });
          t.deepEqual(
            fs.readdirSync(here).filter((name) => name !== 'data'),
            ['conf.d', 'outside'],
          );
          seen[reason === undefined ? 'accepted' : 'rejected'] += 1;
          if (reason !== undefined) {
            t.regex(
              reason,
              linksTo.length > 0 ? /^cannot write/ : /`linksTo`|^cannot write/,
              JSON.stringify({ before, wanted }),
            );
            t.deepEqual(tree(), before);
            continue;
          }
          const untouched = Object.entries(byHand).filter(([name]) => !(name in wanted));
          const isFilled = ([name]: readonly [string, unknown]) =>
            untouched.some(([other]) => other.startsWith(`${name}/`));
          t.deepEqual(
            tree(),
            Object.fromEntries([...untouched, ...Object.entries(wanted).filter((each) => !isFilled(each))]),
          );
          seen.withLinks += Number(linksOf(wanted).length > 0);
          seen.overLinks += Number(linksOf(wanted).some((name) => linksOf(byHand).includes(name)));
          for (const name of linksTo.length > 0 ? [] : linksOf(wanted)) {
            const real = tryOr(() => fs.realpathSync.native(path.join(folder, name)), 'nowhere');
            t.true(`${real}/`.startsWith(`${folder}/`), `${name} leads to ${real}`);
          }
        }
        t.is(await give(undefined), undefined);
        t.deepEqual(tree(), byHand);
      },
    );
    await fc.assert(property, { seed: testSeed(), numRuns: quickCount(120) });
    t.log(seen);
    t.true(seen.rejected > 0 && seen.withLinks > 0 && seen.accepted > quickCount(50));
  });

test('a link is judged by where it leads, and the rejection names the key that would allow it', async (t) => {
  const tree = { 'sub/a': 'a', 'sub/up': link('..'), allowed: link('../outside/allowed') };
  const targets = (here: string): Record<string, boolean> => ({
    'sub/a': true,
    './sub/../sub': true,
    [`${here}/conf.d/sub/a`]: true,
    '/dev/null': true,
    '../outside/allowed/a': true,
    allowed: true,
    'allowed/..': false,
    'allowed/../a': false,
    '/dev/zero': false,
    missing: false,
    'sub/up': false,
    'sub/up/sub/a': false,
    'sub/up/../a': false,
    'sub/up/../outside/a': false,
    '../outside/allowed/../a': false,
    '../outside/allowed-too': false,
    [`${here}/conf.d-old/sub/a`]: false,
  });
  const { here, give } = site({}, (at) => ({ linksTo: ['/dev/null', `${at}/outside/allowed`] }));
  for (const [target, isAccepted] of Object.entries(targets(here))) {
    const reason = await give({ ...tree, l: link(target) });
    t.regex(reason ?? 'accepted', isAccepted ? /^accepted$/ : /^the link l leads to .* `linksTo`/, target);
  }
});

test('a link takes over a link, which returns with the removal; a file does not', async (t) => {
  const byHand = { on: link('../outside/a') };
  const { give, tree } = site(byHand);
  t.regex((await give({ on: 'file' })) ?? '', /on is a link/);
  t.is(await give({ a: 'a', on: link('a') }), undefined);
  await give(undefined);
  t.deepEqual(tree(), byHand);
});

test('a file is executable for whoever may read it, unless the rule names a mode, which new subfolders follow', async (t) => {
  const wanted = { 'sub/run': executable('#!'), 'sub/plain': '', own: executable('#!'), spool: emptyFolder };
  for (const [mode, modes] of [
    [undefined, ['755', '644', '750', '755', '755']],
    [0o640, ['640', '640', '640', '750', '750']],
  ] as const) {
    const { folder, give, modeOf } = site({ own: '' }, () => ({ mode }));
    fs.chmodSync(path.join(folder, 'own'), 0o640);
    await give(wanted);
    t.deepEqual(['sub/run', 'sub/plain', 'own', 'sub', 'spool'].map(modeOf), [...modes]);
    await give({ ...wanted, own: '#!' });
    t.is(modeOf('own'), '640');
  }
});

test('a site whose files were taken over follows drawn trees as an empty site does', async (t) => {
  const trees = treeWith(fc.constantFrom('one', 'two', link('.')));
  let replaced = 0;
  const property = fc.asyncProperty(treeWith(fc.constant('by hand')), trees, async (byHand, wanted) => {
    const { give, tree } = site(byHand, () => ({ linksTo: ['/'] }));
    for (const each of [byHand, wanted, byHand]) {
      t.is(await give(each, true), undefined, JSON.stringify({ byHand, wanted }));
      t.deepEqual(tree(), each);
    }
    replaced += Number(
      Object.keys(wanted).some((name) => Object.keys(byHand).some((each) => each.startsWith(`${name}/`))),
    );
  });
  await fc.assert(property, { seed: testSeed(), numRuns: quickCount(80) });
  t.log({ replaced });
  t.true(replaced > 0);
});

test('a subfolder that was taken over stays if it has another file, or a mode of its own', async (t) => {
  for (const more of [{ 'sub/own': 'own' }, {}] as readonly Tree[]) {
    const { folder, give, tree } = site({ 'sub/a': 'a', ...more });
    if (!('sub/own' in more)) fs.chmodSync(path.join(folder, 'sub'), 0o700);
    await give({ 'sub/a': 'a' }, true);
    t.regex((await give({ sub: 'file' }, true)) ?? '', /sub is a folder that the agent may not remove/);
    t.is(await give({ b: 'b' }, true), undefined);
    t.deepEqual(tree(), { b: 'b', ...('sub/own' in more ? more : { sub: emptyFolder }) });
  }
});

test('names that differ only in case arrive, unless both spellings of an entry lead to one file', async (t) => {
  const wanted = { 'E/a': 'upper', 'e/a': 'lower' };
  const plain = site({ own: '', OWN: '' });
  t.is(await plain.give(wanted), undefined);
  t.like(plain.tree(), wanted);
  const folding = site({ own: '' });
  fs.linkSync(path.join(folding.folder, 'own'), path.join(folding.folder, 'OWN'));
  t.regex((await folding.give(wanted)) ?? '', /differ only in case, which .* cannot tell apart/);
  t.is(await folding.give({ 'e/a': 'lower' }), undefined);
});
