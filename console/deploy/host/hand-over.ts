/** Returns to a service what root has left in its data directory. */

import { closeSync, constants, fchownSync, fstatSync, lstatSync, openSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Account, mayRead } from '../../../messaging/files/service-access.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { plural } from '../../../messaging/util/words.js';
import type { Change } from './changes.js';
import type { UnitUser } from './unit-user.js';

/** Gives the user those entries of its data directory that it cannot use. Links, and what they lead to, stay as they are. */
export function handOverChanges(folder: string, { name, account }: UnitUser): readonly Change[] {
  if (account === null || account.uid === 0) return [];
  let count = 0;
  visitClosed(folder, account, () => {
    count += 1;
  });
  const apply = (): void =>
    visitClosed(folder, account, (entry) => fchownSync(entry, account.uid, account.gids[0] ?? -1));
  const title = `give ${plural(count, 'file or folder', 'files and folders')} in ${folder} to ${name}`;
  return count === 0 ? [] : [{ key: `owner:${folder}`, title, apply }];
}

/** Descends through descriptors, because the service could replace a folder with a link meanwhile. */
function visitClosed(path: string, account: Account, visit: (descriptor: number) => void): void {
  const named = lstatSync(path, { throwIfNoEntry: false });
  if (named === undefined || !(named.isFile() || named.isDirectory())) return;
  const entry = tryOr(() => openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK), null);
  if (entry === null) return;
  try {
    const found = fstatSync(entry);
    const isUsable = found.uid === account.uid || (!found.isDirectory() && mayRead(found, account));
    if (!isUsable) visit(entry);
    const opened = `/proc/self/fd/${entry}`;
    if (found.isDirectory()) for (const name of readdirSync(opened)) visitClosed(join(opened, name), account, visit);
  } finally {
    closeSync(entry);
  }
}
