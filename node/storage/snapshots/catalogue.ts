/** Lists the snapshots in a folder from their manifests, without reading the files whole. */
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { toQuorateError } from '../../../messaging/errors.js';
import { openReadOnly, withDatabase } from '../database.js';
import { sideFiles } from '../directory/files.js';
import type { SnapshotManifest } from '../types.js';
import { readManifest } from './inspect.js';

export interface CataloguedSnapshot {
  readonly path: string;
  readonly name: string;
  readonly sizeBytes: number;
  /** Null if the manifest cannot be read; `problem` says why. */
  readonly manifest: SnapshotManifest | null;
  readonly problem: string | null;
}

/** Only this many of the newest files in a folder are read. */
export const cataloguedMax = 1_000;

/** Lists snapshots, newest first, without hidden files, folders and side files of SQLite. A missing folder counts as empty. */
export async function listSnapshots(folder: string, onEach?: () => void): Promise<readonly CataloguedSnapshot[]> {
  const found: CataloguedSnapshot[] = [];
  for (const { name, sizeBytes } of filesIn(folder)) {
    const path = join(folder, name);
    const read = manifestOf(path);
    // Skip a file that has been deleted since the folder was read, for example by the backup schedule.
    if (read.manifest !== null || existsSync(path)) found.push({ path, name, sizeBytes, ...read });
    onEach?.();
    // Yield to the event loop, because reading each manifest takes about a millisecond.
    await nextTurn();
  }
  return found.sort((one, other) => (other.manifest?.createdAt ?? 0) - (one.manifest?.createdAt ?? 0));
}

function filesIn(folder: string): readonly { readonly name: string; readonly sizeBytes: number }[] {
  return namesIn(folder)
    .filter((name) => !name.startsWith('.') && !sideFiles.some((suffix) => name.endsWith(suffix)))
    .flatMap((name) => {
      // A symbolic link is no snapshot, because it could lead a client out of the folder.
      const stat = lstatSync(join(folder, name), { throwIfNoEntry: false });
      return stat?.isFile() === true ? [{ name, sizeBytes: stat.size, changedAt: stat.mtimeMs }] : [];
    })
    .sort((one, other) => other.changedAt - one.changedAt)
    .slice(0, cataloguedMax);
}

/** Lists the names in a folder. A missing folder counts as empty. */
export function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Manifest of one file; null with a `problem` if it cannot be read. */
export function manifestOf(path: string): Pick<CataloguedSnapshot, 'manifest' | 'problem'> {
  try {
    return withDatabase(openReadOnly(path), (database) => ({ manifest: readManifest(database, path), problem: null }));
  } catch (error) {
    return { manifest: null, problem: toQuorateError(error).message };
  }
}
