/** Writes the archives of the checkout. The first run needs the npm registry. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { softwareVersion } from '../../../messaging/version.js';
import { checkoutRoot } from '../../support/checkout.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { supportedVersions } from '../../support/versions.js';
import { succeed } from './installed.js';

const waitMs = 600_000;
export const otherArchitecture = process.arch === 'x64' ? 'arm64' : 'x64';
export const folderNameOf = (architecture: string): string => `quorate-${softwareVersion}-linux-${architecture}`;

/** Stands in for a download from nodejs.org, which a machine with only a registry cannot reach. It is never shipped. */
export async function nodeOfOtherArchitecture(): Promise<string> {
  const [name, version] = [`node-linux-${otherArchitecture}`, supportedVersions.node.official];
  const [cache, file] = [path.join(checkoutRoot, '.tools', 'archive'), `${name}-${version}.tgz`];
  if (!existsSync(path.join(cache, file))) {
    const own = path.join(cache, String(process.pid));
    mkdirSync(own, { recursive: true });
    await succeed('npm', ['pack', `${name}@${version}`, '--ignore-scripts'], waitMs, own);
    renameSync(path.join(own, file), path.join(cache, file));
  }
  const folder = temporaryDirectory('node');
  await succeed('tar', ['-xzf', path.join(cache, file), '--strip-components=1', '-C', folder]);
  return path.join(folder, 'bin', 'node');
}

/** The first archive is written as the README says, and the second as the deployment guide does. */
export const archiveFolder = once(async () => {
  const folder = temporaryDirectory('archives');
  for (const options of [[], ['--node', await nodeOfOtherArchitecture()]])
    await succeed(process.execPath, ['scripts/archive/main.mjs', ...options, folder], waitMs);
  return folder;
});

export async function archiveFor(architecture: string): Promise<string> {
  return path.join(await archiveFolder(), `${folderNameOf(architecture)}.tar.gz`);
}
