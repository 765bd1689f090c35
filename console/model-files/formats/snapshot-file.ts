/** Reads the input of `import`, `diff` and `apply`, which is either text or a snapshot. */

import { mkdtempSync, openSync, readSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withDescriptor } from '../../../messaging/files/atomic-file.js';
import { decodeText, readTextFile, type TextFileOptions } from '../../../messaging/files/text-file.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { nameOfGiven, readIfStream } from '../../local/given-file.js';
import { type ExportFile, makeExport, readEntity } from './export-file.js';

const sqliteHeader = Buffer.from('SQLite format 3\0');

/** Whether the path is a regular file that begins like a snapshot. */
export function isSnapshotFile(path: string): boolean {
  const header = Buffer.alloc(sqliteHeader.length);
  const read = () => statSync(path).isFile() && withDescriptor(openSync(path, 'r'), (file) => readSync(file, header));
  return tryOr(read, false) !== false && header.equals(sqliteHeader);
}

/** Returns the text of the file or, for a snapshot, its entities in the form of an export. */
export async function readTextOrSnapshot(file: string, options: TextFileOptions): Promise<string | ExportFile> {
  const where = nameOfGiven(file);
  const piped = await readIfStream(file, options);
  if (piped === undefined) return isSnapshotFile(file) ? readSnapshot(file, where) : readTextFile(file, options);
  if (!piped.subarray(0, sqliteHeader.length).equals(sqliteHeader)) return decodeText(piped, where, options);
  const folder = mkdtempSync(join(tmpdir(), 'quorate-'));
  try {
    writeFileSync(join(folder, 'snapshot'), piped);
    return await readSnapshot(join(folder, 'snapshot'), where);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @throws QuorateError `snapshot-invalid`, `newer-schema` */
async function readSnapshot(path: string, where: string): Promise<ExportFile> {
  const { entitiesOfSnapshot, inspectSnapshot } = await import('../../../node/storage/snapshots/inspect.js');
  const { clusterName, meta, createdAt, softwareVersion } = inspectSnapshot(path, where).manifest;
  const exportedAt = new Date(createdAt).toISOString();
  return makeExport(
    { cluster: clusterName, clusterId: meta.clusterId, position: meta.position, exportedAt, softwareVersion },
    entitiesOfSnapshot(path, (body, at) => readEntity(body, at, where)),
  );
}
