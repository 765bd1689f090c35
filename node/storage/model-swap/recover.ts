/**
 * Recovers a cluster from one directory. `recovered-model.ts` changes the model, and this file does the work on disk. A
 * crash at any moment leaves the directory either unchanged or recovered.
 * 1. A snapshot of the current model is written to `backups`. It has no entries above the known commit index.
 * 2. All entries of the log, including those above the commit index, are applied to a copy of the model in `staging`.
 *    The model itself must not change: if the recovery is abandoned now, a leader might still replace these entries.
 * 3. The new timeline begins in the copy, which is then closed and synced.
 * 4. The copy and an empty log replace the model and the log in a single commit (see `install.ts`).
 */
import { promises as fs } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { syncFile, syncFolder } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { metaAfterRestore } from '../../model/restore.js';
import type { ModelMeta } from '../../model/store.js';
import { isNoRoom, removeDatabase, sideFiles, sizeOf } from '../directory/files.js';
import { SqliteModelStore } from '../model/model-store.js';
import type { RaftStore } from '../types.js';
import { replaceModel } from './install.js';
import { type RecoverRequest, type RecoveryCopy, recoverCopy } from './recovered-model.js';
import { makeRestoredModel } from './restored-model.js';

export const recoveredName = 'recovered.db';

/**
 * Writes the recovered model into `folder` (steps 2 and 3). `source` is a closed SQLite file that contains the model.
 */
export async function writeRecoveredModel(
  folder: string,
  source: string,
  raft: RaftStore,
  request: Parameters<typeof recoverCopy>[1],
): Promise<ModelMeta> {
  const path = join(folder, recoveredName);
  await fs.mkdir(folder, { recursive: true });
  removeDatabase(path);
  await copyFile(source, path);
  request.onStep?.('copy');
  const model = new SqliteModelStore(path);
  let meta: ModelMeta;
  try {
    meta = await recoverCopy(
      {
        model: () => model,
        raft,
        restore: restorerOf(model, path, request.stagedRestore),
        pause: () => nextTurn(),
      },
      request,
    );
  } finally {
    model.close();
  }
  // The side files must be empty, because only the database file is moved, and data in its write-ahead log would be
  // lost.
  if (sideFiles.some((suffix) => sizeOf(path + suffix) > 0))
    throw new QuorateError('storage-full', `The write-ahead log of ${path} could not be checkpointed.`);
  for (const suffix of sideFiles) await fs.rm(path + suffix, { force: true });
  syncFile(path);
  syncFolder(folder);
  request.onStep?.('begin');
  return meta;
}

/** Returns the function that carries out a restore from the log on the copy of the model at `path`. */
export function restorerOf(
  model: SqliteModelStore,
  path: string,
  stagedRestore: RecoverRequest['stagedRestore'],
): RecoveryCopy['restore'] {
  return (entry, command, before) => {
    const staged = stagedRestore?.(command.sha256);
    if (!staged) return false;
    const target = join(dirname(path), `restored-${recoveredName}`);
    const after = metaAfterRestore(before, entry, command);
    try {
      makeRestoredModel({
        source: staged.path,
        sha256: staged.sha256,
        target,
        meta: after,
        records: model.recordRows(),
      });
    } catch (error) {
      // A damaged file counts as missing, so that the rest can be recovered.
      if (error instanceof QuorateError && error.code === 'snapshot-invalid') return false;
      throw error;
    }
    model.exchange(() => replaceModel(target, path));
    return true;
  };
}

async function copyFile(source: string, target: string): Promise<void> {
  try {
    await fs.copyFile(source, target);
  } catch (error) {
    if (!isNoRoom(error)) throw error;
    throw new QuorateError('storage-full', `No room is left to copy the model to ${target}.`, { cause: error });
  }
}
