/**
 * The file format of `quorate export` and `quorate import`: a header, followed by the entities in the order of kinds and ids.
 * JSON is one object with one entity per line. YAML is a stream of documents, the header first, so that large files can be read
 * and written in pieces. CSV is a table without a header document.
 */

import * as z from 'zod';
import { compiled } from '../../messaging/util/compiled-schema.js';
import { firstProblem, plainWords } from '../../messaging/util/schema-problem.js';
import { historyMarkSchema } from '../../messaging/wire/history-mark.js';
import { isJsonMap } from '../../messaging/wire/kinds/document.js';
import { byKindAndId, entitiesSha256 } from '../../messaging/wire/model/entity-hash.js';
import { type Position, positionSchema } from '../../messaging/wire/position.js';
import { type Entity, entitySchema } from '../../messaging/wire/schemas/model.js';
import { exportedBlocks, rootsOfEntities, takeExportedBlocks } from '../contents/copies.js';
import { toJson, toYaml } from '../formats/yaml/serialize.js';
import { exactNumber, invisibleCause, yamlDocuments, yamlError } from '../formats/yaml/typed-yaml.js';
import { invalidImport } from './invalid-import.js';
import { specValues } from './spec-values.js';
import { repeatedJsonKey } from './typed-json.js';
import { tableOf } from './write-table.js';

export const exportFormat = 'quorate-export';
/**
 * Version 2 adds references to stored files, whose blocks follow the entities. A model without references is written as version
 * 1.
 */
export const exportFormatVersion = 2;

const headSchema = z.object({
  format: z.literal(exportFormat),
  /** Version of this format. */
  formatVersion: z.int().min(1),
  cluster: z.string(),
  clusterId: z.string().nullable(),
  /** The model's position at the export. */
  position: positionSchema,
  /** RFC 3339. */
  exportedAt: z.string(),
  softwareVersion: z.string(),
  counts: z.record(z.string(), z.int()),
  /** Hash of all entities: see messaging/wire/model/entity-hash.ts. */
  entitiesSha256: z.string(),
  /**
   * Set only in a model that a router has saved: the router's id, and whether the file contains the `whole` model or
   * the router's `own` part.
   */
  router: z.string().optional(),
  scope: z.string().optional(),
  /** The last change in a router's saved model. */
  history: historyMarkSchema.optional(),
  /** Set if a router has kept this model before it loaded another: the reason for keeping it. */
  kept: z.string().optional(),
});
export type ExportHead = z.infer<typeof headSchema> & {
  /** Keys of the file that this version does not read; absent if there are none. */
  readonly ignoredKeys?: readonly string[];
};

/** The top-level keys of an export, and of the model that a router saves. */
export const exportKeys: readonly string[] = [
  ...Object.keys(headSchema.shape),
  'entities',
  'contents',
  'positionSha256',
];

export interface ExportFile {
  readonly head: ExportHead;
  readonly entities: readonly Entity[];
}

export type ExportSyntax = 'json' | 'yaml' | 'csv';

export function makeExport(
  given: Omit<ExportHead, 'format' | 'formatVersion' | 'counts' | 'entitiesSha256'>,
  entities: readonly Entity[],
): ExportFile {
  const sorted = entities.toSorted(byKindAndId);
  const counts = Object.fromEntries(
    [...Map.groupBy(sorted, ({ kind }) => kind)].map(([kind, of]) => [kind, of.length]),
  );
  return {
    head: {
      format: exportFormat,
      formatVersion: rootsOfEntities(sorted).length > 0 ? exportFormatVersion : 1,
      ...given,
      counts,
      entitiesSha256: entitiesSha256(sorted),
    },
    entities: sorted,
  };
}

/** Number of entities in one piece of text. */
const pieceSize = 500;

/** Writes the file in pieces. */
export function* writeExport({ head, entities }: ExportFile, syntax: ExportSyntax): Generator<string> {
  if (syntax === 'json') {
    yield `${JSON.stringify(head, null, 2).slice(0, -2)},\n  "entities": [`;
    for (const [at, piece] of pieces(entities).entries())
      yield `${at === 0 ? '' : ','}\n    ${piece.map((entity) => toJson(entity)).join(',\n    ')}`;
    yield `${entities.length === 0 ? '' : '\n  '}]`;
    let opening = ',\n  "contents": [';
    for (const block of exportedBlocks(entities)) {
      yield `${opening}\n    "${block}"`;
      opening = ',';
    }
    yield `${opening === ',' ? '\n  ]' : ''}\n}\n`;
  } else if (syntax === 'csv') {
    const { header, row } = tableOf(entities);
    yield header;
    for (const piece of pieces(entities)) yield piece.map(row).join('');
  } else {
    yield toYaml(head);
    for (const piece of pieces(entities)) yield piece.map((entity) => `---\n${toYaml(entity)}`).join('');
    for (const block of exportedBlocks(entities)) yield `---\ncontents: ["${block}"]\n`;
  }
}

function pieces(entities: readonly Entity[]): readonly (readonly Entity[])[] {
  const count = Math.ceil(entities.length / pieceSize);
  return Array.from({ length: count }, (_, at) => entities.slice(at * pieceSize, (at + 1) * pieceSize));
}

/** Returns the documents of a file: one for JSON, one or more for YAML. @throws QuorateError `import-invalid` */
export function parseFile(text: string, where: string): readonly unknown[] {
  if (!/^\s*[{[]/.test(text)) return parseYamlFile(text, where);
  let value: unknown;
  try {
    value = parseJson(text, where);
  } catch (error) {
    return parseFlowStyle(text, where, error);
  }
  const repeated = repeatedJsonKey(text);
  if (repeated === null) return [value];
  throw invalidImport(
    `${where}:${repeated.line}: the key ${JSON.stringify(repeated.key)} is given twice`,
    'Remove one of them.',
  );
}

/** The YAML parser would need minutes to find that a large JSON file is damaged. */
const looseJsonLengthMax = 1024 * 1024;

/** YAML in flow style begins like JSON. If a text is neither, its first key shows which of them it was meant to be. */
function parseFlowStyle(text: string, where: string, jsonError: unknown): readonly unknown[] {
  if (!/^[\s{[]*(?:"|$)/.test(text) || /^---/m.test(text)) return parseYamlFile(text, where);
  if (text.length > looseJsonLengthMax) throw jsonError;
  try {
    return parseYamlFile(text, where);
  } catch {
    throw jsonError;
  }
}

function parseYamlFile(text: string, where: string): readonly unknown[] {
  try {
    return Array.from(yamlDocuments(text, { hasRoles: true }), ({ value }) => value).filter((value) => value !== null);
  } catch (error) {
    throw yamlError(error, text, where, 'import-invalid');
  }
}

/** Number of characters at the start of a file that are searched for the name of the export format. */
const headLengthMax = 1_024;

function parseJson(text: string, where: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    // Our own exports contain exact numbers, so skip the slower check of each number.
    return isExport([value]) ? value : withNumbersInData(JSON.parse(text, exactNumber), value);
  } catch (error) {
    const reason = error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error);
    const isOurs = text.slice(0, headLengthMax).includes(`"${exportFormat}"`);
    throw (
      invisibleCause(text, where, 'import-invalid') ??
      (isOurs
        ? invalidImport(`${where} is incomplete or damaged: ${reason}`, 'Copy the file again, or export again.')
        : invalidImport(`${where} is not valid JSON: ${reason}`))
    );
  }
}

/**
 * Takes the data of configs and the schemas of config types from the `plain` parse instead of the `exact` one, because
 * in these fields a value such as `0.50` is a number and not text.
 */
function withNumbersInData(exact: unknown, plain: unknown): unknown {
  const itemsOf = (file: unknown, list: string): readonly unknown[] =>
    isJsonMap(file) && Array.isArray(file[list]) ? file[list] : [];
  for (const [list, field] of Object.entries({ configs: 'data', configTypes: 'schema' })) {
    const sources = itemsOf(plain, list);
    for (const [at, item] of itemsOf(exact, list).entries()) {
      const source = sources[at];
      if (isJsonMap(item) && isJsonMap(source)) Object.assign(item, { [field]: source[field] });
    }
  }
  return exact;
}

export function isExport(documents: readonly unknown[]): boolean {
  return z.looseObject({ format: z.literal(exportFormat) }).safeParse(documents[0]).success;
}

/**
 * Reads a whole export and verifies it against its own header.
 * @throws QuorateError `import-invalid` with the problem
 */
export function readExport(documents: readonly unknown[], where: string): ExportFile {
  const [first, ...others] = documents.filter((document) => !takeExportedBlocks(document));
  const head = readHead(first, where);
  const inside = z.looseObject({ entities: z.array(z.unknown()) }).safeParse(first);
  const entities = (inside.success ? inside.data.entities : others).map((each, at) => readEntity(each, at, where));
  refuseChanged(head, { count: entities.length, sha256: entitiesSha256(entities), isYaml: !inside.success }, where);
  return { head, entities };
}

/** @throws QuorateError `import-invalid` */
export function readHead(first: unknown, where: string): ExportHead {
  const version = z.looseObject({ formatVersion: z.int() }).safeParse(first);
  if (version.success && version.data.formatVersion > exportFormatVersion) {
    throw invalidImport(
      `${where} has format version ${version.data.formatVersion}; this version reads up to ${exportFormatVersion}`,
      'Import it with the version of quorate that wrote it, or a newer one.',
    );
  }
  const head = headSchema.safeParse(first, plainWords);
  if (!head.success) throw invalidImport(`${where}: ${firstProblem(head.error, 'the file')}`);
  const ignoredKeys = Object.keys(isJsonMap(first) ? first : {}).filter((key) => !exportKeys.includes(key));
  return ignoredKeys.length === 0 ? head.data : { ...head.data, ignoredKeys };
}

/**
 * @param at the entity's index in the file, from 0
 * @throws QuorateError `import-invalid`
 */
export function readEntity(given: unknown, at: number, where: string): Entity {
  const parsed = compiled(entitySchema).safeParse(given, plainWords);
  if (!parsed.success) throw invalidImport(`${where}: entity ${at + 1}: ${firstProblem(parsed.error, 'the entity')}`);
  parsed.data.spec = specValues(parsed.data.spec);
  return parsed.data;
}

/** @throws QuorateError `import-invalid` if the entities that were read do not match the checksum in the header */
export function refuseChanged(
  head: ExportHead,
  found: { readonly count: number; readonly sha256: string; readonly isYaml: boolean },
  where: string,
): void {
  if (found.sha256 === head.entitiesSha256) return;
  const said = Object.values(head.counts).reduce((sum, count) => sum + count, 0);
  if (found.count === said && found.isYaml && /^0\.\d\./.test(head.softwareVersion))
    throw invalidImport(
      `${where} was changed after the export, or Quorate ${head.softwareVersion} altered a text when it wrote the YAML: its ${said} entities do not match its checksum`,
      'Export again with this version, or use a JSON export or a snapshot. If this is the only copy, correct its texts of several lines, which may have gained a line break or a backslash, and then use `quorate apply -f FILE`.',
    );
  throw invalidImport(
    found.count === said
      ? `${where} was changed after the export: its ${said} entities do not match its checksum`
      : `${where} is incomplete: it should contain ${said} entities, but contains ${found.count}`,
    'Export again. To apply a file that was edited by hand, use `quorate apply -f FILE`.',
  );
}

interface ReadModel {
  readonly entities: readonly Entity[];
  readonly position: Position;
  readonly status: { readonly clusterId: ExportHead['clusterId'] };
}

export function exportOf({ entities, position, status }: ReadModel, cluster: string, softwareVersion: string) {
  const exportedAt = new Date().toISOString();
  return makeExport({ cluster, clusterId: status.clusterId, position, exportedAt, softwareVersion }, entities);
}
