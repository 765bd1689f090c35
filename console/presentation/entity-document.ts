/**
 * Reads and writes entities as YAML, and computes what an edited text changes. Pure; shared by the command line and the console.
 */
import { parseAllDocuments, stringify } from 'yaml';
import * as z from 'zod';
import { QuorateError } from '../../messaging/errors.js';
import {
  type Entity,
  type EntityPatch,
  entityIdSchema,
  entityKindSchema,
  entityNameSchema,
} from '../../messaging/schemas/model.js';
import { firstProblem, plainWords } from '../../messaging/text/schema-problem.js';
import { asTyped, invisibleCause } from '../typed-yaml.js';
import { asText, specValues } from './spec-values.js';

/** One document of a file. Times set by the controllers (createdAt, updatedAt) are accepted and ignored. */
const documentSchema = z.strictObject({
  kind: entityKindSchema.optional(),
  id: z.preprocess(asText, entityIdSchema.optional()).optional(),
  name: z.preprocess(asText, entityNameSchema.optional()).optional(),
  version: z.int().min(1).optional(),
  tags: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])).optional(),
  spec: z.record(z.string(), z.unknown()).optional(),
  createdAt: z.unknown().optional(),
  updatedAt: z.unknown().optional(),
});
export type EntityDocument = Omit<z.infer<typeof documentSchema>, 'tags'> & {
  readonly tags?: Readonly<Record<string, string | null>>;
};

/** @throws QuorateError `invalid-config` with `where` and the problem. */
export function parseDocuments(source: string, where: string): readonly EntityDocument[] {
  try {
    return documentsIn(source, where);
  } catch (error) {
    throw invisibleCause(source, where) ?? error;
  }
}

function documentsIn(source: string, where: string): readonly EntityDocument[] {
  const documents = parseAllDocuments(source, asTyped);
  const parsed = ('empty' in documents ? [] : documents).flatMap((document, index) => {
    const [problem] = document.errors;
    if (problem !== undefined)
      throw invalid(
        `${where} is not valid YAML: ${problem.message.split('\n')[0]}`,
        /[[,]\s*#/.test(source)
          ? 'Quote values that begin with #, as in ["#public"]. Otherwise YAML reads them as comments.'
          : undefined,
      );
    const content: unknown = document.toJS();
    // Behind a last `---`, for example.
    if (content === null) return [];
    const result = documentSchema.safeParse(content, plainWords);
    if (result.success) return typedFields(result.data);
    const at = documents.length > 1 ? `, document ${index + 1}` : '';
    throw invalid(`${where}${at}: ${firstProblem(result.error, 'the document')}`);
  });
  if (parsed.length === 0) throw invalid(`${where} is empty`);
  return parsed;
}

function typedFields({ tags, spec, ...rest }: z.infer<typeof documentSchema>): EntityDocument {
  return {
    ...rest,
    ...(tags === undefined ? {} : { tags: textTags(tags) }),
    ...(spec === undefined ? {} : { spec: specValues(spec) }),
  };
}

function textTags(tags: Readonly<Record<string, unknown>>): Record<string, string | null> {
  return Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, value === null ? null : String(value)]));
}

function invalid(message: string, remedy?: string): QuorateError {
  return new QuorateError('invalid-config', message, {
    remedy:
      remedy ??
      'An entity is written as kind, id, name, tags and spec; `quorate model get KIND NAME` prints one in that form.',
  });
}

export function entityYaml(entity: Entity): string {
  const { createdAt, updatedAt, ...rest } = entity;
  return stringify({
    ...rest,
    createdAt: new Date(createdAt).toISOString(),
    updatedAt: new Date(updatedAt).toISOString(),
  });
}

/**
 * The patch that turns `entity` into `document`. Keys that the document lacks are deleted.
 * @throws QuorateError `invalid-config` if the document belongs to another entity.
 */
export function patchOf(entity: Entity, document: EntityDocument): EntityPatch {
  if ((document.id ?? entity.id) !== entity.id || (document.kind ?? entity.kind) !== entity.kind) {
    throw new QuorateError('invalid-config', 'kind and id of an entity cannot be changed', {
      remedy: 'Create another one and delete this one.',
    });
  }
  return {
    name: document.name,
    tags: { ...removedKeys(entity.tags, document.tags ?? {}), ...document.tags },
    spec: { ...removedKeys(entity.spec, document.spec ?? {}), ...document.spec },
  };
}

function removedKeys(
  before: Readonly<Record<string, unknown>>,
  after: Readonly<Record<string, unknown>>,
): Record<string, null> {
  return Object.fromEntries(Object.keys(before).flatMap((key) => (key in after ? [] : [[key, null]])));
}

/** One field that a change affects; a missing value is undefined. */
export interface FieldChange {
  readonly field: string;
  readonly before: unknown;
  readonly after: unknown;
}

/** The differences between an entity and its edited document: name, tags and spec fields, by key. */
export function fieldChanges(
  base: Pick<Entity, 'name' | 'tags' | 'spec'> | null,
  document: EntityDocument,
): readonly FieldChange[] {
  const before = { name: base?.name, tags: base?.tags ?? {}, spec: base?.spec ?? {} };
  const named: readonly FieldChange[] = [{ field: 'name', before: before.name, after: document.name ?? before.name }];
  const all = [
    ...named,
    ...keyed('tags', before.tags, document.tags ?? {}),
    ...keyed('spec', before.spec, document.spec ?? {}),
  ];
  return all.filter((each) => JSON.stringify(each.before) !== JSON.stringify(each.after));
}

function keyed(
  part: string,
  before: Readonly<Record<string, unknown>>,
  after: Readonly<Record<string, unknown>>,
): readonly FieldChange[] {
  const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  return keys.map((key) => ({ field: `${part}.${key}`, before: before[key], after: after[key] ?? undefined }));
}
