/** Lists the snapshots in a folder from their manifests, without reading the files whole. */
import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { sideFiles } from '../directory/files.js';
import type { SnapshotManifest } from '../types.js';
import { readManifest, withSnapshot } from './inspect.js';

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
  for (const { name, path, sizeBytes } of filesIn(folder)) {
    const read = manifestOf(path);
    // A file may have been deleted since the folder was read, for example by the backup schedule.
    const isListed = read.manifest !== null || (existsSync(path) && !sideFiles.some((suffix) => name.endsWith(suffix)));
    if (isListed) found.push({ path: join(folder, name), name, sizeBytes, ...read });
    onEach?.();
    // Yield to the event loop, because reading each manifest takes about a millisecond.
    await nextTurn();
  }
  return found.sort((one, other) => (other.manifest?.createdAt ?? 0) - (one.manifest?.createdAt ?? 0));
}

function filesIn(folder: string) {
  return namesIn(folder)
    .flatMap((name) => {
      const found = findSnapshot(folder, name);
      return found?.type === 'file' ? { name, ...found } : [];
    })
    .sort((one, other) => other.changedAt - one.changedAt)
    .slice(0, cataloguedMax);
}

export type FoundSnapshot =
  | { readonly type: 'file'; readonly path: string; readonly sizeBytes: number; readonly changedAt: number }
  /** A symbolic link that leads out of the folder. It is not followed. */
  | { readonly type: 'outside'; readonly path: string };

const linksMax = 8;

/** Finds the file that a name stands for, however many files the folder has. Null if there is none. */
export function findSnapshot(folder: string, name: string): FoundSnapshot | null {
  if (name.startsWith('.') || /[/\0]/.test(name) || !existsSync(folder)) return null;
  const root = realpathSync(folder);
  try {
    let path = join(root, name);
    for (let links = 0; links <= linksMax; links += 1) {
      // The path is examined before it is touched, because what lies outside may be a mount that hangs.
      if (![root, resolve(folder)].some((each) => path.startsWith(each + sep))) return { type: 'outside', path };
      const inner = relative(root, join(realpathSync(dirname(path)), basename(path)));
      if (inner.startsWith(`..${sep}`)) return { type: 'outside', path };
      const stat = lstatSync(path);
      if (stat.isFile())
        return { type: 'file', path: join(folder, inner), sizeBytes: stat.size, changedAt: stat.mtimeMs };
      if (!stat.isSymbolicLink()) break;
      path = resolve(root, dirname(inner), readlinkSync(path));
    }
  } catch (error) {
    const missing = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'];
    if (!missing.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
  return null;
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

/**
 * Lists the finished files in a folder. Unfinished files, whose names begin with a dot, and SQLite's side files are
 * skipped.
 */
export function finishedFilesIn(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true })
    .filter((each) => each.isFile() && !each.name.startsWith('.') && !/-(wal|shm|journal)$/.test(each.name))
    .map((each) => join(folder, each.name));
}

/** Manifest of one file; null with a `problem` if it cannot be read. */
export function manifestOf(path: string): Pick<CataloguedSnapshot, 'manifest' | 'problem'> {
  try {
    return withSnapshot(path, (database) => ({ manifest: readManifest(database, path), problem: null }));
  } catch (error) {
    return { manifest: null, problem: toQuorateError(error).message };
  }
}
