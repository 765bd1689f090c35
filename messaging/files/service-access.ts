/** Decides the owner and the mode of a file that root writes, and that a service must read. Pure. */

export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** The user of a service, with its own group first. */
export interface Account {
  readonly uid: number;
  readonly gids: readonly number[];
}

const [ownerMayRead, groupMayRead, othersMayRead] = [0o400, 0o040, 0o004];
const writableByOthers = 0o022;

/** For a folder: whether the user may enter it. */
export function mayRead({ uid, gid, mode }: FileAccess, reader: Account, isFolder = false): boolean {
  const bit = uid === reader.uid ? ownerMayRead : reader.gids.includes(gid) ? groupMayRead : othersMayRead;
  return reader.uid === 0 || (mode & (isFolder ? bit >> 2 : bit)) !== 0;
}

/**
 * Keeps what the operator has set on a file of settings or on its folder. If the service could not read a file, it gets
 * the group or the ownership, so that the mode is never widened. It must not own the folder, in which it could replace
 * root's files, and only gets the right to pass through. A service that runs as root obeys no other user's file.
 */
export function settingsAccess(found: FileAccess, reader: Account, isFolder = false): FileAccess {
  const uid = reader.uid === 0 || isFolder ? 0 : found.uid;
  const kept = { uid, gid: found.gid, mode: found.mode & 0o777 & ~writableByOthers };
  if (mayRead(kept, reader, isFolder)) return kept;
  if (isFolder) return { ...kept, mode: kept.mode | 0o011 };
  const grouped = { ...kept, gid: reader.gids[0] ?? kept.gid };
  return mayRead(grouped, reader) ? grouped : { ...kept, uid: reader.uid };
}

/**
 * A new key is readable by those who could read the earlier one. Where there was none, or only root could read it, the
 * key belongs to the owner of its folder.
 */
export function keyAccess(earlier: FileAccess | undefined, folder: Pick<FileAccess, 'uid' | 'gid'>): FileAccess {
  const isShared = earlier !== undefined && (earlier.mode & (groupMayRead | othersMayRead)) !== 0;
  return earlier === undefined || (earlier.uid === 0 && !isShared)
    ? { uid: folder.uid, gid: folder.gid, mode: ((earlier?.mode ?? 0o600) & 0o600) | ownerMayRead }
    : { uid: earlier.uid, gid: earlier.gid, mode: (earlier.mode & 0o644) | ownerMayRead };
}
