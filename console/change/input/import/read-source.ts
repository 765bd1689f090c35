/** Recognises the format of a file to import, and reads it. */

import { QuorateError } from '../../../../messaging/wire/errors.js';
import { byKindAndId, EntityHash } from '../../../../messaging/wire/model/entity-hash.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { loadSchemaChecker } from '../../../model-files/entity-rules.js';
import {
  type ExportFile,
  type ExportHead,
  isExport,
  parseFile,
  readEntity,
  readExport,
  readHead,
  refuseChanged,
} from '../../../model-files/export-file.js';
import { streamExport } from '../../../model-files/export-stream.js';
import { invalidImport } from '../../../model-files/invalid-import.js';
import type { AnySource, Wanted } from '../../../model-files/source.js';
import { readTable } from '../../../model-files/table.js';
import { isTable } from '../../../model-files/table-header.js';
import { isExportedTable } from '../../../model-files/write-table.js';
import { refusePointer } from '../apply/broken-checkout.js';
import { isOpenZiti, openZitiKeys, readOpenZiti } from './openziti.js';
import { PackedList } from './packed-list.js';

/**
 * Matches a key that only an export has, in JSON or YAML. It is needed because a line of such a file may look like the
 * header of a table.
 */
const exportKey = new RegExp(
  `(?:^|[{,]\\s*)["']?(?:formatVersion|${openZitiKeys.join('|')})["']?\\s*:\\s*(?:$|[[\\d]|null)`,
  'm',
);
const sniffedCharactersMax = 65_536;

export function looksLikeTable(text: string, where: string): boolean {
  const isDocument = /^[\s[-]*\{/.test(text) || exportKey.test(text.slice(0, sniffedCharactersMax));
  return /\.[ct]sv$/i.test(where) || (!isDocument && isTable(text));
}

/**
 * @param where the name of the file
 * @param kind the kind of every row, for a table without a `kind` column
 * @throws QuorateError `import-invalid`, or `usage` if `kind` is given for another format
 */
export async function readSource(text: string, where: string, kind: string | undefined): Promise<AnySource> {
  if (text.trim() === '') throw invalidImport(`${where} is empty`, 'Export again: the export may have failed.');
  refusePointer(text, where, 'import-invalid');
  if (looksLikeTable(text, where)) {
    const table = readTable(text, where, kind);
    if (isExportedTable(text)) for (const row of table.wanted) Object.assign(row, { wasStored: true });
    return table;
  }
  refuseKind(kind);
  const documents = parseFile(text, where);
  if (isExport(documents)) {
    const { head, entities } = readExport(documents, where);
    return sourceOfExport(head, entities.map(wantedOf));
  }
  if (isOpenZiti(documents)) return readOpenZiti(documents, where, await loadSchemaChecker());
  throw invalidImport(
    `${where} is not an export of Quorate or OpenZiti, and not a table`,
    'Give a file as `quorate export` or `ziti ops export` writes it, or a CSV with a header; for single entities, use `quorate apply -f FILE`.',
  );
}

export function sourceOfSnapshot({ head, entities }: ExportFile, kind: string | undefined): AnySource {
  refuseKind(kind);
  return sourceOfExport(head, entities.map(wantedOf), 'a snapshot');
}

function refuseKind(kind: string | undefined): void {
  if (kind !== undefined)
    throw new QuorateError('usage', '--kind is for tables (CSV)', {
      remedy: 'Omit --kind: this file gives the kind of each entity.',
    });
}

/**
 * Reads an export as a stream, without keeping its text or its parsed entities in memory. Returns null if the lines are
 * not in the layout that `quorate export` writes.
 * @throws QuorateError `import-invalid`
 */
export function streamSource(lines: Iterable<string>, where: string): AnySource | null {
  const lists = new Map<string, PackedList<Entity>>();
  const hash = new EntityHash();
  let head: ExportHead | undefined;
  let last: Entity | undefined;
  let count = 0;
  let isYaml = false;
  const isWhole = streamExport(lines, ({ value, isHead }) => {
    if (isHead === true) head = readHead(value, where);
    if (isHead === true || value === null) return true;
    // Only in YAML does the header come before the entities.
    isYaml = head !== undefined;
    const entity = readEntity(value, count, where);
    if (last !== undefined && byKindAndId(last, entity) >= 0) return false;
    const list = lists.get(entity.kind) ?? new PackedList();
    lists.set(entity.kind, list);
    list.push(entity);
    hash.add(entity);
    last = entity;
    count += 1;
    return true;
  });
  if (!isWhole || head === undefined || count === 0) return null;
  refuseChanged(head, { count, sha256: hash.digest(), isYaml }, where);
  const byKind = new Map([...lists].map(([kind, list]) => [kind, wantedIn([list])]));
  return Object.assign(sourceOfExport(head, wantedIn([...lists.values()])), { byKind });
}

function wantedIn(lists: readonly Iterable<Entity>[]): Iterable<Wanted> {
  return {
    *[Symbol.iterator]() {
      for (const list of lists) for (const entity of list) yield wantedOf(entity);
    },
  };
}

export function wantedOf(entity: Entity): Wanted {
  const { kind, id, name, tags, spec } = entity;
  return { kind, id, name, tags, spec, entity };
}

export const beyondParts =
  'the files of scoped routers cannot contain routers whose file is missing, policies that select none of the given routers, services and identities that no other policy selects, or unused configs and config types';

function sourceOfExport(head: ExportHead, wanted: Iterable<Wanted>, form = 'an export'): AnySource {
  const { cluster, position, exportedAt, entitiesSha256, router, scope, ignoredKeys = [] } = head;
  const what = router === undefined ? `${form} of` : `router ${router}'s saved model of`;
  const part = `it contains only the part of the model that concerns ${router}. Give the files of all routers in one command: imported alone, an older file brings back policies and other entities that were deleted since`;
  return {
    title: `${what} the cluster ${cluster} at ${formatPosition(position)}, written at ${exportedAt}`,
    wanted,
    leftOut: [],
    changed: [],
    notes: [
      ...(scope === 'own' ? [part, beyondParts] : []),
      ...ignoredKeys.map((key) => `the key "${key}" is ignored`),
    ],
    isWholeModel: scope !== 'own',
    isPart: scope === 'own',
    routersTimeline: router && position.timeline.id,
    entitiesSha256,
  };
}
