/** This build under another version number, for tests of workflows that wait for a member to change its version. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { softwareVersion } from '../../messaging/version.js';
import { checkoutRoot } from './checkout.js';
import type { Launch } from './cluster.js';
import { temporaryDirectory } from './temporary-directory.js';

export const otherVersion = `${softwareVersion}-rc.1`;

let launch: Launch | undefined;

export function otherVersionLaunch(): Launch {
  launch ??= { main: copyProgram() };
  return launch;
}

function copyProgram(): string {
  const folder = temporaryDirectory('other-version');
  const manifest = JSON.parse(readFileSync(path.join(checkoutRoot, 'package.json'), 'utf8'));
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify({ ...manifest, version: otherVersion }));
  symlinkSync(path.join(checkoutRoot, 'node_modules'), path.join(folder, 'node_modules'));
  cpSync(path.join(checkoutRoot, 'dist', 'packed'), path.join(folder, 'dist', 'packed'), { recursive: true });
  return path.join(folder, 'dist', 'packed', 'quorate.js');
}
