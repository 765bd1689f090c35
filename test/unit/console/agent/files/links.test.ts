/** An original belongs to the real file, whichever links lead to it. */

import assert from 'node:assert';
import * as fs from 'node:fs';
import test from 'ava';
import * as fc from 'fast-check';
import { quickCount } from '../../../../support/sample.js';
import { drawn } from '../../../../support/texts.js';
import { GuardedSite, type Listing, listingOf, probationMs } from '../guarded-site.js';

const releases = { r1: { a: 0o640 }, r2: { a: 0o600, b: 0o604 }, r3: {} };
type Release = keyof typeof releases;

/** How a rule reaches the files `a` and `b` of a release through `links`, or without it. */
const forms = {
  'linked files': { links: (to: string) => ({ a: `${to}/a`, b: `${to}/b` }), through: '', hasFolder: false },
  'files in a linked folder': { links: (to: string) => ({ current: to }), through: '/current', hasFolder: false },
  'a linked folder': { links: (to: string) => ({ current: to }), through: '/current', hasFolder: true },
};

class LinkedSite {
  readonly site = new GuardedSite(() => ({}));
  release: Release = 'r1';
  #text = 'none';
  #count = 0;
  readonly #before: ReturnType<typeof listingOf>;
  readonly form: (typeof forms)[keyof typeof forms];

  constructor(form: (typeof forms)[keyof typeof forms]) {
    this.form = form;
    for (const [release, files] of Object.entries(releases)) {
      fs.mkdirSync(this.site.at(`etc/${release}`), { recursive: true });
      for (const [name, mode] of Object.entries(files)) this.site.put(`etc/${release}/${name}`, release + name, mode);
    }
    fs.mkdirSync(this.site.at('links'));
    this.#before = this.#listing();
    this.point('r1');
    this.name(`links${form.through}`);
  }

  #listing() {
    return listingOf(this.site.at('etc'), { withHidden: true });
  }

  point(release: Release): void {
    this.release = release;
    for (const [name, target] of Object.entries(this.form.links(`../etc/${release}`))) {
      fs.rmSync(this.site.at(`links/${name}`), { force: true });
      fs.symlinkSync(target, this.site.at(`links/${name}`));
    }
  }

  name(folder: string): void {
    const { site, form } = this;
    const files = ['a', 'b'].map((name) => ({ path: site.at(`${folder}/${name}`), field: 'text' }));
    site.rule = {
      ...site.rule,
      ...(form.hasFolder ? { folder: { path: site.at(folder), field: 'files' } } : { files }),
    };
    site.stop();
  }

  give(text: string) {
    return this.site.give({ text, files: { a: text, b: text } });
  }

  async change(): Promise<void> {
    this.#text = `data ${++this.#count}`;
    assert.equal(await this.give(this.#text), null);
    await this.site.pass(probationMs);
    this.compare();
  }

  async fail(): Promise<void> {
    assert.ok(await this.give(`fails health ${++this.#count}`));
    await this.give(this.#text);
    await this.site.pass(probationMs);
    this.compare();
  }

  /** Only the files that the rule reaches have the data, and they have their own modes. */
  compare(): void {
    const own = ['a', 'b'].map((name) => `${this.release}/${name}`);
    const delivered = own.map((path) => [path, `${this.#before[path]?.slice(0, 3) ?? '\\d+'} ${this.#text}`] as const);
    const found = this.#listing();
    for (const [path, pattern] of delivered) assert.match(found[path] ?? '', new RegExp(`^${pattern}$`), path);
    assert.deepEqual(found, { ...this.#before, ...Object.fromEntries(own.map((path) => [path, found[path]])) });
  }

  async remove(): Promise<void> {
    assert.equal(await this.site.give(null), null);
    assert.deepEqual([this.#listing(), listingOf(this.site.at('data/edits'))], [this.#before, {}]);
  }
}

const steps: Readonly<Record<string, (site: LinkedSite, release: Release) => unknown>> = {
  point: (site, release) => site.point(release),
  'point, and let the agent look': (site, release) => {
    site.point(release);
    return site.site.pass(probationMs);
  },
  'point during a check': (site, release) => {
    site.site.meanwhile = { check: () => site.point(release) };
    return site.change();
  },
  'point during the reload of a change that fails': (site, release) => {
    site.site.meanwhile = { reload: () => site.point(release) };
    return site.fail();
  },
  change: (site) => site.change(),
  fail: (site) => site.fail(),
  restart: ({ site }) => {
    site.stop();
    return site.pass(0).then(() => site.pass(probationMs));
  },
  'name the real path, and the link again': async (site) => {
    await site.change();
    site.name(`etc/${site.release}`);
    await site.fail();
    site.name(`links${site.form.through}`);
    await site.change();
  },
};

for (const [title, form] of Object.entries(forms))
  test(`with ${title}, every file that the agent has left is as it was`, async (t) => {
    t.timeout(120_000);
    const unseen = new Set(Object.keys(steps));
    const step = fc.tuple(fc.constantFrom(...unseen), fc.constantFrom<Release>('r1', 'r2', 'r3'));
    const property = fc.asyncProperty(fc.array(step, { maxLength: 6, size: 'max' }), async (script) => {
      const site = new LinkedSite(form);
      await site.change();
      for (const [name, release] of script) {
        await steps[name]?.(site, release);
        unseen.delete(name);
      }
      await site.remove();
    });
    await fc
      .assert(property, {
        ...drawn(quickCount(30)),
        examples: [
          [
            [
              ['point', 'r2'],
              ['fail', 'r1'],
            ],
          ],
        ],
      })
      .catch((error: Error) => t.fail(`${error.message}\n${error.cause}`));
    t.deepEqual([...unseen], []);
  });

/** The rule's files `enabled/a` and `enabled/b` are links to hand-written ones. */
async function withLinks() {
  const site = new GuardedSite((at) => ({
    files: ['a', 'b'].map((name) => ({ path: at(`enabled/${name}`), field: 'text' })),
  }));
  const point = (name: string, target: string): void => {
    fs.rmSync(site.at(`enabled/${name}`), { force: true });
    fs.symlinkSync(`../etc/${target}`, site.at(`enabled/${name}`));
  };
  fs.mkdirSync(site.at('enabled'));
  for (const name of ['a', 'b']) {
    site.put(`etc/${name}`, name);
    point(name, name);
  }
  await site.give({ text: 'one' });
  const unlink = (): void => fs.rmSync(site.at('enabled/a'));
  const listings = () => ['enabled', 'etc'].map((name) => listingOf(site.at(name), { withHidden: true }));
  return { site, point, unlink, listings };
}

const [a, b] = ['644 a', '644 b'];
const actions: Readonly<Record<string, [(linked: Awaited<ReturnType<typeof withLinks>>) => void, Listing, Listing]>> = {
  'a deleted link stays absent': [({ unlink }) => unlink(), { b }, { a, b }],
  "an editor's copy in the place of a link gets the original": [
    ({ site, unlink }) => {
      unlink();
      site.put('enabled/a', 'edit');
    },
    { a, b },
    { a, b },
  ],
  "a copy of the agent's file gets the original": [
    ({ site, point }) => {
      fs.copyFileSync(site.at('etc/a'), site.at('etc/copy'));
      point('a', 'copy');
    },
    { a, b },
    { a, b, copy: a },
  ],
  'an edit of the former target stays': [
    ({ site, point }) => {
      site.put('etc/a', 'edit');
      point('a', 'new');
      site.put('etc/new', 'new');
    },
    { a: '644 new', b },
    { a: '644 edit', b, new: '644 new' },
  ],
  'two links may change places': [
    ({ point }) => {
      point('a', 'b');
      point('b', 'a');
    },
    { a: b, b: a },
    { a, b },
  ],
};

for (const [title, [act, ...expected]] of Object.entries(actions))
  test(`after the removal of the config, ${title}`, async (t) => {
    const linked = await withLinks();
    await linked.site.pass(probationMs);
    act(linked);
    if (fs.existsSync(linked.site.at('enabled/a'))) {
      await linked.site.give({ text: 'two' });
      t.deepEqual(linked.listings()[0]?.['a'], '644 two');
    }
    await linked.site.give(null);
    t.deepEqual(linked.listings(), expected);
  });

test('a first config that fails after its link was pointed elsewhere leaves both files as they were', async (t) => {
  const site = new GuardedSite((at) => ({ files: [{ path: at('link'), field: 'text' }] }));
  for (const name of ['a', 'b']) site.put(`etc/${name}`, name);
  fs.symlinkSync('etc/a', site.at('link'));
  await site.give({ text: 'kills the agent, and fails reload' });
  fs.rmSync(site.at('link'));
  fs.symlinkSync('etc/b', site.at('link'));
  await site.give(null);
  t.deepEqual(listingOf(site.at('etc'), { withHidden: true }), { a, b });
});

test('a first config has the mode of the file that its link has reached during the check', async (t) => {
  const site = new LinkedSite(forms['linked files']);
  await t.notThrowsAsync(async () => steps['point during a check']?.(site, 'r2'));
  await site.remove();
});

test('a file of another folder is no edit, although the former folder had a link in its place', async (t) => {
  const site = new GuardedSite((at) => ({ files: [{ path: at('current/main'), field: 'text' }] }));
  site.put('etc/r1/a', 'a');
  site.put('etc/r2/main', 'b');
  fs.symlinkSync('a', site.at('etc/r1/main'));
  const before = listingOf(site.at('etc'));
  for (const release of ['r1', 'r2']) {
    fs.rmSync(site.at('current'), { force: true });
    fs.symlinkSync(`etc/${release}`, site.at('current'));
    await site.give({ text: release });
    await site.pass(probationMs);
  }
  await site.give(null);
  t.deepEqual(listingOf(site.at('etc'), { withHidden: true }), before);
});
