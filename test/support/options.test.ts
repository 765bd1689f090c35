/** The options that all test commands share: help with examples, and a one-line error for invalid options. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import test from 'ava';
import { checkoutRoot } from './checkout.js';

interface Ended {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
}

function run(path: string, ...given: readonly string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(process.execPath, [join(checkoutRoot, path), ...given], (error, output, errors) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? Number.NaN), output, errors }),
    );
  });
}

test.serial('help names the command, and has examples', async (t) => {
  const help = await run('dist/test/faults/simulator/main.js', '--help');
  t.is(help.code, 0, help.errors);
  t.regex(help.output, /^npm run faults simulate -- \[OPTION ...\]\n/);
  t.regex(help.output, /Examples:\n +npm run faults simulate/);
});

test.serial('an unknown option is reported in a one-line error', async (t) => {
  const wrong = await run('dist/test/faults/simulator/main.js', '--no-such-option');
  t.is(wrong.code, 2, wrong.errors);
  t.is(wrong.output, '');
  t.is(wrong.errors.trimEnd().split('\n').length, 1, wrong.errors);
  t.true(wrong.errors.includes("'--no-such-option'"), wrong.errors);
});

test.serial('a non-numeric value for a numeric option is reported in the error', async (t) => {
  const { code, errors } = await run('dist/test/faults/simulator/main.js', '--seeds', 'many');
  t.is(code, 2);
  t.regex(errors, /^--seeds takes a whole number, not many; /);
});
