/**
 * Reads and writes entities as YAML, and computes what an edited text changes. Pure; shared by the command line and the console.
 */

import * as z from 'zod';
import { merge, patchBetween } from '../../messaging/rules/model/patch.js';
import { firstProblem, plainWords } from '../../messaging/util/schema-problem.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import { isJsonMap, type JsonMap } from '../../messaging/wire/kinds/document.js';
import {
  type Entity,
  type EntityPatch,
  entityIdSchema,
  entityKindSchema,
  entityNameSchema,
  specFields,
} from '../../messaging/wire/schemas/model.js';
import { withReferences } from '../contents/stored-form.js';
import { withEditableFiles } from '../contents/views.js';
import { toYaml } from '../formats/yaml/serialize.js';
import { type YamlDocument, yamlDocuments, yamlError } from '../formats/yaml/typed-yaml.js';
import { applySetTag, selectorTag, storedSelector, withoutApplyTags } from './key-tags.js';
import { asNumber, asText, specValues } from './spec-values.js';
import { lookalikesIn, type UnquotedText } from './unquoted.js';

/** One document of a file. Times set by the controllers (createdAt, updatedAt) are accepted and ignored. */
const documentSchema = z.strictObject({
  kind: entityKindSchema.optional(),
  id: z.preprocess(asText, entityIdSchema.optional()).optional(),
  name: z.preprocess(asText, entityNameSchema.optional()).optional(),
  version: z.preprocess(asNumber, z.int().min(1).optional()).optional(),
  tags: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])).optional(),
  spec: z.record(z.string(), z.unknown()).optional(),
  /** For a config: a selector, or `all`. */
  routers: z.string({ error: 'must be one selector as text, such as region=north, or all' }).trim().min(1).optional(),
  createdAt: z.unknown().optional(),
  updatedAt: z.unknown().optional(),
});
export type EntityDocument = Omit<z.infer<typeof documentSchema>, 'tags'> & {
  readonly tags?: Readonly<Record<string, string | null>>;
  /** The line at which the document begins; absent if it comes from flags. */
  readonly line?: number;
  /** The unquoted texts in a config's data that resemble a boolean or a number; absent if there are none. */
  readonly unquoted?: readonly UnquotedText[];
};

/**
 * Reads the text of an editor, in which each document is one entity.
 * @throws QuorateError `invalid-config` with `where` and the problem.
 */
export function parseDocuments(source: string, where: string): readonly EntityDocument[] {
  try {
    return documentsIn(source, where);
  } catch (error) {
    throw yamlError(error, source, where);
  }
}

/** Like `parseDocuments`, for the text of one entity. */
export function parseEdited(source: string, where: string): EntityDocument {
  const [document = {}, second] = parseDocuments(source, where);
  if (second === undefined) return document;
  throw new QuorateError(
    'usage',
    `${where}:${second.line}: a second entity begins here`,
    'Use `quorate apply -f FILE` for several entities.',
  );
}

function documentsIn(source: string, where: string): readonly EntityDocument[] {
  const parsed: EntityDocument[] = [];
  for (const document of yamlDocuments(source, { hasRoles: true })) {
    const { value, lineOf } = document;
    // A document is empty after a last `---`, for example.
    if (value === null) continue;
    if (!isJsonMap(value))
      throw new QuorateError('invalid-config', `${where}:${lineOf()}: this is not one entity in YAML or JSON`, {
        remedy:
          'Write kind, id, name, tags and spec as keys. `quorate apply -f FILE` also reads lists and tables (CSV).',
      });
    const read = readDocument(document, where);
    refuseSelector(read, `${where}:${lineOf(['routers'])}`);
    parsed.push(read);
  }
  if (parsed.length === 0) throw invalid(`${where} is empty`);
  return parsed;
}

/** @throws QuorateError `invalid-config` with `where`, the line and the problem. */
export function readDocument({ value: given, lineOf, source }: YamlDocument, where: string): EntityDocument {
  const value = isJsonMap(given) ? withoutEmptyMaps(given) : given;
  // The validator would drop this key silently.
  for (const part of ['tags', 'spec']) {
    if (!isJsonMap(value) || !isJsonMap(value[part]) || !Object.hasOwn(value[part], '__proto__')) continue;
    const message = `${where}:${lineOf([part, '__proto__'])}: ${part}: __proto__ cannot be used as a key`;
    throw new QuorateError('invalid-config', message, { remedy: 'Choose another key.' });
  }
  const result = documentSchema.safeParse(value, plainWords);
  if (result.success) {
    const unquoted = [...lookalikesIn(result.data.spec?.['data'])].flatMap(({ path, text }) => {
      const whole = ['spec', 'data', ...path];
      return source?.isUnquoted(whole) === true ? { path, text, place: `${where}:${lineOf(whole)}` } : [];
    });
    return Object.assign(typedFields(result.data), { line: lineOf() }, unquoted.length === 0 ? {} : { unquoted });
  }
  const [issue] = result.error.issues;
  const unknownKey = issue?.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [];
  const line = lineOf([...(issue?.path.map(String) ?? []), ...unknownKey]);
  const known = issue?.path[0] === 'kind' ? ` (${Object.keys(specFields).join(', ')})` : '';
  throw invalid(`${where}:${line}: ${firstProblem(result.error, 'the document')}${known}`);
}

/** For commands that write one entity after another, and so cannot expand a selector. @throws QuorateError `invalid-config` */
export function refuseSelector({ routers }: EntityDocument, place: string): void {
  if (routers !== undefined)
    throw new QuorateError(
      'invalid-config',
      `${place}: this command cannot give a config to the routers that \`routers\` selects`,
      'Use `quorate apply -f FOLDER`, with the routers in the same files.',
    );
}

/** Drops `tags` and `spec` if they are null, which is what YAML yields after the last line below the key is deleted. */
function withoutEmptyMaps(value: JsonMap): JsonMap {
  return Object.fromEntries(
    Object.entries(value).filter(([key, each]) => each !== null || !['tags', 'spec'].includes(key)),
  );
}

function typedFields({ tags, spec, ...rest }: z.infer<typeof documentSchema>): EntityDocument {
  return { ...rest, tags: tags && textTags(tags), spec: spec && specValues(spec) };
}

function textTags(tags: Readonly<Record<string, unknown>>): Record<string, string | null> {
  return Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, value === null ? null : String(value)]));
}

function invalid(message: string): QuorateError {
  return new QuorateError('invalid-config', message, {
    remedy:
      'An entity is written as kind, id, name, tags and spec; `quorate model get KIND NAME` prints one in that form.',
  });
}

/**
 * The tags that a file gives to a new entity, and a warning for each one that is dropped.
 * @param set the set that the entity joins anyway
 */
export function tagsOfNew(
  given: EntityDocument['tags'] = {},
  set?: string,
): { readonly tags: Record<string, string>; readonly warnings: readonly string[] } {
  const warnings = Object.entries(given).flatMap(([key, value]) => {
    if (value === null)
      return `the tag ${key} has no value, and is dropped; quote it to keep a text such as "" or "null"`;
    if (key === selectorTag)
      return `the tag ${key} is dropped; only \`quorate apply\` gives a config to the routers that it selects`;
    return key === applySetTag && value !== set
      ? `the tag ${key} is dropped; only --applyset adds an entity to a set`
      : [];
  });
  return { tags: merge({}, withoutApplyTags(given)), warnings };
}

export function entityYaml(entity: Entity): string {
  const { createdAt, updatedAt, ...rest } = withEditableFiles(entity);
  // The timestamps are not quoted, because it is correct for a YAML parser to read them as timestamps.
  return `${toYaml(rest)}createdAt: ${new Date(createdAt).toISOString()}\nupdatedAt: ${new Date(updatedAt).toISOString()}\n`;
}

/**
 * The patch that turns `entity` into `document`. Keys that the document lacks are deleted.
 * @throws QuorateError `invalid-config` if the document belongs to another entity, or changes the selector.
 */
export function patchOf(entity: Entity, document: EntityDocument): EntityPatch {
  if ((document.id ?? entity.id) !== entity.id || (document.kind ?? entity.kind) !== entity.kind) {
    throw new QuorateError('invalid-config', 'kind and id of an entity cannot be changed', {
      remedy: 'Create a new entity, and delete this one.',
    });
  }
  const { name = entity.name, tags = {}, spec = {} } = document;
  const selector = storedSelector(tags);
  if (selector !== undefined && selector !== storedSelector(entity.tags))
    throw new QuorateError(
      'invalid-config',
      `an edit of the tag ${selectorTag} would not change which routers have the config`,
      "Leave the tag as it is. Change `routers` in the config's file, and use `quorate apply -f FOLDER`.",
    );
  const stored = entity.kind === 'config' ? Object(withReferences(spec, entity.spec)) : spec;
  return patchBetween(entity, { name, tags: merge({}, tags), spec: merge({}, stored) });
}
