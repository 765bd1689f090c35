/** Writes snapshots: runs in the worker thread, on a connection of its own, while the controller goes on writing. */

import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { renameDurably, syncFile } from '../../../messaging/files/atomic-file.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { openReadOnly, schemaVersionOf, translate, withDatabase } from '../database.js';
import { removeDatabase, sha256OfFile, sizeOf } from '../directory/files.js';
import { hashContents, hashUndoMarks } from '../model/content-hash.js';
import { hashContentTables } from '../model/content-tables.js';
import { Database } from '../sqlite.js';
import type { SnapshotFile, SnapshotManifest } from '../types.js';
import { moveMessagesOut } from './backup-messages.js';
import { countByKindOf, metaOf, snapshotFormatVersion, writeManifest } from './inspect.js';
import { makeBackupFolder } from './make-backup-folder.js';

export type SnapshotAuthor = Pick<
  SnapshotManifest,
  'softwareVersion' | 'clusterName' | 'createdAt' | 'createdBy' | 'origin' | 'sequence'
>;

/**
 * Writes a snapshot under a temporary name, and renames it when it is complete and synced. Never overwrites a file.
 * `copyTo` copies the model to the given path.
 */
export function writeSnapshot(copyTo: (path: string) => void, path: string, author: SnapshotAuthor): SnapshotFile {
  if (existsSync(path))
    throw new QuorateError('invalid-request', `${path} exists already.`, 'Choose another file name.');
  makeBackupFolder(dirname(path));
  const unfinished = join(dirname(path), `.${basename(path)}.unfinished`);
  removeDatabase(unfinished);
  try {
    copyTo(unfinished);
    const manifest = translate(unfinished, () => sealCopy(unfinished, author));
    syncFile(unfinished);
    const file = { path, sizeBytes: sizeOf(unfinished), sha256: sha256OfFile(unfinished), manifest };
    renameDurably(unfinished, path);
    return file;
  } catch (error) {
    removeDatabase(unfinished);
    throw error;
  }
}

/** Copies the model in one read transaction, so that the copy is consistent, however long the copying takes. */
export function copyModel(modelPath: string, path: string): void {
  withDatabase(openReadOnly(modelPath), (source) => translate(path, () => source.prepare('VACUUM INTO ?').run(path)));
}

function sealCopy(path: string, author: SnapshotAuthor): SnapshotManifest {
  return withDatabase(new Database(path), (copy) => {
    const meta = metaOf(copy);
    if (meta === undefined)
      throw new QuorateError('invalid-request', 'The model is blank, so no snapshot can be created.');
    // A member of 0.11.0 installs a snapshot as its model, and expects the messages in the journal.
    const messages = author.origin === 'transfer' ? {} : moveMessagesOut(copy);
    const undoesSha256 = hashUndoMarks(copy);
    const blocksSha256 = hashContentTables(copy);
    const manifest: SnapshotManifest = {
      // A snapshot with blocks needs the new format version, or an earlier release would read the entities without their
      // contents.
      formatVersion: blocksSha256 === undefined ? 1 : snapshotFormatVersion,
      schemaVersion: schemaVersionOf(copy),
      ...author,
      meta,
      countByKind: countByKindOf(copy),
      contentSha256: hashContents(copy).whole,
      ...messages,
      ...(undoesSha256 !== undefined && { undoesSha256 }),
      ...(blocksSha256 !== undefined && { blocksSha256 }),
    };
    writeManifest(copy, manifest);
    return manifest;
  });
}
