/** A seeded sample of the table, and the situations that have gone wrong. `npm run faults advice` runs all. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { checkoutRoot } from '../../../support/checkout.js';
import { runsAll } from '../../../support/sample.js';
import { testSeed } from '../../../support/seed.js';

/** The simulator replaces Node's timers, so it needs a process of its own. */
function obey(...options: readonly string[]): Promise<string> {
  const args = [join(import.meta.dirname, 'main.js'), '--seed', String(testSeed()), ...options];
  return new Promise((resolve) => execFile(process.execPath, args, (_, output, errors) => resolve(output + errors)));
}

test.serial(
  'obeying the advice keeps the data of a silent controller beside a spare or an empty cluster',
  async (t) => {
    t.timeout(1_800_000);
    t.is(await obey('--match', '^standalone: (stopped|cut off); spare: b'), '8 situations, 0 failed\n');
  },
);

test.serial('obeying the advice ends with one healthy cluster in a sample of all situations', async (t) => {
  t.timeout(1_800_000);
  const count = runsAll ? 6 : 2;
  t.is(await obey('--sample', String(count)), `${count} situations, 0 failed\n`);
});

test.serial('the first remedy of every dialog improves a degraded cluster', async (t) => {
  t.timeout(1_800_000);
  t.is(await obey('--dialogs'), '14 situations, 0 failed\n');
});

test.serial('the first screen of every workflow is the recorded one, in each state', async (t) => {
  t.timeout(1_800_000);
  const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, 'print-screens.js')]);
  t.is(stdout, readFileSync(join(checkoutRoot, 'test/faults/simulator/advice/screens.txt'), 'utf8'));
});
