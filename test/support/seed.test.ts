import { execFileSync } from 'node:child_process';
import test from 'ava';
import { chooseSeed } from './seed.js';
import { temporaryDirectory } from './temporary-directory.js';

test('the seed follows the commit, is fixed outside git, and can be overridden', (t) => {
  const directory = temporaryDirectory('seed');
  const git = (...args: readonly string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], {
      cwd: directory,
      env: { PATH: process.env['PATH'] },
      stdio: 'ignore',
    });
  t.is(chooseSeed(undefined, directory), 1);
  git('init');
  git('commit', '--allow-empty', '--message', 'first');
  const first = chooseSeed(undefined, directory);
  t.is(chooseSeed('', directory), first);
  git('commit', '--allow-empty', '--message', 'second');
  t.not(chooseSeed(undefined, directory), first);
  t.is(chooseSeed('0', directory), 0);
  t.throws(() => chooseSeed('soon', directory), { message: /QUORATE_TEST_SEED takes a whole number/ });
});
