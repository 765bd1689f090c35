/**
 * Orders the saved models of several routers. An index orders two models only within one history, and a cluster that
 * has lost changes uses their indexes again. Files that show signs of different histories are therefore refused.
 */
import { basename } from 'node:path';
import { comparable, relateTimelines } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { ExportFile } from '../../../model-files/export-file.js';
import { invalidImport } from '../../../model-files/invalid-import.js';

export interface SavedModel extends ExportFile {
  /** The name of the file. */
  readonly where: string;
}

/** Routers of release 0.3.0 mark a kept model only by its file name. */
const keptFileName = /^model\.epoch-\d+\.json$/;
const remedy =
  'Import only the files of the history that you want to keep. Afterwards, `quorate import FILE --dry-run` shows what another file would add.';

/** @throws QuorateError `import-invalid` if the headers show that the files cannot be ordered */
export function newestFirst(files: readonly SavedModel[]): readonly SavedModel[] {
  const kept = files.find(({ head, where }) => head.kept !== undefined || keptFileName.test(basename(where)));
  if (kept !== undefined)
    throw invalidImport(
      `${kept.where} is a model that its router has replaced, and may be from another history; nothing was changed`,
      remedy,
    );
  const sorted = files.toSorted((a, b) => comparePositions(b, a));
  for (const [at, newer] of sorted.entries())
    for (const older of sorted.slice(at + 1)) refuseIf(conflictOfHeads(newer, older), newer, older);
  return sorted;
}

export function comparePositions({ head: a }: SavedModel, { head: b }: SavedModel): number {
  return a.position.timeline.epoch - b.position.timeline.epoch || a.position.index - b.position.index;
}

/** Whether the same leadership wrote the last change of both files, which proves that they share one history. */
export function shareHistory({ head: a }: SavedModel, { head: b }: SavedModel): boolean {
  return a.history !== undefined && a.history.id === b.history?.id;
}

function conflictOfHeads({ head: newer }: SavedModel, { head: older }: SavedModel): string | null {
  if (newer.cluster !== older.cluster || newer.clusterId !== older.clusterId)
    return `they belong to the clusters ${newer.cluster} (id ${newer.clusterId}) and ${older.cluster} (id ${older.clusterId})`;
  if (relateTimelines(older.position.timeline, newer.position.timeline) === 'conflict')
    return `their timelines differ, and both have epoch ${newer.position.timeline.epoch}`;
  const isSamePlace = comparable(newer.position, older.position) && newer.position.index === older.position.index;
  return isSamePlace && newer.history && older.history && newer.history.id !== older.history.id
    ? `different leaders wrote their index ${newer.position.index}`
    : null;
}

/**
 * Checks that one history can explain how an entity changed between two files.
 * @param before the entity in `older`; undefined if that file would contain it, but does not
 * @param after the same for `newer`
 * @throws QuorateError `import-invalid`
 */
export function refuseDiverged(
  newer: SavedModel,
  older: SavedModel,
  before: Entity | undefined,
  after: Entity | undefined,
): void {
  const isSame = after?.version === before?.version && after?.updatedAt === before?.updatedAt;
  if (isSame || shareHistory(newer, older) || !comparable(newer.head.position, older.head.position)) return;
  const entity = before ?? after;
  const named = `the ${entity?.kind} ${JSON.stringify(entity?.name)}`;
  if (comparePositions(newer, older) === 0) refuseIf(`they differ in ${named} at the same position`, newer, older);
  if (before !== undefined && after?.createdAt === before.createdAt && after.version <= before.version)
    refuseIf(`the first has the higher index, but no later version of ${named}`, newer, older);
  if (Date.parse(newer.head.exportedAt) < Date.parse(older.head.exportedAt))
    refuseIf(`they differ in ${named}, and the first has the higher index but was saved earlier`, newer, older);
}

function refuseIf(why: string | null, newer: SavedModel, older: SavedModel): void {
  if (why !== null)
    throw invalidImport(
      `${newer.where} and ${older.where} seem to be from different histories: ${why}; nothing was changed`,
      remedy,
    );
}
