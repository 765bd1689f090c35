import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { alertRules } from '../../system/observe/alert-rules.js';
import { anchorsIn, brokenLinks, documents, linksIn, tracesOfTheWorkplace } from './links.js';

test('no document has a broken link', (t) => {
  const all = documents();
  t.true(all.length >= 5);
  t.deepEqual(
    all.flatMap((each) => brokenLinks(each)),
    [],
  );
});

test('the packaged manual links only to files of the package', (t) => {
  const { files }: { files: string[] } = JSON.parse(readFileSync(path.join(checkoutRoot, 'package.json'), 'utf8'));
  const included = ['README.md', 'LICENSE', 'package.json', ...files];
  const isPackaged = (name: string): boolean =>
    included.some((each) => `${name}/`.startsWith(`${each}/`)) && !files.includes(`!${name}`);
  const pages = documents().filter(({ name }) => name.startsWith('docs/') && isPackaged(name));
  const targets = pages.flatMap(({ name, text }) =>
    linksIn(text)
      .filter((link) => !/^([a-z]+:|#)/.test(link))
      .map((link) => ({ name, target: path.join(path.dirname(name), link.replace(/#.*/, '')) })),
  );
  t.true(targets.length > 100);
  t.deepEqual(
    targets.filter(({ target }) => !isPackaged(target)),
    [],
  );
});

test("no document contains a path from a developer's machine", (t) => {
  t.deepEqual(documents().flatMap(tracesOfTheWorkplace), []);
});

test("the checks detect broken links, and paths from a developer's machine", (t) => {
  const text =
    '# A heading\n[one](#a-heading) [two](nowhere.md) [three](README.md#nothing) `[code](gone.md)` ![four](gone.svg) [five](../up.md)';
  t.deepEqual(brokenLinks({ name: 'README.md', text: text.replace('#a-heading', '#quorate') }), [
    'README.md: there is no nowhere.md',
    'README.md: there is no heading for README.md#nothing',
    'README.md: there is no gone.svg',
    'README.md: ../up.md leads out of the repository',
  ]);
  t.deepEqual(tracesOfTheWorkplace({ name: 'x.md', text: 'see /home/ann/notes and /etc/quorate' }), [
    'x.md: /home/ann/notes',
  ]);
});

test('links and anchors are read as GitHub reads them', (t) => {
  t.deepEqual(linksIn('[a](b.md "title")\n```\n[x](y)\n```\n`[x](y)` <img src="p.svg">'), ['b.md', 'p.svg']);
  t.deepEqual(
    [...anchorsIn('# One, two & `three`\n## Same\n## Same\n```\n# no\n```\n<a id="own"></a>')],
    ['own', 'one-two--three', 'same', 'same-1'],
  );
});

test('each alert links to a procedure that exists', (t) => {
  for (const { alert, annotations } of alertRules()) {
    const [, target] = annotations.runbook_url.split('file:///opt/quorate/');
    t.deepEqual(brokenLinks({ name: 'README.md', text: `[${alert}](${target})` }), []);
  }
});
