/** Decides who may read a new folder of backups. The files in it are readable by all who can enter it. */
import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { makeDirectory } from '../../../messaging/files/make-directory.js';

/** The setgid bit, and the group's permission to enter. */
const sharedWithGroup = 0o2010;

/**
 * Creates the folder and its missing parents. They are private, unless the folder above them is shared with a group.
 * In that case, the group gets the access that the umask allows.
 */
export function makeBackupFolder(folder: string): void {
  const isShared = (nearestMode(resolve(folder)) & sharedWithGroup) === sharedWithGroup;
  makeDirectory(folder, isShared ? 0o770 : 0o700);
}

/** The mode of the path, or of its nearest parent that exists. */
function nearestMode(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mode ?? nearestMode(dirname(path));
}
