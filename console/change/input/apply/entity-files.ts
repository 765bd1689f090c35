/**
 * Reads the files of `quorate apply`, `diff`, `model create -f` and `model update -f`: YAML, JSON, tables, exports and
 * snapshots. The checksum of an export is not verified here.
 */

import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { reasonOf } from '../../../../messaging/files/text-file.js';
import { tryOr } from '../../../../messaging/util/try-or.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { isJsonMap } from '../../../../messaging/wire/kinds/document.js';
import { takeExportedBlocks } from '../../../contents/copies.js';
import { type YamlDocument, type YamlOptions, yamlDocuments, yamlError } from '../../../formats/yaml/typed-yaml.js';
import { type EntityDocument, readDocument } from '../../../model-files/entity-document.js';
import { type ExportFile, exportFormat, exportKeys } from '../../../model-files/export-file.js';
import { linesOfText, streamExport } from '../../../model-files/export-stream.js';
import { readTable } from '../../../model-files/table.js';
import { looksLikeTable } from '../import/read-source.js';
import { refusePointer, type SuspectValue } from './broken-checkout.js';
import { firstNonUtf8Name, isUnmarkedEmptyFolder } from './value-folder.js';

export type PlacedDocument = EntityDocument & {
  /** `FILE:LINE` of the entity, or of a field such as `data.listen`. */
  readonly placeOf: (field?: string) => string;
  /** Set in an export or a snapshot, where a router lists all its configs. */
  readonly isExported?: boolean | undefined;
  /** Set in the saved model of a router: the time of the entity's last change. */
  readonly savedChange?: number | undefined;
  /** The suspect files that the data includes with `!file` or `!folder`; absent if there are none. */
  readonly suspects?: readonly SuspectValue[] | undefined;
};

export interface EntityFile {
  readonly documents: readonly PlacedDocument[];
  /** Warnings about the parts of the file that were not read, or that look like mistakes. */
  readonly notes: readonly string[];
  /** Set if the file holds a whole model, so that an entity that is not in the file did not exist in that model. */
  readonly wholeModel?: 'export' | 'snapshot';
}

const readEndings = /\.(?:ya?ml|json|[ct]sv)$/i;

/**
 * Whether a gap in the checkout at this path may hide entities: it is named like an entity file, or it exists and may be an
 * unresolved link.
 */
export const mayHoldEntities = (path: string): boolean => readEndings.test(path) || existsSync(path);

/**
 * Returns the path itself if it is a file. For a folder, returns the files in it and its subfolders, sorted by name.
 * Hidden files and folders are skipped.
 * @param onBrokenLink receives a sentence for each broken link that is not named like a file with entities. It may
 * still have led to a folder.
 * @param onBare receives each subfolder without content, such as a submodule that was not fetched
 * @param isValue whether a config includes this subfolder with `!folder`. Such a subfolder is skipped, and its links are not
 * followed.
 * @throws QuorateError `invalid-config` if any other entry cannot be examined, because it may hide entities
 */
export function filesAt(
  path: string,
  onBrokenLink: (sentence: string) => void,
  onBare: (folder: string) => void,
  isValue: (folder: string) => boolean = () => false,
): readonly string[] {
  const seen = new Set<string>();
  const within = (folder: string): readonly string[] => {
    const real = examined(folder, () => realpathSync(folder));
    // A symbolic link may lead back to a folder above.
    if (seen.has(real) || (folder !== path && isValue(folder))) return [];
    seen.add(real);
    const entries = examined(folder, () => readdirSync(folder));
    if (folder !== path && isUnmarkedEmptyFolder(entries)) onBare(folder);
    const names = entries.filter((name) => !name.startsWith('.'));
    const undecoded = firstNonUtf8Name(folder, names);
    if (undecoded !== undefined) throw refusal(`the name ${join(folder, undecoded)} is not UTF-8`, 'Rename it.');
    return names.sort().flatMap((name) => {
      const inner = join(folder, name);
      const broken = readEndings.test(name) ? undefined : brokenLinkAt(inner);
      if (broken !== undefined) onBrokenLink(broken);
      else if (isFolder(inner)) return within(inner);
      return readEndings.test(name) ? [inner] : [];
    });
  };
  return path !== '-' && isFolder(path) ? within(path) : [path];
}

/** Like {@link filesAt}, but does not follow links to folders, and never throws. */
export function filesWithoutFollowingLinks(path: string): readonly string[] {
  const entries = tryOr(() => readdirSync(path, { withFileTypes: true }), undefined);
  if (entries === undefined) return [path];
  return entries
    .filter(({ name }) => !name.startsWith('.'))
    .flatMap((entry) => {
      if (entry.isDirectory()) return filesWithoutFollowingLinks(join(path, entry.name));
      return readEndings.test(entry.name) ? join(path, entry.name) : [];
    });
}

function isFolder(path: string): boolean {
  const broken = brokenLinkAt(path);
  if (broken !== undefined) throw refusal(broken, 'Correct the link, or remove it.');
  return examined(path, () => statSync(path).isDirectory());
}

function brokenLinkAt(path: string): string | undefined {
  return examined(path, () =>
    statSync(path, { throwIfNoEntry: false }) === undefined && lstatSync(path).isSymbolicLink()
      ? `${path} is a broken symbolic link to ${readlinkSync(path)}`
      : undefined,
  );
}

function examined<Result>(path: string, look: () => Result): Result {
  try {
    return look();
  } catch (error) {
    throw refusal(
      `${path} cannot be read: ${reasonOf(error)}`,
      'Correct the path given with --file, or its permissions; - reads standard input.',
    );
  }
}

type TagOptions = Pick<YamlOptions, 'readFile' | 'tree'>;

/**
 * @param kind the kind of the rows of a table that has no such column
 * @throws QuorateError `invalid-config` | `import-invalid` with the file, the line and the cause
 */
export function readEntityFile(
  text: string,
  where: string,
  kind: string | undefined,
  tags: TagOptions = {},
): EntityFile {
  refusePointer(text, where, 'invalid-config');
  const isYaml =
    /\.(?:ya?ml|json)$/i.test(where) || (!/\.[ct]sv$/i.test(where) && /^ *(?:- )?(?:kind|name):\s/m.test(text));
  const isOnlyComments = !/^[ \t]*[^#\s]/m.test(text);
  return !isYaml && !isOnlyComments && looksLikeTable(text, where)
    ? fromTable(text, where, kind)
    : fromDocuments(text, where, tags);
}

export function fromSnapshot({ entities }: ExportFile, where: string): EntityFile {
  const documents = entities.map((value, at) => placed({ value, lineOf: () => at + 1 }, where));
  return { documents, notes: [], wholeModel: 'snapshot' };
}

/**
 * Keeps only the newest copy of each entity. The saved models of several routers share entities, and a router that was offline
 * has an older copy.
 */
export function withoutOlderCopies(documents: readonly PlacedDocument[]): readonly PlacedDocument[] {
  const newest = new Map<string, PlacedDocument>();
  const keyOf = ({ kind, id }: PlacedDocument): string => `${kind}/${id}`;
  for (const each of documents)
    if ((each.savedChange ?? -1) > (newest.get(keyOf(each))?.savedChange ?? -1)) newest.set(keyOf(each), each);
  return documents.filter((each) => each.savedChange === undefined || (newest.get(keyOf(each)) ?? each) === each);
}

function fromTable(text: string, where: string, given: string | undefined): EntityFile {
  const { wanted, warnings } = readTable(text, where, given);
  return {
    documents: wanted.map(({ kind, id, isIdMade, name, tags, spec, line }) => {
      return { kind, id: isIdMade ? undefined : id, name, tags, spec, placeOf: () => `${where}:${line}` };
    }),
    notes: warnings.map((warning) => `${where}: ${warning}`),
  };
}

function fromDocuments(text: string, where: string, tags: TagOptions): EntityFile {
  const notes: string[] = [];
  let wholeModel: EntityFile['wholeModel'];
  let isSaved = false;
  const updatedAt: number[] = [];
  const documentsOf = (document: YamlDocument): readonly PlacedDocument[] => {
    const { value } = document;
    if (takeExportedBlocks(value)) return [];
    if (isJsonMap(value) && value['format'] === exportFormat) {
      if (value['scope'] !== 'own') wholeModel = 'export';
      isSaved = 'router' in value;
    }
    return entitiesIn(document, where, notes).map((each) => {
      updatedAt.push(Number(Object(each.value).updatedAt));
      return placed(each, where);
    });
  };
  // The header of a streamed export is complete only after its entities.
  const fileOf = (documents: readonly PlacedDocument[]): EntityFile => ({
    documents: isSaved
      ? documents.map((each, at) => ({ ...each, savedChange: updatedAt.at(at - documents.length) }))
      : documents,
    notes,
    wholeModel,
  });
  const streamed: PlacedDocument[] = [];
  // Stream a JSON export, because the YAML parser would need minutes for a large one.
  const isStreamed =
    text.startsWith('{') &&
    streamExport(linesOfText(text), ({ value, line }) => {
      streamed.push(...documentsOf({ value, lineOf: () => line }));
      return true;
    });
  if (isStreamed) return fileOf(streamed);
  try {
    const documents = Array.from(yamlDocuments(text, { hasRoles: true, ...tags }), (document) => {
      for (const { line, message } of document.warnings ?? []) notes.push(`${where}:${line}: ${message}`);
      return documentsOf(document);
    });
    return fileOf(documents.flat());
  } catch (error) {
    throw yamlError(error, text, where);
  }
}

/** The keys that commands print beside `entities` or `entity`. */
const outputKeys: readonly string[] = ['position', 'next', 'routers', 'rollout', 'existed'];

/** A document is an entity, a list of them, an export or its header, or the output of `model list` or `model get`. */
function entitiesIn(document: YamlDocument, where: string, notes: string[]): readonly YamlDocument[] {
  const { value, lineOf, source } = document;
  const inner = (key: string, each: unknown): readonly YamlDocument[] =>
    entitiesIn(
      { value: each, lineOf: (path = []) => lineOf([key, ...path]), source: source?.within(key) },
      where,
      notes,
    );
  if (Array.isArray(value)) return value.flatMap((each, at) => inner(String(at), each));
  if (!isJsonMap(value)) return value === null ? [] : [document];
  const isExport = value['format'] === exportFormat;
  const holder = 'kind' in value && !isExport ? undefined : ['entities', 'entity'].find((each) => each in value);
  if (holder === undefined && !isExport) return [document];
  const isKnown = ([key, each]: readonly [string, unknown]): boolean => {
    if (key === holder || key === '$schema' || key.startsWith('x-') || (isExport && exportKeys.includes(key)))
      return true;
    if (key === 'warnings' && Array.isArray(each) && each.every((text) => typeof text === 'string')) return true;
    // The command line prints `routers` only beside a position. Anywhere else, it is probably a list of entities.
    const isOutput = !isExport && 'position' in value && outputKeys.includes(key) && !Array.isArray(each);
    return isOutput || source?.within(key).isTemplate() === true;
  };
  for (const [key, each] of Object.entries(value).filter((entry) => !isKnown(entry))) {
    const stray = `${where}:${lineOf([key])}: the key ${JSON.stringify(key)} beside \`${holder ?? 'format'}\``;
    if (isMeantForModel(key, each, source?.within(key).hasAnchor() === true))
      throw refusal(
        `${stray} would be ignored`,
        'Move its entities into the list `entities`, or into a document of their own. If it is a note, begin the key with x-.',
      );
    notes.push(`${stray} is ignored`);
  }
  return holder === undefined ? [] : inner(holder, value[holder]);
}

/** Whether a value beside `entities` looks like further entities or their fields, unlike a note or unused templates. */
function isMeantForModel(key: string, value: unknown, hasAnchor: boolean): boolean {
  if (typeof value !== 'object' || value === null) return key === 'kind';
  const parts = Object.values(value).filter(isJsonMap);
  if (Array.isArray(value) && parts.some((each) => 'name' in each && ('kind' in each || !hasAnchor))) return true;
  const isNamedSo = /^(?:entit|router|service|identit|polic|config|tags$|spec$)/i.test(key);
  return !hasAnchor && (isNamedSo || Object.entries(value).some((each) => isMeantForModel(...each, false)));
}

function placed(document: YamlDocument, where: string): PlacedDocument {
  const { lineOf } = document;
  const placeOf = (field = ''): string => {
    const path = /^tags\b/.test(field) ? ['tags', field.slice('tags.'.length)] : ['spec', ...field.split('.')];
    return `${where}:${lineOf(['', 'id', 'name', 'version'].includes(field) || (field === 'routers' && 'routers' in Object(document.value)) ? [field] : path)}`;
  };
  const read = readDocument(document, where);
  const found = document.source?.within('spec').within('data').suspectsIn(read.spec?.['data']) ?? [];
  const suspects = Array.from(found, (each) => ({
    ...each,
    place: `${where}:${lineOf(['spec', 'data', ...each.path])}`,
  }));
  return Object.assign(read, { placeOf }, suspects.length === 0 ? {} : { suspects });
}

function refusal(message: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy });
}
