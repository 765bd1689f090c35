/** Reads the input of `import`, `diff` and `apply`, which is either text or a snapshot. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasSqliteHeader, isSqliteFile } from '../../../messaging/files/sqlite-header.js';
import { decodeText, readTextFile, type TextFileOptions } from '../../../messaging/files/text-file.js';
import { nameOfGiven, readIfStream } from '../../local/given-file.js';
import { type ExportFile, makeExport, readEntity } from './export-file.js';

/** Returns the text of the file or, for a snapshot, its entities in the form of an export. */
export async function readTextOrSnapshot(file: string, options: TextFileOptions): Promise<string | ExportFile> {
  const where = nameOfGiven(file);
  const piped = await readIfStream(file, options);
  if (piped === undefined) return isSqliteFile(file) ? readSnapshot(file, where) : readTextFile(file, options);
  if (!hasSqliteHeader(piped)) return decodeText(piped, where, options);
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
