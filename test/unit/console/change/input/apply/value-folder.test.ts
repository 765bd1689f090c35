import { execFileSync } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { readFiles } from '../../../../../../console/change/flows/input.js';
import { knownBlocks } from '../../../../../../console/contents/known.js';
import { fileBytesMax, folderFilesMax, isFileEntry } from '../../../../../../messaging/contents/blocks.js';
import { readFile, readFolder } from '../../../../../../messaging/contents/read.js';
import { rootsIn } from '../../../../../../messaging/contents/references.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';
import { emptyFolder, executable, link, type Tree, writeTree } from '../../../../../support/trees.js';

async function read(files: Tree, { folder = 'conf.d', prepare = (_fleet: string): void => {} } = {}) {
  const fleet = path.join(temporaryDirectory('git'), 'fleet');
  const config = `{ kind: config, name: web, spec: { type: web.v1, data: { files: !folder ${folder} } } }`;
  writeTree(fleet, { 'web.yaml': config, '../outside/a': 'secret', ...files });
  prepare(fleet);
  const { documents, notes, firstGap } = await readFiles([fleet], { kind: undefined });
  const entries = readFolder(knownBlocks, rootsIn(documents[0]?.spec)[0] ?? '').map((entry) => {
    if (!isFileEntry(entry)) return [entry.path, entry.type === 'link' ? link(entry.target) : emptyFolder];
    const text = readFile(knownBlocks, entry.hash).toString('latin1');
    return [entry.path, entry.type === 'executable' ? executable(text) : text];
  });
  return {
    count: documents.length,
    notes,
    files: Object.fromEntries(entries),
    ...(firstGap() && { gap: firstGap()?.sentence }),
  };
}

const inFolder = (tree: Tree): Tree =>
  Object.fromEntries(Object.entries(tree).map(([name, entry]) => [`conf.d/${name}`, entry]));

test('a folder is its files by name, without leftovers, and none of them is read as entities', async (t) => {
  const leftovers = ['.gitkeep', 'a.conf~', '.a.conf.swp', '#a#', 'a.orig', '.DS_Store', '._a', 'sub/.gitignore'];
  const delivered = {
    'sub/rules.yaml': 'groups: []\r\n',
    'Ä b.conf': '\xef\xbb\xbf1',
    'latin-1': 'caf\xe9\0',
    '.htpasswd': '',
    'VPN_BACKUP_1.conf': 'no copy',
    hook: executable('#!/bin/sh\n'),
    spool: emptyFolder,
    'E/a': 'upper',
    'e/a': 'lower',
    [`${'a/'.repeat(31)}a`]: 'deep',
  };
  const found = await read(
    inFolder({ ...Object.fromEntries([...leftovers, 'hook_BASE_12'].map((name) => [name, '\0'])), ...delivered }),
  );
  t.deepEqual(found, { count: 1, notes: [], files: delivered });
});

test('a link stays a link, unless it leads to another file of the fleet', async (t) => {
  const links = {
    on: link('sub'),
    'sub/up': link('..'),
    'enabled/a': link('../sub/a'),
    absolute: link('/etc/web/sub/a'),
    masked: link('/dev/null'),
    broken: link('gone'),
    outside: link('../../outside/a'),
    'outside-folder': link('../../outside'),
    escaping: link('sub/up/../../outside/a'),
  };
  const followed = { shared: link('../shared.json'), through: link('on/a'), twice: link('enabled/a') };
  const { files } = await read({ ...inFolder({ 'sub/a': 'a', ...links, ...followed }), 'shared.json': '{}' });
  t.deepEqual(files, { 'sub/a': 'a', ...links, shared: '{}', through: 'a', twice: 'a' });
});

const checkout =
  (...tracked: string[]) =>
  (cwd: string): void => {
    execFileSync('git', ['init', '--quiet', '..'], { cwd });
    execFileSync('git', ['add', '--force', '--', 'web.yaml', ...tracked], { cwd });
  };

test('git decides: what it tracks arrives, and what it ignores does not, not even through a link', async (t) => {
  const tracked = { 'a.orig': 'tracked', 'a.key': 'tracked' };
  const others = { new: 'new', 'b.orig': '', 'b.key': 'secret', 'cache/a': 'secret', hidden: link('b.key') };
  const { files } = await read(
    { ...inFolder({ ...tracked, ...others }), '../.gitignore': '*.key\ncache/\n' },
    { prepare: checkout('conf.d/a.orig', 'conf.d/a.key') },
  );
  t.deepEqual(files, { ...tracked, new: 'new', hidden: link('b.key') });
});

/** Commits the fleet, and then runs a script in it. */
const committed = (script: string) => ({
  prepare(cwd: string): void {
    const commit = 'git init -q ..; git add -A; git -c user.name=a -c user.email=a@example.com commit -qm a';
    execFileSync('sh', ['-ec', `${commit}; ${script}`], { cwd, stdio: 'pipe' });
  },
});
const held = { a: 'a', 'sub/deep/b': 'b', on: link('a'), run: executable('#!') };
const withoutLinks = 'git config core.symlinks false; find . -type l -delete; git checkout -q .';

test('a checkout that does not show what git holds of a folder is refused', async (t) => {
  for (const [script, message, more] of [
    ['git sparse-checkout set conf.d/other', /sub\/deep\/b is missing from this sparse checkout/, {}],
    ['git update-index --skip-worktree conf.d/run; rm conf.d/run', /run is missing/, {}],
    [withoutLinks, /on is a link in git, but a file/, {}],
    ['git config core.ignorecase true', /has both .*SUB and .*sub,/, { 'SUB/c': '' }],
  ] as const)
    await t.throwsAsync(read(inFolder({ ...held, ...more }), committed(script)), { message }, script);
  const file = { 'web.yaml': '{ kind: config, name: web, spec: { data: { a: !file on } } }', on: link('a'), a: 'a' };
  await t.throwsAsync(read(file, committed(withoutLinks)), { message: /on is a link in git/ });
});

test('a checkout that shows the whole folder passes, and where its modes mean nothing, those of git count', async (t) => {
  for (const script of [
    'git sparse-checkout set conf.d',
    'git update-index --skip-worktree conf.d/a',
    'git config core.ignorecase true; git config core.symlinks false',
    'git config core.fileMode false; chmod +x conf.d/a; chmod -x conf.d/run',
  ])
    t.deepEqual(
      await read({ ...inFolder(held), 'notes/a.txt': '' }, committed(script)),
      { count: 1, notes: [], files: held },
      script,
    );
});

test('a file of entities that the checkout lacks prevents pruning', async (t) => {
  const files = { ...inFolder({ a: 'a' }), 'north/shop.yaml': '{ kind: router, name: shop }' };
  t.regex((await read(files, committed('git sparse-checkout set conf.d'))).gap ?? '', /shop.yaml is missing/);
  const linked = { ...inFolder({ a: 'a' }), north: link('../outside') };
  t.regex((await read(linked, committed(withoutLinks))).gap ?? '', /north is a link in git/);
});

test('a folder that git ignores as a whole arrives whole', async (t) => {
  const { files } = await read({ 'conf.d/a.key': 'a', '.gitignore': 'conf.d/\n*.key\n' }, { prepare: checkout() });
  t.deepEqual(files, { 'a.key': 'a' });
});

test('a folder with only .gitkeep has no files, with a warning', async (t) => {
  const { files, notes } = await read({ 'conf.d/.gitkeep': '' });
  t.deepEqual(files, {});
  t.regex(notes.join(), /conf\.d has no files, so agents remove/);
});

const numbered = (count: number, entry: (at: number) => Tree[string]): Tree =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [String(at), entry(at)]));
/** Each of seven folders has ten links to the next one. */
const multiplied = Object.fromEntries(
  Array.from({ length: 70 }, (_, at) => [`l${at % 7}/${at}`, link(`../l${(at % 7) + 1}`)]),
);
const grow =
  (count: number, bytes: number) =>
  (fleet: string): void => {
    for (let at = 0; at < count; at += 1) truncateSync(path.join(fleet, `conf.d/${at}`), bytes);
  };
const five = inFolder(numbered(5, () => ''));
const refusals: Record<string, [Tree, RegExp, Parameters<typeof read>[1]?]> = {
  'a missing folder': [{}, /conf\.d cannot be read/],
  'a file': [{ 'conf.d': '' }, /is not a folder/],
  'a name that is not UTF-8': [
    five,
    /the name .*caf. is not UTF-8/,
    { prepare: (fleet) => writeFileSync(Buffer.from(`${fleet}/conf.d/caf\xe9`, 'latin1'), '') },
  ],
  'names in two Unicode forms': [{ 'conf.d/\u00e9': '', 'conf.d/e\u0301': '' }, /Unicode form/],
  'a loop through the fleet': [{ 'conf.d/a': link('../other'), 'other/b': link('../conf.d') }, /leads back/],
  'links that multiply': [{ ...multiplied, 'l7/a': '', 'conf.d/a': link('../l0') }, /more than/],
  'a deep path': [{ [`conf.d/${'a/'.repeat(32)}a`]: '' }, /more than 32 levels/],
  'too many files': [inFolder(numbered(folderFilesMax + 1, () => '')), /more than 5,000 files/],
  'a large file': [five, /0 has more than 16 MiB/, { prepare: grow(1, fileBytesMax + 1) }],
  'too many bytes': [five, /it has more than 64 MiB/, { prepare: grow(5, fileBytesMax) }],
  'the folder of the YAML file': [{}, /contains the file that names it/, { folder: '.' }],
};
for (const [title, [files, message, options]] of Object.entries(refusals))
  test(`${title} is refused`, async (t) => {
    await t.throwsAsync(read(files, options), { code: 'invalid-config', message });
  });

test('a folder at the limits is read', async (t) => {
  const { files } = await read(inFolder(numbered(folderFilesMax, () => '')), { prepare: grow(4, fileBytesMax) });
  t.is(Object.keys(files).length, folderFilesMax);
});
