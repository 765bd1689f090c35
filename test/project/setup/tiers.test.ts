/** The two tiers of `scripts/lib/tiers.mjs` together run every test once, and a failed run names its failed tests. */
import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';

type Tier = 'quick' | 'long';

const load = <Module>(name: string): Promise<Module> =>
  import(pathToFileURL(path.join(checkoutRoot, 'scripts/lib', name)).href);
const tests = path.join(checkoutRoot, 'test');

test('the name of a file decides its tier, whatever its folder', async (t) => {
  const { tierOf } = await load<{ tierOf(file: string): Tier }>('tiers.mjs');
  for (const file of ['faults/a.test.ts', 'ui/long.test.tsx', 'core/a.property.test.ts'])
    t.is(tierOf(file), 'quick', file);
  for (const file of ['core/a.long.test.ts', 'ui/a.long.test.tsx', 'core/a.systemd.test.ts', 'core/a.alone.test.ts'])
    t.is(tierOf(file), 'long', file);
});

test('every test file is in exactly one tier', async (t) => {
  const { sourcesOf } = await load<{ sourcesOf(tier: Tier): string[] }>('test-files.mjs');
  t.deepEqual(
    [...sourcesOf('quick'), ...sourcesOf('long')].sort(),
    globSync('**/*.test.*', { cwd: tests })
      .filter((file) => /\.tsx?$/.test(file))
      .sort(),
  );
});

test('the folder of each unit test is a folder of the source', (t) => {
  const folders = new Set(globSync('**/*.test.*', { cwd: path.join(tests, 'unit') }).map((file) => path.dirname(file)));
  t.true(folders.has('node/raft'));
  t.deepEqual(
    [...folders].filter((folder) => !existsSync(path.join(checkoutRoot, folder))),
    [],
  );
});

test('the result of a run names failed tests, crashed files and tests that were pending at a timeout', async (t) => {
  const { resultOf } = await load<{ resultOf(output: string, code: number): unknown }>('ava-output.mjs');
  const problems = ['✘ [fail]: a › second', 'Uncaught exception in b.test.js', '◌ c › third'];
  const totals = ['1 test failed', '1 uncaught exception', '1 test remained pending after a timeout'];
  const output = ['✔ a › first', ...problems, '  ✔ nested', '─', '✔ quoted', '─', ...totals]
    .map((line) => `  ${line}\n`)
    .join('');
  t.deepEqual(resultOf(output, 1), { passed: 1, failed: 3, problems });
  t.deepEqual(resultOf('', 1), { passed: 0, failed: 1, problems: [] });
});
