/** Builds an older commit of this repository, for tests of two versions side by side. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';

/** The `dist` folder of that build, which is kept in `.tools/releases`. The first call takes a minute. */
export function olderBuildOf(commit: string): string {
  const folder = path.join(checkoutRoot, '.tools', 'releases', commit);
  const dist = path.join(folder, 'dist');
  if (existsSync(path.join(dist, 'packed', 'quorate.js'))) return dist;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = path.join(folder, 'source.tar');
  execFileSync('git', ['archive', '--output', archive, commit], { cwd: checkoutRoot, stdio: 'inherit' });
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  // With the NODE_ENV of the test runner, npm would not install the compiler.
  const env = { ...process.env, NODE_ENV: undefined };
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: folder, env, stdio: 'inherit' });
  return dist;
}
