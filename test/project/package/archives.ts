/** Writes the archives of the checkout. The first run needs the npm registry. */
import { existsSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { softwareVersion } from '../../../messaging/version.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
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

/**
 * The first archive is written as the README says. The second is written as the deployment guide tells a user of conda-forge's
 * Node to, if that is here.
 */
export const archiveFolder = once(async () => {
  const folder = temporaryDirectory('archives');
  const link = path.join(temporaryDirectory('link'), 'node');
  symlinkSync(await nodeOfOtherArchitecture(), link);
  const script = 'scripts/archive/main.mjs';
  await succeed(process.execPath, [script, folder], waitMs);
  await succeed(findTool('node-conda') ?? process.execPath, [script, '--node', link, folder], waitMs);
  return folder;
});

export async function archiveFor(architecture: string): Promise<string> {
  return path.join(await archiveFolder(), `${folderNameOf(architecture)}.tar.gz`);
}
