/** Who runs this process. */

import { hostname, userInfo } from 'node:os';
import { tryOr } from '../../messaging/util/try-or.js';
import { toIdentifier } from '../../messaging/wire/identifiers.js';

/** User and machine of this process, `user@machine`, for the records of operations. */
export function originOf(): string {
  return `${userName()}@${hostname()}`.slice(0, originCharactersMax);
}
const originCharactersMax = 256;

function userName(): string {
  const told = process.env['USER'] ?? process.env['LOGNAME'];
  if (told !== undefined) return told;
  // The user has no name on this machine, as in a container.
  return tryOr(() => userInfo().username, String(process.getuid?.() ?? 'unknown'));
}

export function loginName(fallback: string): string {
  return tryOr(() => toIdentifier(userInfo().username), fallback);
}
