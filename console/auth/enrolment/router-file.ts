/** Writes the key, the authority and the settings of a router, so that its service can read them after root has run a command. */

import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import { keepAside } from '../../../messaging/files/keep-aside.js';
import { keyAccess } from '../../../messaging/files/service-access.js';
import { writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { tryOr } from '../../../messaging/util/try-or.js';

/** @param keepsPresent true if the present file is not ours, and first gets another name */
export function writeRouterFile(path: string, text: string, keepsPresent = false): void {
  const earlier = tryOr(() => statSync(path), undefined);
  const access =
    process.getuid?.() === 0 ? keyAccess(earlier?.isFile() ? earlier : undefined, statSync(dirname(path))) : undefined;
  if (keepsPresent) keepAside(path);
  writeSecretFile(path, text, access);
}
