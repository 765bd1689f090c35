/** What the start of an agent does with files that somebody has changed. */
import { readFileSync, rmSync } from 'node:fs';
import test from 'ava';
import { GuardedSite, probationMs } from './guarded-site.js';

const edit = (site: GuardedSite) => site.put('etc/main', 'by hand');
const table: readonly [
  title: string,
  isOutsideWindow: boolean,
  meanwhile: (site: GuardedSite) => void,
  stays?: true,
][] = [
  ['outside the window, an edit stays, and nothing reloads', true, edit, true],
  ['in the window, the start replaces it', false, edit],
  ['a missing file returns also outside the window', true, (site) => rmSync(site.at('etc/main'))],
  [
    'and so does the file of a program that is unhealthy',
    true,
    (site) => {
      edit(site);
      site.loaded = { main: 'fails health' };
    },
  ],
];
for (const [title, isOutsideWindow, meanwhile, stays = false] of table)
  test(title, async (t) => {
    const site = new GuardedSite((at) => ({ files: [{ path: at('etc/main'), field: 'main' }] }));
    await site.give({ main: 'from git' });
    await site.pass(probationMs);
    meanwhile(site);
    site.isOutsideWindow = isOutsideWindow;
    site.calls.length = 0;
    site.stop();
    await site.pass(0);
    await site.pass(2_000);
    t.deepEqual(
      [readFileSync(site.at('etc/main'), 'utf8'), site.calls.includes('reload'), site.drift.length],
      stays ? ['by hand', false, 1] : ['from git', true, 0],
    );
    site.isOutsideWindow = false;
    await site.pass(20_000);
    t.is(readFileSync(site.at('etc/main'), 'utf8'), 'from git');
  });
