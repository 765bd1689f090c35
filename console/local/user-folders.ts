/** The user's own folders, according to the XDG Base Directory Specification. */
import { lchownSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { makeDirectory } from '../../messaging/files/make-directory.js';
import { tryOr } from '../../messaging/util/try-or.js';

const folders = {
  config: ['XDG_CONFIG_HOME', '.config'],
  state: ['XDG_STATE_HOME', '.local/state'],
  cache: ['XDG_CACHE_HOME', '.cache'],
} as const;

type Environment = Readonly<Record<string, string | undefined>>;

export function userFolder(kind: keyof typeof folders, env: Environment): string {
  const [variable, usual] = folders[kind];
  return path.join(env[variable] || path.join(homeFolder(), usual), 'quorate');
}

/**
 * Returns the user's home folder. A container may run under an unknown user without a home. The root folder is then a
 * safe fallback, because no other user can write there.
 */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return path.resolve('/');
  }
}

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * The owner of the folder, or of its nearest parent that exists, if that is neither this process's user nor root. `sudo -E`
 * and `su -m` keep the `HOME` of the caller.
 */
export function otherOwnerOf(folder: string): Owner | undefined {
  const found = tryOr(() => statSync(folder), undefined);
  if (found === undefined) return path.dirname(folder) === folder ? undefined : otherOwnerOf(path.dirname(folder));
  return found.uid === 0 || found.uid === process.geteuid?.() ? undefined : { uid: found.uid, gid: found.gid };
}

/** The user who must get what root writes into the folder, because that user could otherwise not use their own files. */
export const heirOf = (folder: string): Owner | undefined =>
  process.geteuid?.() === 0 ? otherOwnerOf(folder) : undefined;

/** Creates the folder and its missing parents, for the user in whose home they are. */
export function makeUserFolder(folder: string): void {
  const heir = heirOf(folder);
  for (const created of makeDirectory(folder)) if (heir !== undefined) lchownSync(created, heir.uid, heir.gid);
}
