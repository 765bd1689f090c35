/** A rule with a folder, on a real disk: drawn changes, drawn names, and what `check` sees. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { checkPaths } from '../../../../../console/agent/machine-check.js';
import { ManagedFiles } from '../../../../../console/agent/managed-files.js';
import type { ApplyRule } from '../../../../../console/agent/rules/rule.js';
import { noConfig } from '../../../../../messaging/clients/router/config/guard-state.js';
import { hasRealPaths } from '../../../../support/namespaces.js';
import { quickCount } from '../../../../support/sample.js';
import { testSeed } from '../../../../support/seed.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { never } from '../../../../system/agent/support/machine.js';

type Tree = Record<string, string>;

function treeAt(folder: string): Tree {
  const entries = fs.existsSync(folder) ? fs.readdirSync(folder, { recursive: true, withFileTypes: true }) : [];
  const files = entries
    .filter((each) => each.isFile() && !each.name.endsWith('~'))
    .map((each) => path.join(each.parentPath, each.name));
  return Object.fromEntries(files.map((file) => [path.relative(folder, file), fs.readFileSync(file, 'utf8')]));
}

function site(byHand: Tree = {}, more: (at: (name: string) => string) => Partial<ApplyRule> = () => ({})) {
  const here = temporaryDirectory('folder');
  const at = (name: string): string => path.join(here, name);
  const put = (name: string, text: string): void => {
    fs.mkdirSync(path.dirname(at(name)), { recursive: true });
    fs.writeFileSync(at(name), text);
  };
  for (const [name, text] of Object.entries(byHand)) put(`conf d/${name}`, text);
  const folder = { path: at('conf d'), field: 'files' };
  const rule: ApplyRule = {
    types: 'web.v1',
    files: [],
    folder,
    reload: 'reload',
    timeout: 60_000,
    healthDelay: 0,
    ...more(at),
  };
  const state = { passed: [noConfig.key], loaded: byHand, reloads: 0, fails: false, logs: [] as string[] };
  const shell = async (line: string) => {
    if (line !== 'reload') return { isOk: true, output: Buffer.alloc(0) } as const;
    state.reloads += 1;
    const { fails } = state;
    state.fails = false;
    if (fails) return { isOk: false, ending: { type: 'exit', code: 1 }, said: '' } as const;
    state.loaded = treeAt(folder.path);
    return { isOk: true, output: Buffer.alloc(0) } as const;
  };
  const start = (changes: Partial<ApplyRule> = {}) =>
    new ManagedFiles(
      { ...rule, ...changes },
      {
        name: 'web',
        folder: at('data'),
        routerId: 'shop',
        ruleFiles: [at('conf d/taken.conf')],
        env: { PATH: process.env['PATH'], HERE: here },
        log: (_level, message) => void state.logs.push(message),
        ...(rule.reload === 'reload' && { shell }),
      },
    );
  let managed = start();
  const give = (data: unknown) => {
    const key = data === undefined ? noConfig.key : JSON.stringify(data);
    return managed.apply(data, { signal: never, key, passed: state.passed, reason: 'change', revision: 'r1' });
  };
  return {
    at,
    put,
    state,
    give,
    tree: () => treeAt(folder.path),
    drift: () => managed.drift(),
    restart(changes?: Partial<ApplyRule>) {
      managed = start(changes);
    },
    apply: (files: unknown) => give({ files }),
    pass(files: Tree) {
      state.passed = [...state.passed, JSON.stringify({ files })].slice(-2);
    },
  };
}

const drawn = { seed: testSeed(), numRuns: quickCount(40) };
const isBelowOther = (name: string, names: readonly string[]) => names.some((other) => name.startsWith(`${other}/`));
const treeOf = (names: readonly string[], texts: readonly string[]) =>
  fc
    .dictionary(fc.constantFrom(...names), fc.constantFrom(...texts), { noNullPrototype: true })
    .map((tree) => Object.fromEntries(Object.entries(tree).filter(([name]) => !isBelowOther(name, Object.keys(tree)))));

test('no name reaches outside the folder', async (t) => {
  const parts = [
    '..',
    '.',
    '',
    'a',
    'link',
    'file-link',
    'taken.conf',
    'outside',
    'secret',
    '\0',
    '.quorate-new',
    '.quorate-web~',
    'x'.repeat(255),
  ];
  const name = fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 3 }).map((each) => each.join('/'));
  const property = fc.asyncProperty(name, async (given) => {
    const { apply, at, put, tree } = site({ own: 'by hand' });
    put('outside/secret', 'kept');
    fs.symlinkSync('../outside', at('conf d/link'));
    fs.symlinkSync('../outside/secret', at('conf d/file-link'));
    const isAccepted = await apply({ [given]: 'harm' }).then(
      () => true,
      () => false,
    );
    const isPlain = /^(?!link|file-link|taken)/.test(given) && given.split('/').every((each) => /^\w/.test(each));
    t.is(isAccepted, isPlain, given);
    t.is(tree()[given], isAccepted ? 'harm' : tree()[given] === 'kept' ? 'kept' : undefined);
    t.deepEqual(
      [treeAt(at('outside')), fs.readdirSync(at('')).filter((each) => each !== 'data')],
      [{ secret: 'kept' }, ['conf d', 'outside']],
    );
  });
  await fc.assert(property, { ...drawn, numRuns: quickCount(150) });
});

test('a subfolder that becomes a link after the check is not followed, to write or to delete', async (t) => {
  const swap = 'cd "$HERE" && if [ -e race ]; then rm -r "conf d/sub"; ln -s ../outside "conf d/sub"; fi';
  for (const next of [{ 'sub/a': 'two' }, {}]) {
    const { apply, at, put } = site({}, () => ({ check: swap, checkPaths: 'copies', reload: 'true' }));
    put('outside/a', 'kept');
    await apply({ 'sub/a': 'one' });
    put('race', '');
    await apply(next).catch(() => undefined);
    t.deepEqual(treeAt(at('outside')), { a: 'kept' });
  }
});

test('an edit is drift, and is kept when its file leaves the data', async (t) => {
  const { apply, at, put, drift } = site();
  await apply({ a: 'one', b: 'one' });
  put('conf d/a', 'edited');
  put('conf d/other', 'by hand');
  t.deepEqual(await drift(), [at('conf d/a')]);
  await apply({ b: 'one' });
  t.deepEqual(
    [Object.values(treeAt(at('data/edits'))), treeAt(at('conf d'))],
    [['edited'], { b: 'one', other: 'by hand' }],
  );
});

test('files behind a subfolder that was replaced are drift, and going back names one of them', async (t) => {
  const replacements = {
    link: (folder: string, moved: string) => fs.symlinkSync(moved, folder),
    file: (folder: string) => fs.writeFileSync(folder, ''),
  };
  for (const name of ['sub', 'sub/deep'])
    for (const [kind, replace] of Object.entries(replacements)) {
      const { apply, at, drift, pass } = site();
      const good = { top: 'one', 'sub/deep/a': 'one' };
      await apply(good);
      pass(good);
      await apply({ ...good, top: 'two' });
      t.deepEqual(await drift(), []);
      fs.renameSync(at(`conf d/${name}`), at('moved'));
      replace(at(`conf d/${name}`), at('moved'));
      t.deepEqual(await drift(), [at('conf d/sub/deep/a')], `${name} is a ${kind}`);
      await t.throwsAsync(apply(good), { message: /cannot write sub\/deep\/a: .* is (a link|not a folder)/ });
    }
});

test('the start after a kill before the reload restores the whole previous folder', async (t) => {
  const copy = 'cd "$HERE" && if [ -e die ]; then cp -a data "conf d" die; fi';
  const { apply, at, pass, restart, give, tree } = site({ a: 'by hand' }, () => ({ reload: copy }));
  await apply({ old: 'one' });
  pass({ old: 'one' });
  fs.mkdirSync(at('die'));
  await apply({ a: 'two', 'new/b': 'two' });
  for (const name of ['data', 'conf d']) {
    fs.rmSync(at(name), { recursive: true });
    fs.renameSync(at(`die/${name}`), at(name));
  }
  fs.rmdirSync(at('die'));
  restart();
  await t.throwsAsync(give({}), { message: /files is missing/ });
  t.deepEqual([tree(), fs.existsSync(at('conf d/new'))], [{ a: 'by hand', old: 'one' }, false]);
});

test('a folder whose type the router lacks has no files', async (t) => {
  const { give, tree } = site({}, (at) => ({
    types: ['main.v1', 'web.v1'],
    folder: { path: at('conf d'), field: 'web.v1.files' },
  }));
  await give({ 'main.v1': {}, 'web.v1': { files: { a: 'one' } } });
  t.deepEqual(tree(), { a: 'one' });
  await give({ 'main.v1': {} });
  t.deepEqual(tree(), {});
});

(hasRealPaths ? test : test.skip)('check sees under the real paths exactly what the program then loads', async (t) => {
  const list = (to: string) =>
    `cd "$HERE" && find etc "conf d" -name '.*~' -prune -o -printf '%p %y %m %l\\n' -type f -exec cat {} + | sort >${to}`;
  const property = fc.asyncProperty(
    fc.array(treeOf(['a', 'sub/a', 'new', 'new/deep/b'], ['one\n', 'two\n']), { maxLength: 3 }),
    async (trees) => {
      const { give, at, put } = site({ a: 'by hand\n', 'sub/own': 'by hand\n' }, (at) => ({
        files: [{ path: at('etc/main.conf'), field: 'main' }],
        check: `${list('checked')}; test "$QUORATE_FILE" = "$HERE/etc/main.conf"`,
        reload: list('loaded'),
      }));
      put('etc/other', 'by hand\n');
      fs.symlinkSync('../etc/other', at('conf d/link'));
      for (const [count, files] of [{}, ...trees].entries()) {
        await give({ main: `${count}\n`, files });
        t.is(fs.readFileSync(at('checked'), 'utf8'), fs.readFileSync(at('loaded'), 'utf8'));
      }
    },
  );
  await fc.assert(property, { ...drawn, numRuns: 6 });
});

test('without a namespace, new data is rejected with the way out, and the files stay', async (t) => {
  const { at, put, tree } = site({ a: 'by hand' });
  put('bin/unshare', '#!/bin/sh\necho "unshare failed: Operation not permitted" >&2; exit 1');
  fs.chmodSync(at('bin/unshare'), 0o755);
  const rule = {
    types: 'web.v1',
    files: [],
    folder: { path: at('conf d'), field: 'files' },
    check: 'true',
    reload: 'true',
    timeout: 60_000,
    healthDelay: 0,
  };
  const managed = new ManagedFiles(rule, {
    name: 'web',
    folder: at('data'),
    routerId: 'shop',
    env: { PATH: at('bin') },
    log() {},
  });
  const call = { signal: never, key: 'one', passed: [], reason: 'change', revision: 'r1' } as const;
  await t.throwsAsync(managed.apply({ files: { a: 'one' } }, call), { message: /not permitted.*checkPaths: copies/ });
  t.deepEqual(tree(), { a: 'by hand' });
});

test("a folder may hold neither the agent's own files nor another rule's folder", (t) => {
  const { at, put } = site();
  put('etc/agent.yaml', '');
  fs.symlinkSync('etc', at('alias'));
  const check =
    (...folders: string[]) =>
    () => {
      const rules = folders.map((each) => [each, { files: [], folder: { path: at(each), field: 'files' } }]);
      checkPaths(Object.fromEntries(rules), [at('etc/agent.yaml'), at('data')]);
    };
  for (const folders of [['etc'], ['alias'], [''], ['data/agent'], ['web', 'web/sub'], ['etc/agent.yaml']])
    t.throws(check(...folders), { code: 'invalid-config' }, folders.join());
  t.notThrows(check('etc/web', 'etc/web.d', 'database'));
});

test('the original of a file is kept when its rule becomes one for the whole folder', async (t) => {
  for (const files of [{ a: 'two' }, { b: 'two' }]) {
    const { apply, at, give, restart, tree } = site({ a: 'by hand' });
    restart({ folder: undefined, files: [{ path: at('conf d/a'), field: 'files.a' }] });
    await apply({ a: 'one' });
    restart();
    await apply(files);
    await give(undefined);
    t.deepEqual(tree(), { a: 'by hand' });
  }
});

(hasRealPaths && process.geteuid?.() === 0 ? test : test.skip)(
  'new files of a setgid folder have its group, for check and for the program',
  async (t) => {
    const check = 'test "$(stat -c %g "$HERE/conf d/new" "$HERE/conf d/sub/new" | uniq)" = 4242';
    const { apply, at } = site({ own: '' }, () => ({ check, reload: check }));
    fs.chownSync(at('conf d'), 0, 4242);
    fs.chmodSync(at('conf d'), 0o2750);
    await t.notThrowsAsync(apply({ new: 'one', 'sub/new': 'two' }));
  },
);

(hasRealPaths && process.geteuid?.() === 0 ? test : test.skip)(
  'a file of a folder that is a mount point is written in place',
  async (t) => {
    const { apply, at, put } = site({ a: '' });
    put('outside', 'a longer text by hand');
    execFileSync('mount', ['--bind', at('outside'), at('conf d/a')]);
    t.teardown(() => void execFileSync('umount', [at('conf d/a')]));
    await apply({ a: 'new' });
    t.is(fs.readFileSync(at('outside'), 'utf8'), 'new');
  },
);

test('the removal of a first config is accepted if its program never ran, and not if that config has killed it', async (t) => {
  for (const wasRunning of [false, true]) {
    const { apply, give, put, tree } = site({}, () => ({
      reload: 'rm -f "$HERE/up"; false',
      health: 'test -e "$HERE/up"',
    }));
    if (wasRunning) put('up', '');
    await t.throwsAsync(apply({ a: 'one' }), { message: /reload failed/ });
    await (wasRunning ? t.throwsAsync(give(undefined), { message: /reload failed/ }) : give(undefined));
    t.deepEqual(tree(), {});
  }
});
