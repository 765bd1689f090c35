/**
 * Builds a new model from the entities of a snapshot, and from the meta and records that the caller provides. The new
 * model is complete and synced before it replaces anything. This runs in a worker thread, because it copies the whole
 * file.
 */

import { constants, copyFileSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { syncFile, syncFolder } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { FeatureGate } from '../../../messaging/wire/feature-gates.js';
import { withoutStagedData } from '../../../messaging/wire/kinds/config.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { ModelMeta } from '../../model/store.js';
import { transitionBetween } from '../../model/transition.js';
import { type Connection, openReadOnly, translate } from '../database.js';
import { isNoRoom, makeWorkFolder, removeDatabase, sha256OfFile } from '../directory/files.js';
import { unsealSnapshot } from '../snapshots/backup-messages.js';
import { differenceTo, hasReadableBody } from '../snapshots/compare-restore.js';
import { metaOf } from '../snapshots/inspect.js';
import { editModelFile } from './edit-file.js';
import { recordTransition } from './record-transition.js';
import { type RecordRow, restoredRecords } from './restored-records.js';

export interface RestoredModel {
  /** Path of the snapshot, which is not changed. */
  readonly source: string;
  /** Checksum of the snapshot, in hexadecimal. */
  readonly sha256: string;
  /** Path of the new model; an existing file is overwritten. */
  readonly target: string;
  readonly meta: ModelMeta;
  /** Records in the form of their table rows. */
  readonly records: readonly RecordRow[];
  /** In a running cluster, the model that the new one replaces. It does not change while the new model is being made. */
  readonly replaces?: { readonly path: string; readonly meta: ModelMeta };
}

/** Throws `snapshot-invalid` if the file does not match `sha256`, or `storage-full` if the disk is full. */
export function makeRestoredModel(model: RestoredModel): void {
  const { source, sha256, target } = model;
  const folder = dirname(target);
  const unfinished = join(folder, `.${basename(target)}.unfinished`);
  makeWorkFolder(folder);
  removeDatabase(unfinished);
  try {
    copy(source, unfinished);
    // Check the copy, because the file may have changed since it was verified.
    if (sha256OfFile(unfinished) !== sha256)
      throw new QuorateError('snapshot-invalid', `${source} has changed since it was verified.`);
    translate(unfinished, () => rewrite(unfinished, model));
    syncFile(unfinished);
    removeDatabase(target);
    renameSync(unfinished, target);
    syncFolder(folder);
  } catch (error) {
    removeDatabase(unfinished);
    throw error;
  }
}

function copy(source: string, target: string): void {
  try {
    copyFileSync(source, target, constants.COPYFILE_FICLONE);
  } catch (error) {
    if (!isNoRoom(error)) throw error;
    throw new QuorateError('storage-full', `No room is left to copy ${source}.`, { cause: error });
  }
}

/** Removes the data that a rollout had staged when the snapshot was taken, so that all routers use the stable data. */
function dropStagedData(path: string): void {
  editModelFile(path, (database) => {
    const staged = database
      .prepare<[], string>("SELECT body FROM entities WHERE kind = 'config' AND body -> '$.spec.next' IS NOT NULL")
      .pluck();
    const update = database.prepare("UPDATE entities SET body = ? WHERE kind = 'config' AND id = ?");
    for (const config of staged.all().map((body): Entity => JSON.parse(body)))
      update.run(JSON.stringify(withoutStagedData(config)), config.id);
  });
}

function rewrite(path: string, { meta, records, replaces }: RestoredModel): void {
  // Members of earlier versions would skip the gated steps, and the models would differ.
  const gates = records.filter(({ bucket }) => bucket === 'gate').map(({ key }) => key);
  const isNewCluster = replaces === undefined && gates.length === 0;
  const mayUse = (gate: FeatureGate): boolean => isNewCluster || gates.includes(gate);
  if (mayUse('staged-rollouts')) dropStagedData(path);
  const changes = replaces === undefined ? null : differenceTo(replaces.path, path);
  // Opening the database migrates an older schema.
  editModelFile(path, (database) => {
    // No journal is needed: an unfinished file is discarded after a crash, and the finished file is synced as a whole.
    database.pragma('journal_mode = OFF');
    database.pragma('synchronous = OFF');
    const restored = restoredRecords({
      cluster: { records, routers: () => (replaces === undefined ? [] : routersAt(replaces.path)) },
      snapshot: {
        records: database.prepare<[], RecordRow>('SELECT bucket, key, value FROM records ORDER BY bucket, key').all(),
        routers: () => routersIn(database),
        history: metaOf(database)?.history,
      },
      isNewCluster,
      mayUse,
    });
    database.exec('DELETE FROM journal; DELETE FROM records; DELETE FROM meta');
    unsealSnapshot(database);
    database.prepare('INSERT INTO meta (id, body) VALUES (1, ?)').run(JSON.stringify(meta));
    const insert = database.prepare('INSERT OR REPLACE INTO records (bucket, key, value) VALUES (?, ?, ?)');
    for (const { bucket, key, value } of restored) insert.run(bucket, key, value);
    if (replaces !== undefined && changes !== null)
      recordTransition(database, transitionBetween(replaces.meta, meta, changes));
  });
}

function routersIn(database: Connection): readonly Entity[] {
  const query = `SELECT body FROM entities WHERE kind = 'router' AND ${hasReadableBody} ORDER BY id`;
  return Array.from(database.prepare<[], string>(query).pluck().iterate(), (body) => JSON.parse(body));
}

/** Returns none if the model cannot be read, because a restore is the remedy for a damaged model. */
function routersAt(path: string): readonly Entity[] {
  let database: Connection | undefined;
  try {
    database = openReadOnly(path);
    return routersIn(database);
  } catch {
    return [];
  } finally {
    database?.close();
  }
}
