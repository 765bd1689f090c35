/**
 * Replaces model and log together, so that a crash at any moment leaves either the old pair or the new one:
 *  1. the new model is in the folder `staging`, complete, verified and synced;
 *  2. one transaction of raft.db moves the beginning of the log to the file's position and notes the file as `install`:
 *     this is the commit;
 *  3. the file replaces model.db;
 *  4. the note is removed.
 * A crash before step 2 changes nothing. After step 2, the next opening finds the note and repeats steps 3 and 4, which have
 * the same result the second time. The write-ahead log of model.db is deleted first, so that SQLite can never read it
 * together with the new database. Its contents are not needed, since the commit has abandoned the old model.
 *
 * Some exchanges replace the model alone: a restore, and a snapshot for a member whose log reaches further. Step 2 then only
 * notes the file. Until then the model stays just before the entry that it could not apply, and the log still holds that entry.
 */
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { QuorateError } from '../../../messaging/errors.js';
import type { Member } from '../../../messaging/schemas/status.js';
import type { ModelMeta } from '../../model/store.js';
import { beginTimeline } from '../../model/timeline.js';
import { initialConfiguration } from '../../raft/configuration.js';
import { openDatabase } from '../database.js';
import { removeDatabase, sideFiles, syncFile, syncFolder } from '../directory/files.js';
import { restoreFolderName } from '../directory/names.js';
import { modelSchema } from '../schema.js';
import type { InitialState, StandaloneState } from '../types.js';

export const stagingFolderName = 'staging';
export const initialName = 'initial.db';
/** The copy of the model that a migration or rollback prepares. */
export const modeName = 'mode.db';
/**
 * Path of a restored model, as recorded in the note of an install. It is outside the folder `staging`, because receiving a
 * snapshot may empty that folder.
 */
export const restoredName = join('..', restoreFolderName, 'restored.db');

/** Step 3. Both files are closed. Does nothing if the step was done before. */
export function replaceModel(staged: string, model: string): void {
  if (!existsSync(staged)) return;
  for (const suffix of sideFiles) rmSync(model + suffix, { force: true });
  renameSync(staged, model);
  syncFolder(dirname(model));
  syncFolder(dirname(staged));
}

/** Checks whether the present model is the one in the note. */
export function checkInstalled(
  pending: { readonly index: number; readonly term: number },
  meta: ModelMeta | undefined,
): void {
  if (meta === undefined || meta.position.index < pending.index) {
    throw new QuorateError(
      'damaged',
      `A snapshot at index ${pending.index} was being installed, and its file is gone.`,
    );
  }
}

export function initialMeta(state: InitialState): ModelMeta {
  return beginTimeline(state.restoreFrom?.manifest.meta, {
    clusterId: state.identity.clusterId,
    timeline: state.timeline,
    indexType: 'raft',
    index: state.snapshot.index,
    term: state.snapshot.term,
    configuration: state.snapshot.configuration,
  });
}

/** The first records of a new history, beside its entities. */
export function initialRecords({ members = [], predecessors = [], operation }: InitialState) {
  return [
    ...predecessors.map((clusterId) => ({ bucket: 'predecessor', key: clusterId, value: {} }) as const),
    ...members.map((member) => ({ bucket: 'member', key: member.id, value: member }) as const),
    ...(operation === undefined
      ? []
      : [{ bucket: 'operation', key: operation.id, value: { revision: 1, operation } } as const]),
  ];
}

/** Writes the first model of a new history into the staging folder: no entities, but cluster, timeline and members. */
export function writeInitialModel(
  folder: string,
  state: InitialState,
): { readonly path: string; readonly meta: ModelMeta } {
  return writeFirstModel(folder, initialMeta(state), state.members ?? []);
}

/** Writes the first model of a standalone controller, whose indexes begin at 1. */
export function writeStandaloneModel(
  folder: string,
  { identity, timeline, members }: StandaloneState,
): { readonly path: string; readonly meta: ModelMeta } {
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

function writeFirstModel(
  folder: string,
  meta: ModelMeta,
  members: readonly Member[],
): { readonly path: string; readonly meta: ModelMeta } {
  mkdirSync(folder, { recursive: true });
  const path = join(folder, initialName);
  removeDatabase(path);
  const database = openDatabase(path, modelSchema, { synchronous: 'FULL', journalMode: 'DELETE' });
  try {
    database.prepare('INSERT INTO meta (id, body) VALUES (1, ?)').run(JSON.stringify(meta));
    for (const member of members) {
      database
        .prepare("INSERT INTO records (bucket, key, value) VALUES ('member', ?, ?)")
        .run(member.id, JSON.stringify(member));
    }
  } finally {
    database.close();
  }
  syncFile(path);
  syncFolder(folder);
  return { path, meta };
}
