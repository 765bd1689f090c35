// Installs packages of conda-forge into a folder of the checkout, for programs that Debian does not have.
import { rmSync } from 'node:fs';
import { run } from './say.mjs';

export const hasMicromamba = () => run('micromamba', ['--version']).ok;

/**
 * Installs the packages into `target`. Returns the reason for a failure, or undefined. A failure leaves nothing behind.
 */
export function installCondaPackages(names, target) {
  rmSync(target, { recursive: true, force: true });
  const channel = ['--override-channels', '--channel', 'conda-forge'];
  const { ok, output } = run('micromamba', ['create', '--yes', '--quiet', '--prefix', target, ...channel, ...names]);
  if (ok) return undefined;
  rmSync(target, { recursive: true, force: true });
  return `micromamba failed: ${output.split('\n').at(-1)}`;
}
