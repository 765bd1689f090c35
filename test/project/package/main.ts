/** `npm run package`: packs the package, installs it globally into a temporary prefix, and tests the installation. */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { readOptions } from '../../support/options.js';
import { installPackage } from './installed.js';
import { demo, firstSteps } from './journey.js';
import { installFromArchive, installFromGit } from './project.js';

const { node } = readOptions(
  {
    command: 'npm run package',
    purpose:
      'Packs, installs the package globally into an empty folder, with an empty HOME and no compiler on the PATH, and runs it: version, controller, console, demo. Then as a dependency of a project: from an archive, a lock file and a git URL.',
    examples: [
      ['', 'with the Node on the PATH'],
      ['--node /opt/node/bin/node', 'with another one that is supported'],
    ],
  },
  { node: { type: 'string', default: process.execPath, describe: 'the Node that it runs on' } },
);

const said = async (what: string, work: () => Promise<unknown>): Promise<void> => {
  const beganAt = performance.now();
  await work();
  console.log(`${what}: ${((performance.now() - beganAt) / 1000).toFixed(1)} s`);
};

/** Limit for everything that npm installs, in millions of bytes. */
const megabytesMax = 45;

function megabytesOf(folder: string): number {
  const sizes = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => statSync(path.join(entry.parentPath, entry.name)).size);
  return sizes.reduce((sum, size) => sum + size, 0) / 1e6;
}

const installed = await (async () => {
  const beganAt = performance.now();
  const found = await installPackage('registry', node);
  console.log(`packed and installed by npm: ${((performance.now() - beganAt) / 1000).toFixed(1)} s`);
  return found;
})();
const megabytes = megabytesOf(installed.prefix);
console.log(`${megabytes.toFixed(1)} MB are installed`);
if (megabytes > megabytesMax) throw new Error(`more than ${megabytesMax} MB`);
await said('version, controller, write, console', () => firstSteps(installed));
await said('demo of three controllers', () => demo(installed));
await said('a project, from an archive and from its lock file', () => installFromArchive(node));
await said('a project, from a git URL', () => installFromGit(node));
