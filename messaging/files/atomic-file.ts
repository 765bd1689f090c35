/**
 * Replaces files so that a crash or a loss of power leaves either the old file or the new one. The contents are written
 * to a temporary file and synced, that file is renamed over the old one, and the folder is synced.
 */
// `promises` comes from `node:fs`, because importing `node:fs/promises` would slow down the start of every command.
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  openSync,
  promises,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';

export interface ReplaceOptions {
  /** Permissions of the new file. Default: 0600. */
  readonly mode?: number;
  /** Owner of the new file; -1 leaves an id unchanged. Default: the user of this process. */
  readonly owner?: { readonly uid: number; readonly gid: number };
  /**
   * Set this if other processes may replace the same file at the same time. Each then uses its own temporary file.
   * Otherwise, that file has a fixed name, so that repeated crashes leave only one behind.
   */
  readonly isShared?: boolean;
  /** The name of the temporary file, in place of one that is derived from the file's. */
  readonly temporaryName?: string;
}

/** The whole text, or its pieces. */
type Contents = string | Iterable<string | Uint8Array>;

const privateMode = 0o600;

/**
 * Replaces the file without blocking the event loop. Creates its folder if that is missing. `prepare` gets the new file
 * after it has its owner, and before it has its mode.
 */
export async function replaceFile(
  path: string,
  contents: Contents,
  options: ReplaceOptions & { readonly prepare?: ((descriptor: number) => void) | undefined } = {},
): Promise<void> {
  const temporary = temporaryOf(path, options);
  const create = () => promises.open(temporary, 'wx', privateMode);
  const file = await create().catch(async (error: unknown) => {
    if (isNotFound(error)) await promises.mkdir(dirname(path), { recursive: true });
    else await promises.rm(temporary, { force: true });
    return create();
  });
  try {
    try {
      for (const piece of piecesOf(contents)) await file.writeFile(piece);
      protect(file.fd, { owner: options.owner });
      options.prepare?.(file.fd);
      protect(file.fd, { mode: options.mode });
      await file.sync();
    } finally {
      await file.close();
    }
    await promises.rename(temporary, path);
  } catch (error) {
    await promises.rm(temporary, { force: true });
    throw error;
  }
  const folder = await promises.open(dirname(path), 'r').catch(ignoreUnsyncable);
  await folder
    ?.sync()
    .catch(ignoreUnsyncable)
    .finally(() => folder.close());
}

/**
 * Replaces a file in a folder that exists. With `isDisposable`, nothing is synced, so a slow disk does not block the
 * process, and a loss of power may damage the file.
 */
export function replaceFileSync(
  path: string,
  contents: Contents,
  options: ReplaceOptions & { readonly isDisposable?: boolean } = {},
): void {
  const { isDisposable = false } = options;
  const temporary = temporaryOf(path, options);
  // Never open an existing temporary file, which could be a symbolic link that another user has placed there.
  rmSync(temporary, { force: true });
  const file = openSync(temporary, 'wx', privateMode);
  try {
    try {
      for (const piece of piecesOf(contents)) writeFileSync(file, piece);
      protect(file, options);
      if (!isDisposable) fsyncSync(file);
    } finally {
      closeSync(file);
    }
    (isDisposable ? renameSync : renameDurably)(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

/** Gives a complete, synced file its final name in the same folder, so that the name survives a loss of power. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncEntry(to);
}

/** Syncs the name of a file or folder, where the folder that holds it allows that. */
export function syncEntry(path: string): void {
  try {
    syncFolder(dirname(path));
  } catch (error) {
    ignoreUnsyncable(error);
  }
}

/** Syncs the contents of a file to disk. */
export function syncFile(path: string): void {
  withDescriptor(openSync(path, 'r'), (file) => fsyncSync(file));
}

/** Syncs the entries of a folder. Without this, a crash can lose a new file even if its contents were synced. */
export function syncFolder(path: string): void {
  syncFile(path);
}

function temporaryOf(path: string, { isShared = false, temporaryName }: ReplaceOptions): string {
  return join(dirname(path), temporaryName ?? `.${basename(path)}${isShared ? `.${process.pid}` : ''}.new`);
}

function piecesOf(contents: Contents): Iterable<string | Uint8Array> {
  return typeof contents === 'string' ? [contents] : contents;
}

function protect(descriptor: number, { mode, owner }: ReplaceOptions): void {
  if (owner !== undefined) fchownSync(descriptor, owner.uid, owner.gid);
  if (mode !== undefined) fchmodSync(descriptor, mode);
}

/**
 * A folder cannot be synced if it is writable but not readable, or if its file system does not support that. The file is
 * in place nevertheless.
 */
function ignoreUnsyncable(error: unknown): undefined {
  if (!['EACCES', 'EINVAL', 'ENOTSUP', 'EBADF'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}

export function isNotFound(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

/** Runs synchronous `work` on an open file, and closes the file, also after an error. */
export function withDescriptor<Result>(file: number, work: (file: number) => Result): Result {
  try {
    return work(file);
  } finally {
    closeSync(file);
  }
}
