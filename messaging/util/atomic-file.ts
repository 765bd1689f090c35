/** Replaces a file in the router's directory such that a crash or a loss of power leaves either the old file or the new one. */
import { type FileHandle, mkdir, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** Writes a temporary file, syncs it, renames it over the old one and syncs the folder. */
export async function replaceFile(path: string, pieces: Iterable<string>): Promise<void> {
  const folder = dirname(path);
  // The name is fixed, so that repeated crashes leave only one temporary file. No other process writes to the router's directory.
  const temporary = join(folder, `.${basename(path)}.new`);
  try {
    const file = await openMade(temporary);
    try {
      for (const piece of pieces) await file.writeFile(piece);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncFolder(folder);
}

/** Opens the file for writing, and creates its folder if that is missing. */
async function openMade(path: string): Promise<FileHandle> {
  try {
    return await open(path, 'w', 0o600);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    await mkdir(dirname(path), { recursive: true });
    return await open(path, 'w', 0o600);
  }
}

async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

export function isNotFound(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

/** Undefined if the text is not JSON. */
export function parseOrUndefined(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
