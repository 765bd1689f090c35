/** A copy of deploy/sites from an earlier release, into which its owner has taken the new scripts. */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test('the pipeline runs without the file gitignore', (t) => {
  const [copy, programs] = [temporaryDirectory('sites'), temporaryDirectory('bin')];
  cpSync(join(checkoutRoot, 'deploy/sites'), copy, { recursive: true });
  rmSync(join(copy, 'gitignore'));
  writeFileSync(join(programs, 'quorate'), '#!/bin/sh\necho "$1"\n', { mode: 0o755 });
  const env = { PATH: `${programs}:${process.env['PATH']}` };
  t.is(execFileSync(join(copy, 'pipeline'), { env, encoding: 'utf8' }), 'apply\n');
});
