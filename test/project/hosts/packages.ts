/** Packages for the test machines. The machines reach no registry, so each package contains its dependencies. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { pack, succeed, unpack } from '../package/installed.js';

const buildMaxMs = 300_000;

export function releaseRefused(commit: string): string | null {
  const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: checkoutRoot });
  return status === 0 ? null : `needs the commit ${commit}`;
}

/**
 * Packs a release from its sources. It uses the checkout's compiler and libraries, which saves a minute and the network.
 * The checkout lacks `nats-2`, which only the library of 0.12.0 loads on request, and its program never.
 */
export async function packRelease(commit: string): Promise<string> {
  const folder = temporaryDirectory('release');
  const script = `set -e; git -C "$1" archive "$2" | tar -x; ln -s "$1/node_modules" .
    sed -i '/"nats-2":/d' package.json
    "$3" node_modules/typescript/bin/tsc --project scripts/tsconfig.package.json --noCheck --declaration false
    [ ! -d messaging/nats/legacy-v2-values ] || cp -r messaging/nats/legacy-v2-values dist/messaging/nats
    "$3" scripts/lib/pack.mjs`;
  await succeed('sh', ['-c', script, 'sh', checkoutRoot, commit, process.execPath], buildMaxMs, folder);
  return pack(folder);
}

/** Writes a copy of the package `archive` that npm can install offline. */
export async function writeWithDependencies(archive: string, file: string): Promise<void> {
  const prefix = temporaryDirectory('bundled');
  await unpack(archive, prefix);
  const folder = path.join(prefix, 'lib', 'node_modules');
  const manifestFile = path.join(folder, 'quorate', 'package.json');
  // An earlier release gets the libraries of this checkout too, so its manifest must list those.
  const { dependencies } = JSON.parse(readFileSync(path.join(checkoutRoot, 'package.json'), 'utf8'));
  const manifest = { ...JSON.parse(readFileSync(manifestFile, 'utf8')), dependencies };
  const bundleDependencies = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });
  writeFileSync(manifestFile, JSON.stringify({ ...manifest, bundleDependencies }));
  const unused = ['*.ts', '*.cts', '*.map', '*.c', 'darwin-*', 'win32-*'].map((each) => `--exclude=${each}`);
  const options = [
    '--dereference',
    '--hard-dereference',
    '--use-compress-program=gzip -1',
    '--transform=s,^quorate,package,',
  ];
  await succeed('tar', ['-cf', file, ...options, ...unused, 'quorate'], buildMaxMs, folder);
}
