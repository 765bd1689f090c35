/** After each step of a drawn script, every file and mode of a site is as a simple model says. */

import assert from 'node:assert';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { quickCount } from '../../../support/sample.js';
import { drawn } from '../../../support/texts.js';
import { GuardedSite, type Listing, listingOf, probationMs } from './guarded-site.js';

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'true']).status === 0;

type Tree = Readonly<Record<string, string>>;

/** What the site has, apart from an edit by hand. */
interface State {
  readonly data: { readonly main: string; readonly files: Tree } | null;
  /** The hand-written files that are there whenever the data lacks their names. */
  readonly byHand: Tree;
}

const names = ['a', 'b', '.htpasswd', 'sub/a', 'new', 'new/a', 'new/deep/b'];
const treeOf = (among: readonly string[], texts: readonly string[]) =>
  fc.dictionary(fc.constantFrom(...among), fc.constantFrom(...texts), { noNullPrototype: true }).map((tree) => {
    const isBelowOther = (name: string) => Object.keys(tree).some((other) => name.startsWith(`${other}/`));
    return Object.fromEntries(Object.entries(tree).filter(([name]) => !isBelowOther(name)));
  });

class Script {
  readonly site = new GuardedSite(
    (at) => ({
      files: [{ path: at('etc/main.conf'), field: 'main' }],
      folder: { path: at('etc/conf.d'), field: 'files' },
    }),
    canMount,
  );
  readonly originals: Tree;
  state: State;
  /** The states that an undo can bring back, oldest first. */
  readonly past: State[] = [];
  good: State['data'] = null;
  /** Whether the state before the present one is still to be kept ready. */
  isOnProbation = false;
  edit: { readonly name: string; readonly text: string } | undefined;
  readonly #edits: string[] = [];
  readonly #modes = new Map<string, string>();
  /** The files of the folder before the data had this one. */
  readonly #takenFrom = new Map<string, Tree>();
  #count = 0;
  /** No later health check has cleared the program, so the agent reloads it once to see whether it runs. */
  #wasIllWithoutData = false;

  constructor(byHand: Tree, modes: readonly string[]) {
    this.originals = byHand;
    this.state = { data: null, byHand };
    this.site.put('etc/conf.d/sub/own', 'by hand');
    for (const [at, [name, text]] of Object.entries(byHand).entries()) {
      this.#modes.set(name, modes[at] ?? '644');
      this.site.put(`etc/${name}`, text, Number.parseInt(modes[at] ?? '644', 8));
    }
  }

  /** A hand-written file does not return when it leaves the data, unless that reverts its takeover before it is good. */
  next(files: Tree, main = 'fine'): State {
    this.#count += 1;
    const had = filesOf(this.state.data);
    for (const name of Object.keys(files))
      if (!(`conf.d/${name}` in had)) this.#takenFrom.set(`conf.d/${name}`, this.state.data?.files ?? {});
    const isDisplaced = (name: string) =>
      name in had && (name in filesOf(this.good) || !isDeepStrictEqual(this.#takenFrom.get(name), files));
    const data = { main: `${main} ${this.#count}`, files };
    const stays = ([name]: [string, string]) => name in filesOf(data) || !isDisplaced(name);
    const byHand = Object.entries(this.state.byHand).filter(stays);
    return { data, byHand: Object.fromEntries(byHand) };
  }

  async enter(state: State, how: Parameters<GuardedSite['give']>[1] = {}): Promise<void> {
    assert.equal(await this.site.give(state.data, how), null);
    this.state = state;
    this.#wasIllWithoutData &&= state.data === null;
    this.isOnProbation = state.data !== null;
    if (state.data === null) this.good = null;
    this.replacesEdit();
  }

  async change(files: Tree, isStaged = false): Promise<void> {
    this.past.push(this.state);
    const { calls } = this.site;
    const [earlier, mayProbe] = [calls.length, this.#wasIllWithoutData];
    await this.enter(this.next(files), { isStaged });
    assert.match(calls.slice(earlier).join(), mayProbe ? /^check,reload(,reload)?$/ : /^check,reload$/);
  }

  async undo(): Promise<void> {
    const before = this.past.pop();
    if (before !== undefined) await this.enter(before, { isUndo: true });
  }

  /** The site goes back by itself, and the change is then undone. */
  async fail(files: Tree, step: string): Promise<void> {
    assert.ok(await this.site.give(this.next(files, `fails ${step}`).data), 'a rejection');
    this.#wasIllWithoutData ||= step.startsWith('health') && this.state.data === null;
    if (!['check', 'nothing'].includes(step)) this.replacesEdit();
    this.compare();
    assert.equal(await this.site.give(this.state.data, { isUndo: true }), null);
  }

  async endProbation(): Promise<void> {
    await this.site.pass(probationMs);
    this.isOnProbation = false;
  }

  editByHand(): void {
    const name = Object.keys(filesOf(this.state.data)).at(-1);
    if (name === undefined || this.edit !== undefined) return;
    this.edit = { name, text: `edit ${++this.#count}` };
    this.site.put(`etc/${name}`, this.edit.text);
  }

  replacesEdit(): void {
    if (this.edit !== undefined) this.#edits.push(this.edit.text);
    this.edit = undefined;
  }

  compare(): void {
    const { site, state, edit } = this;
    const texts = { 'conf.d/sub/own': 'by hand', ...state.byHand, ...filesOf(state.data) };
    const listing = (all: Tree): Listing =>
      Object.fromEntries(
        Object.entries(all).flatMap(([name, text]) => [
          [name, `${this.#modes.get(name) ?? '644'} ${text}`],
          ...foldersOf(name).map((folder) => [folder, '755']),
        ]),
      );
    const withHidden = !this.isOnProbation;
    assert.deepEqual(
      listingOf(site.at('etc'), { withHidden }),
      listing({ ...texts, ...(edit && { [edit.name]: edit.text }) }),
    );
    if (site.calls.includes('reload')) assert.deepEqual(site.loaded, listing(texts));
    const copies = Object.values(listingOf(site.at('data/edits'))).flatMap((each) => /edit \d+/.exec(each) ?? []);
    assert.deepEqual([copies.length, new Set(copies)], [this.#edits.length, new Set(this.#edits)]);
  }

  /** A hand-written file that a change has deleted for good has a copy. */
  findOriginals(): void {
    const { originals, site, state } = this;
    const copies = Object.entries(listingOf(site.at('data/originals')));
    for (const [name, text] of Object.entries(originals))
      if (!(name in state.byHand || name in filesOf(state.data)))
        assert.ok(
          copies.some(([path, copy]) => path.endsWith(`etc/${name}`) && copy.endsWith(text)),
          `a copy of ${name}`,
        );
  }
}

const foldersOf = (name: string): readonly string[] =>
  dirname(name) === '.' ? [] : [dirname(name), ...foldersOf(dirname(name))];
const filesOf = (data: State['data']): Tree =>
  data === null
    ? {}
    : Object.fromEntries([
        ['main.conf', data.main],
        ...Object.entries(data.files).map(([name, text]) => [`conf.d/${name}`, text]),
      ]);

/** A step returns false if it does not apply to the present state. */
type Step = (script: Script, files: Tree) => Promise<unknown>;

const always: Readonly<Record<string, Step>> = {
  change: (script, files) => script.change(files),
  async 'a change that becomes good'(script, files) {
    await script.change(files);
    await script.endProbation();
    script.good = script.state.data;
  },
  undo: async (script) => script.past.length > 0 && script.undo(),
  async 'an abort after the probation'(script, files) {
    await script.change(files, true);
    await script.endProbation();
    script.compare();
    await script.undo();
  },
  'a failed check': (script, files) => script.fail(files, 'check'),
  'a failed reload': (script, files) => script.fail(files, 'reload'),
  'failed health': (script, files) => script.fail(files, 'health'),
  async 'an edit by hand'(script) {
    script.editByHand();
    return script.edit !== undefined;
  },
  async restart(script) {
    script.site.stop();
    await script.site.pass(0);
    script.replacesEdit();
  },
  async 'a kill before the end of the reload, and an undo'(script, files) {
    const { site } = script;
    await site.give(script.next(files, 'kills the agent').data);
    // The kill has come between two files.
    fs.rmSync(site.at('etc/main.conf'));
    await script.enter(script.state, { isUndo: true });
  },
  async 'a removal'(script) {
    const { site, state, originals } = script;
    await script.enter({ ...state, data: null });
    // A file that has left the data and has come back may get its original too.
    const returned = Object.entries(originals).filter(
      ([name]) => name in filesOf(state.data) && fs.existsSync(site.at(`etc/${name}`)),
    );
    script.state = { data: null, byHand: { ...Object.fromEntries(returned), ...state.byHand } };
    script.past.length = 0;
  },
};

const withFullDisk: Readonly<Record<string, Step>> = {
  async 'a change that fills the disk, and fails'(script, files) {
    await script.fail(files, 'health, and fills the disk');
  },
  async 'an undo on a full disk'(script, files) {
    await script.change(files);
    script.site.fill();
    await script.undo();
  },
  async 'a change on a full disk'(script, files) {
    script.site.fill();
    return script.fail(files, 'nothing');
  },
};

test('after any changes, undos, aborts, edits, restarts, kills and a full disk, each file is as the model says', async (t) => {
  t.timeout(300_000);
  const steps = { ...always, ...(canMount && withFullDisk) };
  const unseen = new Set(Object.keys(steps));
  const byHand = treeOf(['main.conf', 'conf.d/a', 'conf.d/b', 'conf.d/sub/a'], ['by hand', 'one']);
  const modes = fc.array(fc.constantFrom('600', '640', '755'), { minLength: 3, maxLength: 3 });
  const step = fc.tuple(fc.constantFrom(...unseen), treeOf(names, ['one', 'two', '']));
  const property = fc.asyncProperty(byHand, modes, fc.array(step, { maxLength: 8, size: 'max' }), async (...given) => {
    const script = new Script(given[0], given[1]);
    try {
      for (const [name, files] of given[2]) {
        if ((await steps[name]?.(script, files)) !== false) unseen.delete(name);
        script.compare();
        script.site.free();
      }
      await script.endProbation();
      script.compare();
      script.findOriginals();
    } finally {
      if (canMount) execFileSync('umount', [script.site.directory]);
    }
  });
  // The cause has the difference.
  await fc.assert(property, drawn(quickCount(80))).catch((error: Error) =>
    t.fail(`${error.message}
${error.cause}`),
  );
  t.deepEqual([...unseen], []);
});

function withTwoFiles() {
  const site = new GuardedSite((at) => ({
    files: ['etc/main.conf', 'etc/old/more.conf'].map((name) => ({ path: at(name), field: 'text' })),
  }));
  const restart = async (changes: Partial<GuardedSite['rule']>): Promise<void> => {
    site.rule = { ...site.rule, ...changes };
    site.calls.length = 0;
    site.stop();
    await site.pass(0);
  };
  const dropSecond = () => restart({ files: site.rule.files.slice(0, 1) });
  const settle = async (): Promise<void> => {
    await site.give({ text: 'one' });
    await site.pass(probationMs);
  };
  return { site, restart, dropSecond, settle, second: () => listingOf(site.at('etc'))['old/more.conf'] };
}

for (const original of [undefined, '600 by hand'])
  test(`a file that its rule drops ${original ? 'gets its original back' : 'is deleted'}, after a check`, async (t) => {
    const { site, settle, dropSecond, second } = withTwoFiles();
    if (original) site.put('etc/old/more.conf', 'by hand', 0o600);
    await settle();
    await dropSecond();
    t.deepEqual([second(), site.loaded['old/more.conf'], site.calls], [original, original, ['check', 'reload']]);
    await site.pass(probationMs);
    site.put('etc/old/more.conf', 'later', 0o644);
    await site.give({ text: 'two' });
    await site.give(null);
    t.deepEqual([second(), site.drift], ['644 later', []]);
  });

test('a dropped file returns if the program fails without it', async (t) => {
  const { site, settle, dropSecond, second } = withTwoFiles();
  await settle();
  site.needed = 'old/more.conf';
  await dropSecond();
  t.deepEqual([second(), site.loaded['old/more.conf']], ['644 one', '644 one']);
});

for (const [title, arrange] of Object.entries<(site: GuardedSite) => void>({
  'another rule names it': (site) => {
    site.ruleFiles = [site.at('etc/old/more.conf')];
  },
  'the rule names it through a link': (site) => {
    fs.rmSync(site.at('etc/main.conf'));
    fs.symlinkSync('old/more.conf', site.at('etc/main.conf'));
  },
  'the record is from 0.12.0': (site) => {
    const { scope: _scope, ...record } = JSON.parse(fs.readFileSync(site.at('data/files.json'), 'utf8'));
    site.put('data/files.json', JSON.stringify(record));
  },
}))
  test(`a dropped file stays if ${title}`, async (t) => {
    const { site, settle, dropSecond, second } = withTwoFiles();
    await settle();
    arrange(site);
    await dropSecond();
    await site.give({ text: 'one', other: 1 });
    await dropSecond();
    t.is(second(), '644 one');
  });

test('the files of a folder that the rule leaves go with it, and those of others stay', async (t) => {
  const site = new GuardedSite((at) => ({ folder: { path: at('etc/old'), field: 'files' } }));
  for (const name of ['a', 'own']) site.put(`etc/old/${name}`, 'by hand', 0o600);
  await site.give({ files: { a: 'one', 'sub/b': 'two' } });
  await site.pass(probationMs);
  site.rule = { ...site.rule, folder: { path: site.at('etc/new'), field: 'files' } };
  site.stop();
  await site.pass(0);
  await site.pass(probationMs);
  t.deepEqual(listingOf(site.at('etc/old'), { withHidden: true }), { a: '600 by hand', own: '600 by hand' });
  t.deepEqual(listingOf(site.at('etc/new')), { a: '644 one', sub: '755', 'sub/b': '644 two' });
});

test('a first takeover of identical files, and another mode, have a check and a reload; a restart has none', async (t) => {
  const { site, settle, restart } = withTwoFiles();
  for (const name of ['main.conf', 'old/more.conf']) site.put(`etc/${name}`, 'one');
  await settle();
  t.deepEqual(site.calls, ['check', 'reload']);
  await restart({});
  t.deepEqual(site.calls, []);
  await restart({ files: site.rule.files.map((each) => ({ ...each, mode: 0o640 })) });
  t.deepEqual([site.calls, site.loaded['main.conf']], [['check', 'reload'], '640 one']);
});

test('the same data deletes a file that was taken over if it is a change, and brings it back if it is an undo', async (t) => {
  for (const isUndo of [false, true]) {
    const site = new GuardedSite((at) => ({ folder: { path: at('etc'), field: 'files' } }));
    site.put('etc/a', 'by hand');
    for (const files of [{ b: 'one' }, { a: 'one', b: 'one' }] as Tree[]) {
      await site.give({ files });
      await site.pass(probationMs);
    }
    await site.give({ files: { b: 'one' } }, { isUndo });
    t.is(site.loaded['a'], isUndo ? '644 by hand' : undefined);
    t.is(Object.values(listingOf(site.at('data/originals'))).includes('600 by hand'), !isUndo);
  }
});

function withFolder() {
  const site = new GuardedSite((at) => ({ folder: { path: at('etc'), field: 'files' } }));
  const settle = async (files: Tree, isUndo = false): Promise<void> => {
    await site.give({ files }, { isUndo });
    await site.pass(probationMs);
  };
  return { site, settle, modeOf: (name: string) => fs.statSync(site.at(`etc/${name}`)).mode & 0o7777 };
}

test('an original gets its setgid bit back, which contents from the model never have', async (t) => {
  const { site, settle, modeOf } = withFolder();
  site.put('etc/hook', 'by hand', 0o2755);
  await settle({ hook: 'one' });
  t.is(modeOf('hook'), 0o755);
  await site.give(null);
  t.is(modeOf('hook'), 0o2755);
});

test('a subfolder that somebody has protected is still protected when its file returns', async (t) => {
  const { site, settle, modeOf } = withFolder();
  await settle({ 'private/password': 'one' });
  fs.chmodSync(site.at('etc/private'), 0o750);
  await settle({});
  await settle({ 'private/password': 'one' }, true);
  t.deepEqual([modeOf('private'), fs.readdirSync(site.at('etc/private'))], [0o750, ['password']]);
});

test('an undo long after the deletion of a file brings its mode back', async (t) => {
  const { site, settle, modeOf } = withFolder();
  await settle({ login: 'one' });
  fs.chmodSync(site.at('etc/login'), 0o600);
  for (const other of ['1', '2', '3', '4']) await settle({ other });
  await settle({ login: 'one' }, true);
  t.is(modeOf('login'), 0o600);
});

test('the undo of an undone deletion deletes a file that was taken over again', async (t) => {
  const { site, settle } = withFolder();
  site.put('etc/a', 'by hand');
  await settle({ a: 'one', b: 'one' });
  await settle({ b: 'one' });
  await settle({ a: 'one', b: 'one' }, true);
  await settle({ b: 'one' }, true);
  t.deepEqual(listingOf(site.at('etc')), { b: '644 one' });
});

test('a file that moves into the folder of its rule gets its original back, unless the data has it', async (t) => {
  for (const [files, expected] of [
    [{}, { a: '600 by hand' }],
    [{ a: 'one' }, {}],
  ] as const) {
    const site = new GuardedSite((at) => ({ files: [{ path: at('etc/a'), field: 'text' }] }));
    site.put('etc/a', 'by hand', 0o600);
    await site.give({ text: 'one', files });
    await site.pass(probationMs);
    site.rule = { ...site.rule, files: [], folder: { path: site.at('etc'), field: 'files' } };
    site.stop();
    await site.pass(0);
    await site.pass(probationMs);
    await site.give({ files: {} });
    t.deepEqual(listingOf(site.at('etc')), expected);
  }
});

async function withFreshTakeover(isStaged = false) {
  const site = new GuardedSite((at) => ({ files: [], folder: { path: at('etc'), field: 'files' } }));
  site.put('etc/a', 'by hand', 0o600);
  await site.give({ files: { b: 'one' } });
  await site.pass(probationMs);
  await site.give({ files: { a: 'one', b: 'one' } }, { isStaged });
  return { site, original: () => listingOf(site.at('etc'))['a'] };
}

for (const [title, isStaged, files, original] of [
  ['is deleted by a new change', false, { c: 'one', b: 'one' }, undefined],
  ['returns with a revert', false, { b: 'one' }, '600 by hand'],
  ['returns if only a stage has had it', true, { c: 'one', b: 'one' }, '600 by hand'],
] as const)
  test(`within the probation of its takeover, a file ${title}`, async (t) => {
    const taken = await withFreshTakeover(isStaged);
    await taken.site.give({ files });
    t.is(taken.original(), original);
    await taken.site.give({ files: { ...files, d: 'one' } });
    await taken.site.pass(probationMs);
    t.is(taken.original(), original);
  });

test('a file that was deleted within that probation returns with the last good data', async (t) => {
  const { site, original } = await withFreshTakeover();
  await site.give({ files: { c: 'one', b: 'one' } });
  await site.give({ files: { b: 'one' } }, { isUndo: true });
  t.is(original(), '600 by hand');
});
