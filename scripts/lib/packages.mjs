// Installs node_modules if it differs from package-lock.json.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fail, root, run, step } from './say.mjs';

function lockedPackages(file) {
  try {
    return JSON.parse(readFileSync(path.join(root, file), 'utf8')).packages;
  } catch {
    return undefined;
  }
}

/** npm writes node_modules/.package-lock.json last, so comparing it also detects an interrupted install. */
export function packagesAreInstalled() {
  const wanted = lockedPackages('package-lock.json');
  const installed = lockedPackages('node_modules/.package-lock.json');
  if (wanted === undefined)
    fail('package-lock.json is missing or damaged; `git checkout package-lock.json` restores it.');
  if (installed === undefined) return false;
  return Object.entries(wanted).every(([name, { version, optional }]) => {
    if (name === '') return true;
    const found = installed[name];
    return found === undefined ? optional === true : found.version === version;
  });
}

export function installPackages() {
  step('installing packages (npm ci)', () => {
    const { ok, output } = run('npm', ['ci', '--ignore-scripts']);
    if (!ok) fail(`npm ci failed:\n${output}`);
    if (!packagesAreInstalled())
      fail('npm ci left node_modules incomplete; was it told to skip development packages (NODE_ENV, omit)?');
  });
}
