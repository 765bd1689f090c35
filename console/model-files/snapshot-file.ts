/** Reads the input of `import`, `diff` and `apply`, which is either text or a snapshot. */

import { nameOfGiven, readIfStream, withPrivateCopy, withRegularFile } from '../../messaging/files/given-file.js';
import { hasSqliteHeader, isSqliteFile } from '../../messaging/files/sqlite-header.js';
import { decodeText, readTextFile, type TextFileOptions } from '../../messaging/files/text-file.js';
import { rootsOfEntities, takeBlocks } from '../contents/copies.js';
import { type ExportFile, makeExport, readEntity } from './export-file.js';

/** Returns the text of the file or, for a snapshot, its entities in the form of an export. */
export async function readTextOrSnapshot(file: string, options: TextFileOptions): Promise<string | ExportFile> {
  const where = nameOfGiven(file);
  const piped = await readIfStream(file, options);
  if (piped === undefined)
    return isSqliteFile(file)
      ? withRegularFile(file, (path) => readSnapshot(path, where))
      : readTextFile(file, options);
  if (!hasSqliteHeader(piped)) return decodeText(piped, where, options);
  return withPrivateCopy([piped], where, (path) => readSnapshot(path, where));
}

/** @throws QuorateError `snapshot-invalid`, `newer-schema` */
async function readSnapshot(path: string, where: string): Promise<ExportFile> {
  const { entitiesOfSnapshot, inspectSnapshot, withBlocksOfSnapshot } = await import(
    '../../node/storage/snapshots/inspect.js'
  );
  const { clusterName, meta, createdAt, softwareVersion } = inspectSnapshot(path, where).manifest;
  const exportedAt = new Date(createdAt).toISOString();
  const entities = entitiesOfSnapshot(path, (body, at) => readEntity(body, at, where));
  withBlocksOfSnapshot(path, (packed) => takeBlocks(packed, rootsOfEntities(entities)));
  return makeExport(
    { cluster: clusterName, clusterId: meta.clusterId, position: meta.position, exportedAt, softwareVersion },
    entities,
  );
}
