/** The two tiers of `scripts/lib/tiers.mjs` together run every test once, and a failed run names its failed tests. */
import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';

type Tier = 'quick' | 'long';
interface Tiers extends Record<'long' | 'mainPaths' | 'alone', readonly string[]> {
  tierOf(file: string, traits?: { isSynchronous?: boolean; startsProcesses?: boolean }): Tier;
}

const load = <Module>(name: string): Promise<Module> =>
  import(pathToFileURL(path.join(checkoutRoot, 'scripts/lib', name)).href);
const tests = path.join(checkoutRoot, 'test');

test('the table of tiers names only files and folders that exist, each in the right list', async (t) => {
  const { long, mainPaths, alone, tierOf } = await load<Tiers>('tiers.mjs');
  for (const entry of [...long, ...mainPaths, ...alone]) t.true(existsSync(path.join(tests, entry)), entry);
  for (const file of mainPaths) t.is(tierOf(file, { startsProcesses: true }), 'quick', file);
  for (const file of alone) t.is(tierOf(file), 'long', file);
});

test('every test file is in exactly one tier, and the suffix .long makes a file long', async (t) => {
  const { sourcesOf } = await load<{ sourcesOf(tier: Tier): string[] }>('test-files.mjs');
  t.deepEqual(
    [...sourcesOf('quick'), ...sourcesOf('long')].sort(),
    globSync('**/*.test.*', { cwd: tests })
      .filter((file) => /\.tsx?$/.test(file))
      .sort(),
  );
  const { tierOf } = await load<Tiers>('tiers.mjs');
  t.is(tierOf('core/raft/new.long.test.ts', { isSynchronous: true }), 'long');
  t.is(tierOf('core/raft/new.test.ts'), 'quick');
  t.true(sourcesOf('long').includes('system/router/policy.test.ts'), 'a helper of that file starts processes');
});

test('the result of a run names failed tests, crashed files and tests that were pending at a timeout', async (t) => {
  const { resultOf } = await load<{ resultOf(output: string, code: number): unknown }>('ava-output.mjs');
  const problems = ['✘ [fail]: a › second', 'Uncaught exception in b.test.js', '◌ c › third'];
  const totals = ['1 test failed', '1 uncaught exception', '1 test remained pending after a timeout'];
  const output = ['✔ a › first', ...problems, '─', ...totals].map((line) => `  ${line}\n`).join('');
  t.deepEqual(resultOf(output, 1), { passed: 1, failed: 3, problems });
  t.deepEqual(resultOf('', 1), { passed: 0, failed: 1, problems: [] });
});
