/** Writes the archives of the checkout. The first run needs the npm registry. */
import path from 'node:path';
import { softwareVersion } from '../../../messaging/version.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { succeed } from './installed.js';

export const otherArchitecture = process.arch === 'x64' ? 'arm64' : 'x64';
export const folderNameOf = (architecture: string): string => `quorate-${softwareVersion}-linux-${architecture}`;

export const archiveFolder = once(async () => {
  const folder = temporaryDirectory('archives');
  await succeed(process.execPath, ['scripts/archive/main.mjs', folder], 600_000);
  return folder;
});

export async function archiveFor(architecture: string): Promise<string> {
  return path.join(await archiveFolder(), `${folderNameOf(architecture)}.tar.gz`);
}
