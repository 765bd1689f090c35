/**
 * Storage manages the data directory of a running controller.
 *
 * When `raft.persist` returns, its batch is on disk. The model and its position change atomically, and a snapshot is
 * installed atomically. Reading a damaged entry or snapshot throws an error, and never returns data. Storage needs a
 * local disk that preserves synced data. It never begins a history unless it is asked to, and never decides whether a
 * controller may start on a directory. `node/member/start/decide-start.ts` decides that from the findings of
 * `inspectDirectory`.
 *
 *     lock.db      the lock of the directory
 *     raft.db      the log, the hard state, and the identity of the owner
 *     model.db     the model with its position
 *     write-mark.N an empty file whose name reveals that raft.db was replaced by an older copy
 *     history.db   events that were published or received
 *     staging/     a snapshot that is being received
 *     restore/     a snapshot to be restored, and the model made from it
 *     transfer/    snapshots for followers
 *     snapshots/   snapshots requested without a path
 *     backups/     snapshots requested by operators, and files that a reset has moved away
 *     reset.json   a reset that was committed and is not finished
 */

import { join } from 'node:path';
import { hasWriteAheadLog } from './directory/better-copies.js';
import { removeWorkFiles } from './directory/files.js';
import { lockDirectory } from './directory/lock.js';
import { modelFileName, raftFileName, restoreFolderName } from './directory/names.js';
import { finishReset } from './directory/reset.js';
import { DirectoryStorage, type StorageOptions } from './directory-storage.js';
import { dropDamagedTail, markCopyAsRecovering, noteLostWrites } from './log/data-loss.js';
import { SqliteRaftStore } from './log/raft-store.js';
import { SqliteModelStore } from './model/model-store.js';
import { checkInstalled, replaceModel, restoredName, stagingFolderName } from './model-swap/install.js';

export * from './directory/inspect.js';
export { type DirectoryLock, lockDirectory } from './directory/lock.js';
export { backupsFolderName, historyFileName, raftFileName, transferFolderName } from './directory/names.js';
export * from './directory/reset.js';
export { type HistoryRow, HistoryStore } from './history-store.js';
export type { PreparedHash } from './model/hash-model.js';
export {
  applyRest,
  type Begun,
  type Recovered,
  type RecoverRequest,
  type RecoverStep,
  recoverSteps,
} from './model-swap/recovered-model.js';
export { BackupFolder } from './snapshots/backup-folder.js';
export { type CataloguedSnapshot, findSnapshot, listSnapshots } from './snapshots/catalogue.js';
export { makeBackupFolder } from './snapshots/make-backup-folder.js';
export type * from './types.js';
export { DirectoryStorage, type StorageOptions };

/**
 * Opens a directory for a running controller. Creates missing files, finishes a reset or an install that a crash
 * interrupted, and increases the incarnation.
 */
export function openStorage(options: StorageOptions): DirectoryStorage {
  const lock = options.lock ?? lockDirectory(options.directory);
  let raft: SqliteRaftStore | undefined;
  try {
    finishReset(lock);
    const hadLog = hasWriteAheadLog(options.directory);
    raft = new SqliteRaftStore(join(options.directory, raftFileName), { ...options, layOutLog: true });
    const model = openModel(options.directory, raft);
    dropDamagedTail({ raft, model });
    noteLostWrites(options.directory, raft, model, hadLog);
    if (raft.file.isCopy()) {
      markCopyAsRecovering({ raft, model });
      // Discard any promise to found a cluster. Since the copy was made, the controller may have founded that cluster
      // on the original directory, and voted in it.
      raft.note({ copiedIn: model.meta()?.position.timeline.id, promisedPlan: undefined });
    }
    raft.file.noteOrigin();
    return new DirectoryStorage(options, lock, raft, model);
  } catch (error) {
    raft?.close();
    lock.release();
    throw error;
  }
}

function openModel(directory: string, raft: SqliteRaftStore): SqliteModelStore {
  const path = join(directory, modelFileName);
  const pending = raft.pendingInstall();
  if (pending === undefined) return new SqliteModelStore(path);
  replaceModel(join(directory, stagingFolderName, pending.file), path);
  const model = new SqliteModelStore(path);
  try {
    checkInstalled(pending, model.meta());
  } catch (error) {
    model.close();
    throw error;
  }
  raft.finishInstall();
  if (pending.file === restoredName) removeWorkFiles(join(directory, restoreFolderName));
  return model;
}
