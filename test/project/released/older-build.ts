/** Builds an older commit of this repository with its own libraries, for tests of two versions side by side. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { unpackSources } from './sources.js';

const releases = path.join(checkoutRoot, '.tools', 'releases');

/**
 * The `dist` folder of that build, which is kept in `.tools/releases`. The first call takes a minute. Several test files
 * may call this at once: the sources appear in one step, and the build's own set-up holds a lock.
 */
export function olderBuildOf(commit: string): string {
  const folder = path.join(releases, commit);
  if (!existsSync(folder)) {
    mkdirSync(releases, { recursive: true });
    const unpacked = mkdtempSync(`${folder}-`);
    try {
      unpackSources(commit, unpacked);
      renameSync(unpacked, folder);
    } catch (error) {
      rmSync(unpacked, { recursive: true });
      if (!existsSync(folder)) throw error;
    }
  }
  // With the NODE_ENV of the test runner, npm would not install the compiler.
  const env = { ...process.env, NODE_ENV: undefined, NODE_EXTRA_CA_CERTS: process.env.QUORATE_TEST_CA_CERTS };
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: folder, env, stdio: 'inherit' });
  return path.join(folder, 'dist');
}
