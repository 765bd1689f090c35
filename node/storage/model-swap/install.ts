/**
 * Replaces the model and the log together, so that a crash at any moment leaves either the old pair or the new one:
 * 1. The new model is written to the folder `staging`, verified and synced.
 * 2. One transaction in raft.db moves the beginning of the log to the file's position, and records the file in the row
 *    `install`. This is the commit point.
 * 3. The file replaces model.db.
 * 4. The row `install` is deleted.
 *
 * A crash before step 2 changes nothing. After a later crash, the next process that opens the directory finds the row,
 * and repeats steps 3 and 4, which are idempotent. Step 3 first deletes the write-ahead log of model.db, so that SQLite
 * can never apply it to the new database. Its contents are not needed, because the commit has abandoned the old model.
 *
 * Two operations replace only the model: a restore, and the adoption of a snapshot by a member whose log extends beyond
 * it. Step 2 then only records the file. Until that commit, the model stays just before the entry that it could not
 * apply, and the log still contains that entry.
 */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncFile, syncFolder } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Member } from '../../../messaging/wire/schemas/status.js';
import type { ModelMeta } from '../../model/store.js';
import { beginTimeline } from '../../model/timeline.js';
import { initialConfiguration } from '../../raft/configuration.js';
import { makeWorkFolder, removeDatabase, sideFiles } from '../directory/files.js';
import { restoreFolderName } from '../directory/names.js';
import type { InitialState, StandaloneState } from '../types.js';
import { editModelFile } from './edit-file.js';

export const stagingFolderName = 'staging';
export const initialName = 'initial.db';
/** The copy of the model that a migration or rollback prepares. */
export const modeName = 'mode.db';
/**
 * Path of a restored model relative to the folder `staging`, as recorded in the row `install`. It is outside that
 * folder, because receiving a snapshot may empty the folder.
 */
export const restoredName = join('..', restoreFolderName, 'restored.db');

/**
 * Replaces the model file with the staged file (step 3). Both must be closed. Does nothing if the step is already done.
 */
export function replaceModel(staged: string, model: string): void {
  if (!existsSync(staged)) return;
  for (const suffix of sideFiles) rmSync(model + suffix, { force: true });
  renameSync(staged, model);
  syncFolder(dirname(model));
  syncFolder(dirname(staged));
}

/**
 * Throws `damaged` if the model has not reached the index of the pending install, which means that the staged file was
 * lost.
 */
export function checkInstalled(pending: { readonly index: number }, meta: ModelMeta | undefined): void {
  if (meta === undefined || meta.position.index < pending.index) {
    throw new QuorateError(
      'damaged',
      `A snapshot at index ${pending.index} was being installed, and its file is gone.`,
    );
  }
}

export function initialMeta(state: InitialState): ModelMeta {
  const { identity, timeline, snapshot, restoreFrom } = state;
  const beginning = { ...snapshot, clusterId: identity.clusterId, timeline, indexType: 'raft' } as const;
  return beginTimeline(restoreFrom?.manifest.meta, beginning);
}

/** Returns the initial records of a new history: its predecessors, its members, and the operation that began it. */
export function initialRecords({ members = [], predecessors = [], operation }: InitialState) {
  return [
    ...predecessors.map((clusterId) => ({ bucket: 'predecessor', key: clusterId, value: {} }) as const),
    ...members.map((member) => ({ bucket: 'member', key: member.id, value: member }) as const),
    ...(operation === undefined
      ? []
      : [{ bucket: 'operation', key: operation.id, value: { revision: 1, operation } } as const]),
  ];
}

/**
 * Writes the first model of a new history into the staging folder. It has a cluster id, a timeline and members, but no
 * entities.
 */
export function writeInitialModel(folder: string, state: InitialState): ModelMeta {
  return writeFirstModel(folder, initialMeta(state), state.members ?? []);
}

/** Writes the first model of a standalone controller, whose indexes begin at 1. */
export function writeStandaloneModel(folder: string, { identity, timeline, members }: StandaloneState): ModelMeta {
  const meta = beginTimeline(undefined, {
    clusterId: identity.clusterId,
    timeline,
    indexType: 'legacy',
    index: 0,
    term: 0,
    configuration: initialConfiguration([identity.nodeId]),
  });
  return writeFirstModel(folder, meta, members);
}

function writeFirstModel(folder: string, meta: ModelMeta, members: readonly Member[]): ModelMeta {
  makeWorkFolder(folder);
  const path = join(folder, initialName);
  removeDatabase(path);
  editModelFile(path, (database) => {
    database.prepare('INSERT INTO meta (id, body) VALUES (1, ?)').run(JSON.stringify(meta));
    for (const member of members) {
      database
        .prepare("INSERT INTO records (bucket, key, value) VALUES ('member', ?, ?)")
        .run(member.id, JSON.stringify(member));
    }
  });
  syncFile(path);
  syncFolder(folder);
  return meta;
}
