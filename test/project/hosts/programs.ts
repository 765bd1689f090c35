import { cpSync, existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import type { Machine } from './machines.js';

/** Installs a program that the setup has unpacked. If the setup found it on this machine, the test machine has it too. */
export function installTool(host: Machine, name: string, folder: string): void {
  const unpacked = path.join(checkoutRoot, '.tools', name.replace('-keygen', ''));
  if (!existsSync(unpacked)) return;
  cpSync(`${unpacked}/`, host.pathOf(`/opt/${name}`), { recursive: true, verbatimSymlinks: true });
  const libraries = `$(echo /opt/${name}/usr/lib/*-gnu* /opt/${name}/lib/*-gnu* | tr ' ' :)`;
  const wrapper = `#!/bin/sh\nLD_LIBRARY_PATH=${libraries} exec /opt/${name}${folder}/${name} "$@"\n`;
  writeFileSync(host.pathOf(`${folder}/${name}`), wrapper, { mode: 0o755 });
}
