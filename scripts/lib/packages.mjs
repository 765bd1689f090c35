// Installs node_modules if it differs from package-lock.json.
import { existsSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { fail, root, run, say, step } from './say.mjs';
import { refusalOfNode, thisSystem } from './system.mjs';

/** npm scripts find this Node first on their PATH. */
export const ownNode = path.join(root, 'node_modules/.bin/node');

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
  if (installed === undefined || !existsSync(ownNode)) return false;
  return Object.entries(wanted).every(([name, { version, optional }]) => {
    if (name === '') return true;
    const found = installed[name];
    return found === undefined ? optional === true : found.version === version;
  });
}

export function installPackages() {
  step('installing packages (npm ci)', () => {
    // npm 10 ignores `allowScripts`, so all install scripts are turned off, and the only allowed one runs afterwards.
    const { ok, output } = npm('ci', '--ignore-scripts');
    if (!ok) fail(`npm ci failed:\n${output}`);
    if (existsSync(path.join(root, 'node_modules/node'))) installNode();
    if (!packagesAreInstalled())
      fail('npm ci left node_modules incomplete; was it told to skip development packages (NODE_ENV, omit)?');
  });
}

/** Shows only errors, because npm runs on the machine's Node and would warn that it is too old for the packages. */
const npm = (...args) => run('npm', [...args, '--loglevel=error']);

/** Makes `ownNode` a Node that runs Quorate: the one in the package "node", or else a link to the machine's. */
function installNode() {
  const download = npm('rebuild', 'node');
  if (run(ownNode, ['--version']).ok) return;
  const cause = download.ok
    ? 'npm did not download the checkout’s Node; was it told to skip scripts (ignore-scripts)?'
    : download.output;
  const detail = existsSync(ownNode) ? '' : `\n${cause}`;
  rmSync(ownNode, { force: true });
  const [version, file] = run('node', ['--print', 'process.versions.node + "\\n" + process.execPath']).output.split(
    '\n',
  );
  const refusal = refusalOfNode(version, thisSystem());
  if (refusal !== undefined) fail(refusal + detail, 2);
  say(`the checkout's own Node does not run on this system; using ${file}.`);
  symlinkSync(file, ownNode);
}
