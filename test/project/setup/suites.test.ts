/** The suites together run every long test, and the gate runs a fixed part of them. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { parse } from 'yaml';
import { checkoutRoot } from '../../support/checkout.js';

const load = (name: string) => import(pathToFileURL(path.join(checkoutRoot, 'scripts/lib', name)).href);
const read = (file: string): string => readFileSync(path.join(checkoutRoot, file), 'utf8');

const { gate, suites, suitesOf } = await load('suites.mjs');
const { select } = await load('selection.mjs');
const { sourcesOf } = await load('test-files.mjs');
const { repeatCommand } = await load('repeat-command.mjs');
const { tools } = await load('tools.mjs');
const longTier: readonly string[] = sourcesOf('long');
const names = Object.keys(suites);
const filesRunBy = (...args: string[]): string[] =>
  select(args)
    .runs.flat()
    .filter((each: string) => !each.startsWith('-'));

test('every long test belongs to exactly one suite, which runs it', (t) => {
  t.deepEqual(
    longTier.filter((file) => suitesOf(file).length !== 1),
    [],
    'add the folder to a suite in scripts/lib/suites.mjs',
  );
  t.deepEqual(suitesOf('system/router-unknown/a.long.test.ts'), []);
  const quick = filesRunBy();
  t.deepEqual(filesRunBy('--suite', 'units').slice(-quick.length), quick);
  t.is(new Set(names.flatMap((name) => filesRunBy('--suite', name))).size, longTier.length + quick.length);
  t.is(filesRunBy('--long').length, longTier.length + quick.length);
  t.is(select(['--suite', 'unknown']), undefined);
});

test('the files of the gate exist, and it runs the tests of the five failures that the README names', (t) => {
  for (const file of gate.files) t.true(longTier.includes(file), file);
  const inGate = [...sourcesOf('quick'), ...gate.files];
  const named = read('README.md').match(/[\w/.-]+\.test\.ts/g) ?? [];
  t.true(named.length >= 5);
  for (const file of named) t.true(inGate.includes(`system/${file}`), file);
});

test('only a run of the whole quick tier takes its samples', (t) => {
  const runs = [[], ['test/a.test.ts'], ['--gate'], ['--suite', 'units']];
  t.deepEqual(
    runs.map((args) => select(args).isQuick),
    [true, false, false, false],
  );
});

test('only suites draw a seed', (t) => {
  const draws = (...args: string[]): boolean => select([...args, 'test/a.test.ts']).drawsSeed;
  t.deepEqual([draws(), draws('--gate'), draws('--long'), draws('--suite', 'hosts')], [false, false, true, true]);
});

test('a suite and the gate fetch the tools that their files name, so that no test is skipped', (t) => {
  const optional: string[] = tools.flatMap((tool: { name: string; onRequest?: true }) =>
    tool.onRequest ? [tool.name] : [],
  );
  for (const file of longTier)
    for (const [, tool = ''] of read(`test/${file}`).matchAll(/(?:findTool|toolPath)\('(.+?)'\)/g)) {
      if (!optional.includes(tool)) continue;
      t.true(suites[suitesOf(file)[0]].tools.includes(tool), `the suite of ${file} needs ${tool}`);
      if (gate.files.includes(file)) t.true(gate.tools.includes(tool), `the gate needs ${tool}`);
    }
});

test('the workflow and CONTRIBUTING.md name every suite', (t) => {
  t.deepEqual(parse(read('.github/workflows/ci.yml')).jobs.suite.strategy.matrix.suite, names);
  for (const name of names) t.true(read('CONTRIBUTING.md').includes(`| \`${name}\` |`), name);
});

test('the command that repeats a failure has its seed, its settings and the files that failed', (t) => {
  const files = ['a/one.long', 'b/one.long', 'b/two.long'].map((name) => `dist/test/system/${name}.test.js`);
  const repeat = (args: readonly string[], problem: string, env = {}): string =>
    repeatCommand([{ args, problems: [problem] }], { QUORATE_TEST_SEED: '7', ...env }, 'npm run suite a --');
  const command = 'QUORATE_TEST_SEED=7 npm run suite a --';
  t.is(repeat(files, '✘ [fail]: b › one.long › title'), `${command} ${files[1]}`);
  t.is(repeat(files.slice(1), '◌ two.long › title'), `${command} ${files[2]}`);
  t.is(repeat(files, `Uncaught exception in ${files[0]}`), `${command} ${files[0]}`);
  t.is(repeat(files.slice(2), '✘ [fail]: title'), `${command} ${files[2]}`);
  t.is(repeat(files.slice(2), '✘', { NATS_SERVER: 'my server' }), `NATS_SERVER='my server' ${command} ${files[2]}`);
});
