/** The sources of the releases, from the history of this repository. */
import { execFileSync } from 'node:child_process';
import { globSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

export const commits = {
  '0.1.0': 'd8a2f00',
  '0.2.0': 'a2108b19',
  '0.3.0': 'f709e193',
  '0.4.0': '0180e59e',
  '0.5.0': '8cfd55f5',
  '0.6.0': '72305b33',
  '0.7.0': 'ee7f4f4d',
  '0.8.0': '4f285d6d',
  '0.9.0': '7f264920',
  '0.10.0': 'a26d95e1',
  '0.11.0': '1d371389',
  '0.12.0': '72465bbc',
  '0.13.0': 'feec0141',
} as const;
export type Release = keyof typeof commits;

/** The only release whose programs and scripts must keep working. */
export const latestRelease = '0.13.0' satisfies Release;

export function unpackSources(commit: string, cwd: string): void {
  execFileSync('git', ['archive', '--output', path.join(cwd, 'source.tar'), commit], { cwd: checkoutRoot });
  execFileSync('tar', ['-xf', 'source.tar'], { cwd });
}

/** Compiles a release into `dist` of a temporary folder, with this checkout's libraries and tools. Returns the folder. */
export async function compileRelease(release: Release, folders = 'messaging,node,console,test'): Promise<string> {
  const cwd = temporaryDirectory('release');
  unpackSources(commits[release], cwd);
  const entryPoints = globSync(`{${folders}}/**/*.{ts,tsx,js}`, { cwd });
  await build({ absWorkingDir: cwd, entryPoints, outbase: '.', outdir: 'dist', platform: 'node' });
  for (const name of ['node_modules', '.tools']) symlinkSync(path.join(checkoutRoot, name), path.join(cwd, name));
  return cwd;
}
