/**
 * Merges the saved models of several routers. The newest file that covers an entity decides: it gives the entity's
 * version or, if it lacks an entity that its router would hold, shows that the older copy is outdated.
 */

import { contains, type Part, partOf } from '../../../../messaging/clients/router/sync/part.js';
import { someNames } from '../../../../messaging/util/words.js';
import { entitiesSha256 } from '../../../../messaging/wire/model/entity-hash.js';
import { entityKey, nameKey } from '../../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { isExport, parseFile, readExport } from '../../../model-files/export-file.js';
import { invalidImport } from '../../../model-files/invalid-import.js';
import type { Remark, Source } from '../../../model-files/source.js';
import { beyondParts, looksLikeTable, wantedOf } from './read-source.js';
import { comparePositions, newestFirst, refuseDiverged, type SavedModel, shareHistory } from './saved-order.js';

interface IndexedModel extends SavedModel {
  readonly byKey: ReadonlyMap<string, Entity>;
  /** Null if the file has the whole model. */
  readonly part: Part | null;
}

/** The newest copy of an entity, and its file. */
interface Copy {
  readonly entity: Entity;
  readonly file: IndexedModel;
}

/** @throws QuorateError `import-invalid` */
export function readSaved(text: string, where: string): SavedModel {
  const documents = looksLikeTable(text, where) ? [] : parseFile(text, where);
  if (isExport(documents)) return { ...readExport(documents, where), where };
  throw invalidImport(
    `${where} is neither the saved model of a router nor an export of Quorate`,
    'Only such files and snapshots can be merged. Import other files one at a time.',
  );
}

/** @throws QuorateError `import-invalid` if the files are from different histories */
export function mergeSaved(given: readonly SavedModel[]): Source {
  const files = newestFirst(given).map(indexed);
  const [newest] = files;
  if (newest === undefined) throw new Error('there are no files to merge');
  const copies = new Map<string, Copy>();
  for (const file of files)
    for (const [key, entity] of file.byKey) if (!copies.has(key)) copies.set(key, { entity, file });
  const leftOut: Remark[] = [];
  const leaveOut = ({ entity }: Copy, why: string): void => {
    copies.delete(entityKey(entity));
    leftOut.push({ kind: entity.kind, name: entity.name, why });
  };
  const names = new Set<string>();
  for (const copy of copies.values()) {
    const lacking = newerFileWithout(copy, files);
    const name = nameKey(copy.entity);
    if (lacking !== undefined) leaveOut(copy, `deleted or changed: the newer file ${lacking.where} does not have it`);
    else if (names.has(name)) leaveOut(copy, 'deleted or renamed: a newer file gives its name to another id');
    else names.add(name);
  }
  const needed = new Set(files.flatMap((file) => stillNeeded(file, copies)));
  for (const [key, copy] of copies)
    if (!needed.has(key)) leaveOut(copy, 'possibly deleted: only outdated entities of an older file select it');
  const entities = [...copies.values()].map(({ entity }) => entity);
  return {
    title: `a merge of ${files.length} saved models of the cluster ${newest.head.cluster}; the newest is ${newest.where} at ${formatPosition(newest.head.position)}`,
    wanted: entities.map(wantedOf),
    leftOut,
    changed: [],
    notes: notesOn(files, newest, [...copies.values()]),
    isWholeModel: files.some(({ part }) => part === null),
    isPart: files.some(({ part }) => part !== null),
    routersTimeline: newest.head.router && newest.head.position.timeline.id,
    entitiesSha256: entitiesSha256(entities),
  };
}

function indexed(file: SavedModel): IndexedModel {
  const { head, entities } = file;
  const part = head.scope === 'own' && head.router !== undefined ? partOf(head.router, entities) : null;
  return { ...file, part, byKey: new Map(entities.map((entity) => [entityKey(entity), entity])) };
}

/** Whether the file would contain the entity if it existed in this form. */
function covers({ part }: IndexedModel, entity: Entity): boolean {
  return part === null || contains(part, entity);
}

/** Compares the newest copy with all other files, and returns a newer one which shows that the copy is outdated. */
function newerFileWithout({ entity, file }: Copy, files: readonly IndexedModel[]): IndexedModel | undefined {
  const key = entityKey(entity);
  let lacking: IndexedModel | undefined;
  for (const other of files) {
    const held = other.byKey.get(key);
    if (held === undefined && !covers(other, entity)) continue;
    const isNewer = comparePositions(other, file) > 0;
    if (isNewer) refuseDiverged(other, file, entity, undefined);
    else refuseDiverged(file, other, held, entity);
    if (isNewer) lacking ??= other;
  }
  return lacking;
}

/** The keys of the file's entities that its router would still hold after the changes that the other files show. */
function stillNeeded({ byKey, part }: IndexedModel, copies: ReadonlyMap<string, Copy>): readonly string[] {
  const current = [...byKey.keys()].flatMap((key) => copies.get(key)?.entity ?? []);
  const now = part === null ? null : partOf(part.router, current);
  return current.filter((entity) => now === null || contains(now, entity)).map(entityKey);
}

const namedMax = 5;

function notesOn(files: readonly IndexedModel[], newest: IndexedModel, copies: readonly Copy[]): readonly string[] {
  const isOlder = (file: IndexedModel): boolean => comparePositions(file, newest) < 0;
  const unconfirmed = Map.groupBy(
    copies.filter(({ file }) => isOlder(file)),
    ({ file }) => file,
  );
  const notes = [...unconfirmed].map(([{ where, head }, only]) => {
    const names = only.slice(0, namedMax).map(({ entity }) => `${entity.kind} ${entity.name}`);
    return `only the older file ${where} (${formatPosition(head.position)}) has ${someNames(names, namedMax, { total: only.length, and: ', and ' })}, which may have been changed or deleted since`;
  });
  if (files.some((file) => isOlder(file) && !shareHistory(file, newest)))
    notes.push(
      'the files do not prove that they share one history: if the cluster was restored or lost changes between them, an older file may have changes that the newer ones never had',
    );
  return newest.part === null ? notes : [...notes, beyondParts];
}
