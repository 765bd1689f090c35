/** Recognises a controller that `quorate deploy` has set up, by the settings and files that every release installs. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hostOf } from '../../../messaging/nats/address.js';
import type { Place } from '../../../messaging/wire/schemas/hosts.js';
import * as at from './layout.js';
import { dataFolder, hostConfigPaths, recordFile } from './layout.js';

interface Settings {
  readonly id: string;
  readonly nats: readonly string[];
  readonly credsFile?: string | undefined;
}

export function deployedPlace(
  { id, nats, credsFile }: Settings,
  env: NodeJS.ProcessEnv,
  exists: (path: string) => boolean = existsSync,
): Place | undefined {
  const host = hostOf(nats[0] ?? '');
  const namespace = /\.quorate-nats\.([^.]+)\.svc$/.exec(host)?.[1];
  if (namespace !== undefined && env['POD_NAME'] === id) return { name: id, platform: 'kubernetes', namespace };
  const isInstalled = credsFile === at.credsFile && exists(`${at.unitFolder}/${at.units.controller}.d/10-program.conf`);
  return isInstalled ? { name: host, platform: 'systemd' } : undefined;
}

export const startService = 'systemctl start quorate-controller';

/** Whether this data directory or config file is that of the controller that `quorate deploy` has installed here. */
export const isOfService = (directory: string, config?: string): boolean =>
  existsSync(recordFile) &&
  (config === undefined ? directory === dataFolder : resolve(config) === hostConfigPaths.controller);
