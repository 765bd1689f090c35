/**
 * Builds a new model from the entities of a snapshot, and from the meta and records that the caller provides. The new
 * model is complete and synced before it replaces anything. This runs in a worker thread, because it copies the whole
 * file.
 */

import { constants, copyFileSync, mkdirSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { QuorateError } from '../../../messaging/errors.js';
import type { FeatureGate } from '../../../messaging/feature-gates.js';
import { mergeHostRegisters } from '../../../messaging/host-register.js';
import { entryIdOf } from '../../../messaging/key-register.js';
import { withoutNext } from '../../../messaging/kinds/config.js';
import type { KeyEntry } from '../../../messaging/schemas/keys.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { syncFile, syncFolder } from '../../../messaging/util/atomic-file.js';
import { rolloutBuckets } from '../../model/rollout.js';
import type { ModelMeta } from '../../model/store.js';
import { transitionBetween } from '../../model/transition.js';
import { type Connection, openDatabase, translate } from '../database.js';
import { isNoRoom, removeDatabase, sha256OfFile } from '../directory/files.js';
import { modelSchema } from '../schema.js';
import { differenceTo } from '../snapshots/compare-restore.js';
import { recordTransition } from './record-transition.js';
import { restoredKeys } from './restored-keys.js';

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

export interface RecordRow {
  readonly bucket: string;
  readonly key: string;
  readonly value: string;
}

/** Throws `snapshot-invalid` if the file does not match `sha256`, or `storage-full` if the disk is full. */
export function makeRestoredModel(model: RestoredModel): void {
  const { source, sha256, target } = model;
  const folder = dirname(target);
  const unfinished = join(folder, `.${basename(target)}.unfinished`);
  mkdirSync(folder, { recursive: true });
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
  const database = openDatabase(path, modelSchema, { synchronous: 'FULL', journalMode: 'DELETE' });
  try {
    const staged = database
      .prepare<[], string>("SELECT body FROM entities WHERE kind = 'config' AND body -> '$.spec.next' IS NOT NULL")
      .pluck();
    const update = database.prepare("UPDATE entities SET body = ? WHERE kind = 'config' AND id = ?");
    for (const config of staged.all().map((body): Entity => JSON.parse(body)))
      update.run(JSON.stringify(withoutNext(config)), config.id);
  } finally {
    database.close();
  }
}

function rewrite(path: string, { meta, records, replaces }: RestoredModel): void {
  // Members of earlier versions would skip the gated steps, and the models would differ.
  const mayUse = (gate: FeatureGate): boolean =>
    replaces === undefined || records.some(({ bucket, key }) => bucket === 'gate' && key === gate);
  if (mayUse('staged-rollouts')) dropStagedData(path);
  const changes = replaces === undefined ? null : differenceTo(replaces.path, path);
  // Opening the database migrates an older schema.
  const database = openDatabase(path, modelSchema, { synchronous: 'FULL', journalMode: 'DELETE' });
  try {
    // No journal is needed: an unfinished file is discarded after a crash, and the finished file is synced as a whole.
    database.pragma('journal_mode = OFF');
    database.pragma('synchronous = OFF');
    const ranges = historyRowsOf(database);
    const heldKeys = records.filter(({ bucket }) => bucket === 'key').map(({ value }): KeyEntry => JSON.parse(value));
    const keys = mayUse('key-register') ? restoredKeys(database, heldKeys) : [];
    const hosts = mayUse('host-register') ? restoredHosts(database, records) : [];
    // A cluster keeps its own rollout policy. One that never had any takes that of the snapshot.
    const takesPolicy = mayUse('rollout-policy') && !records.some(({ bucket }) => bucket === 'policyChanges');
    const policy = takesPolicy ? policyRowsOf(database) : [];
    database.exec('DELETE FROM journal; DELETE FROM records; DELETE FROM meta; DROP TABLE IF EXISTS manifest');
    database.prepare('INSERT INTO meta (id, body) VALUES (1, ?)').run(JSON.stringify(meta));
    const insert = database.prepare('INSERT OR REPLACE INTO records (bucket, key, value) VALUES (?, ?, ?)');
    for (const { bucket, key, value } of [...records, ...policy, ...hosts])
      if (!rolloutBuckets.includes(bucket)) insert.run(bucket, key, value);
    mergeHistoryRows(database, ranges);
    for (const entry of keys) insert.run('key', entryIdOf(entry), JSON.stringify(entry));
    if (replaces !== undefined && changes !== null)
      recordTransition(database, transitionBetween(replaces.meta, meta, changes));
  } finally {
    database.close();
  }
}

function policyRowsOf(database: Connection): readonly RecordRow[] {
  return database
    .prepare<[], RecordRow>("SELECT bucket, key, value FROM records WHERE bucket IN ('rolloutPolicy', 'policyChanges')")
    .all();
}

/** The history ranges of a snapshot, including the newest one in its meta. See `node/model/history.ts`. */
function historyRowsOf(database: Connection): readonly RecordRow[] {
  return database
    .prepare<[], RecordRow>(
      `SELECT bucket, key, value FROM records WHERE bucket IN ('historyRange', 'historyPruned')
       UNION ALL SELECT 'historyRange', body ->> '$.history.id', body -> '$.history' FROM meta
       WHERE body -> '$.history' IS NOT NULL`,
    )
    .all();
}

/** Adds the snapshot's ranges to those of the cluster, because the changes that the snapshot contains are not lost. */
function mergeHistoryRows(database: Connection, rows: readonly RecordRow[]): void {
  const merge = database.prepare(
    `INSERT INTO records (bucket, key, value) VALUES (@bucket, @key, @value)
     ON CONFLICT DO UPDATE SET value = excluded.value WHERE excluded.value ->> '$.through' > value ->> '$.through'`,
  );
  for (const row of rows) merge.run(row);
}

/** Merges the snapshot's registers of hosts into those among the cluster's `records`. */
function restoredHosts(snapshot: Connection, records: readonly RecordRow[]): readonly RecordRow[] {
  const saved = snapshot.prepare<[], RecordRow>("SELECT bucket, key, value FROM records WHERE bucket = 'hosts'").all();
  return saved.map((row) => {
    const held = records.find(({ bucket, key }) => bucket === row.bucket && key === row.key) ?? row;
    return { ...row, value: JSON.stringify(mergeHostRegisters(JSON.parse(held.value), JSON.parse(row.value))) };
  });
}
