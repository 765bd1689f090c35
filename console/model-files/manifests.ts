/**
 * Reads the files of `quorate apply`: YAML, JSON, tables and exports. The checksum of an export is not verified here.
 */
import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../messaging/errors.js';
import { isJsonMap } from '../../messaging/kinds/document.js';
import { merge } from '../../messaging/model/patch.js';
import { reasonOf } from '../../messaging/util/text-file.js';
import { type EntityDocument, readDocument } from './entity-document.js';
import type { Draft } from './entity-rules.js';
import { exportFormat } from './export-file.js';
import { linesOfText, streamExport } from './export-stream.js';
import { looksLikeTable } from './read-source.js';
import { readTable } from './table.js';
import { type YamlDocument, yamlDocuments, yamlError } from './typed-yaml.js';

/** The desired state of an entity, as a file describes it. */
export interface Manifest extends Draft {
  /** The version on which the file was based. */
  readonly version?: number | undefined;
  /** `FILE:LINE` of the entity, or of a field such as `data.listen`. */
  readonly placeOf: (field?: string) => string;
}

export interface Manifests {
  readonly entities: readonly Manifest[];
  /** Notes about the parts of the file that were not read. */
  readonly notes: readonly string[];
}

const readEndings = /\.(?:ya?ml|json|[ct]sv)$/i;

/**
 * Returns the path itself if it is a file. For a folder, returns the files in it and its subfolders, sorted by name.
 * Hidden files and folders are skipped.
 * @throws QuorateError `invalid-config`
 */
export function filesAt(path: string): readonly string[] {
  const seen = new Set<string>();
  const within = (folder: string): readonly string[] => {
    // A symbolic link may lead back to a folder above.
    if (seen.has(realpathSync(folder))) return [];
    seen.add(realpathSync(folder));
    const names = readdirSync(folder).filter((name) => !name.startsWith('.'));
    return names.sort().flatMap((name) => {
      const inner = join(folder, name);
      if (statSync(inner, { throwIfNoEntry: false })?.isDirectory() === true) return within(inner);
      return readEndings.test(name) ? [inner] : [];
    });
  };
  let files: readonly string[];
  try {
    files = path !== '-' && statSync(path).isDirectory() ? within(path) : [path];
  } catch (error) {
    throw refusal(
      `${path} cannot be read: ${reasonOf(error)}`,
      'Correct the path given with --file; - reads standard input.',
    );
  }
  if (files.length > 0) return files;
  throw refusal(`the folder ${path} has no file that ends in .yaml, .yml, .json, .csv or .tsv`, 'Check the path.');
}

/**
 * @param kind the default kind, for entities that do not specify one
 * @throws QuorateError `invalid-config` | `import-invalid` with the file, the line and the cause
 */
export function readManifests(text: string, where: string, kind: string | undefined): Manifests {
  const isYaml =
    /\.(?:ya?ml|json)$/i.test(where) || (!/\.[ct]sv$/i.test(where) && /^ *(?:- )?(?:kind|name):\s/m.test(text));
  const isTable = text.trim() !== '' && !isYaml && looksLikeTable(text, where);
  const read = isTable ? fromTable(text, where, kind) : { entities: fromDocuments(text, where, kind), notes: [] };
  if (read.entities.length > 0) return read;
  // Reject an empty file, because with --prune the empty output of a failed generator would delete everything.
  throw refusal(`${where} contains no entities`, 'Remove the file, or check the program that wrote it.');
}

function fromTable(text: string, where: string, given: string | undefined): Manifests {
  const { wanted, warnings } = readTable(text, where, given);
  return {
    entities: wanted.map(({ kind, id, isIdMade, name, tags, spec, line }) => {
      return { kind, id: isIdMade ? undefined : id, name, tags, spec, placeOf: () => `${where}:${line}` };
    }),
    notes: warnings.map((warning) => `${where}: ${warning}`),
  };
}

function fromDocuments(text: string, where: string, kind: string | undefined): readonly Manifest[] {
  const manifestsOf = (document: YamlDocument): readonly Manifest[] =>
    entitiesIn(document).map((each) =>
      manifestOf(readDocument(withoutEmptyMaps(each), where), each.lineOf, where, kind),
    );
  const streamed: Manifest[] = [];
  // Stream a JSON export, because the YAML parser would need minutes for a large one.
  const isStreamed =
    text.startsWith('{') &&
    streamExport(linesOfText(text), ({ value, line }) => {
      streamed.push(...manifestsOf({ value, lineOf: () => line }));
      return true;
    });
  try {
    return isStreamed
      ? streamed
      : Array.from(yamlDocuments(text, { hasRoles: true, isTyped: true }), manifestsOf).flat();
  } catch (error) {
    throw yamlError(error, text, where);
  }
}

/** A document is an entity, a list of them, an export or its header, or the output of `model list` or `model get`. */
function entitiesIn(document: YamlDocument): readonly YamlDocument[] {
  const { value, lineOf } = document;
  const inner = (key: string | number, each: unknown): readonly YamlDocument[] =>
    entitiesIn({ value: each, lineOf: (path = []) => lineOf([String(key), ...path]) });
  if (Array.isArray(value)) return value.flatMap((each, at) => inner(at, each));
  if (!isJsonMap(value)) return value === null ? [] : [document];
  const key = 'kind' in value ? undefined : ['entities', 'entity'].find((each) => each in value);
  if (key !== undefined) return inner(key, value[key]);
  return value['format'] === exportFormat ? [] : [document];
}

/** Drops `tags` and `spec` if they are null, which is what YAML yields after the last line below the key is deleted. */
function withoutEmptyMaps({ value, lineOf }: YamlDocument): YamlDocument {
  const isKept = ([key, each]: readonly [string, unknown]): boolean => each !== null || !['tags', 'spec'].includes(key);
  return { value: isJsonMap(value) ? Object.fromEntries(Object.entries(value).filter(isKept)) : value, lineOf };
}

function manifestOf(
  { id, version, tags = {}, spec = {}, ...document }: EntityDocument,
  lineOf: YamlDocument['lineOf'],
  where: string,
  given: string | undefined,
): Manifest {
  const placeOf = (field = ''): string => {
    const path = /^tags\b/.test(field) ? ['tags', field.slice('tags.'.length)] : ['spec', ...field.split('.')];
    return `${where}:${lineOf(['', 'id', 'name', 'version'].includes(field) ? [field] : path)}`;
  };
  const { kind = given, name = id } = document;
  if (kind === undefined) throw refusal(`${placeOf()}: the entity has no kind`, 'Write `kind:`, or give --kind.');
  if (name === undefined) throw refusal(`${placeOf()}: the ${kind} has no name`, 'Write `name:`.');
  return { kind, id, name, version, tags: merge({}, tags), spec: merge({}, spec), placeOf };
}

function refusal(message: string, remedy: string): QuorateError {
  return new QuorateError('invalid-config', message, { remedy });
}
