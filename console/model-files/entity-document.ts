/**
 * Reads and writes entities as YAML, and computes what an edited text changes. Pure; shared by the command line and the console.
 */

import * as z from 'zod';
import { QuorateError } from '../../messaging/errors.js';
import { isJsonMap } from '../../messaging/kinds/document.js';
import { merge, patchBetween } from '../../messaging/model/patch.js';
import {
  type Entity,
  type EntityPatch,
  entityIdSchema,
  entityKindSchema,
  entityNameSchema,
  specFields,
} from '../../messaging/schemas/model.js';
import { firstProblem, plainWords } from '../../messaging/util/schema-problem.js';
import { toYaml } from './serialize.js';
import { asNumber, asText, specValues } from './spec-values.js';
import { type YamlDocument, yamlDocuments, yamlError } from './typed-yaml.js';

/** One document of a file. Times set by the controllers (createdAt, updatedAt) are accepted and ignored. */
const documentSchema = z.strictObject({
  kind: entityKindSchema.optional(),
  id: z.preprocess(asText, entityIdSchema.optional()).optional(),
  name: z.preprocess(asText, entityNameSchema.optional()).optional(),
  version: z.preprocess(asNumber, z.int().min(1).optional()).optional(),
  tags: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])).optional(),
  spec: z.record(z.string(), z.unknown()).optional(),
  createdAt: z.unknown().optional(),
  updatedAt: z.unknown().optional(),
});
export type EntityDocument = Omit<z.infer<typeof documentSchema>, 'tags'> & {
  readonly tags?: Readonly<Record<string, string | null>>;
  /** The line at which the document begins; absent if it comes from flags. */
  readonly line?: number;
};

/** @throws QuorateError `invalid-config` with `where` and the problem. */
export function parseDocuments(source: string, where: string): readonly EntityDocument[] {
  try {
    return documentsIn(source, where);
  } catch (error) {
    throw yamlError(error, source, where);
  }
}

function documentsIn(source: string, where: string): readonly EntityDocument[] {
  const parsed: EntityDocument[] = [];
  for (const { value, lineOf } of yamlDocuments(source, { hasRoles: true, isTyped: true })) {
    // A document is empty after a last `---`, for example.
    if (value === null) continue;
    if (!isJsonMap(value))
      throw new QuorateError('invalid-config', `${where}:${lineOf()}: this is not one entity in YAML or JSON`, {
        remedy:
          'Write kind, id, name, tags and spec as keys. `quorate apply -f FILE` also reads lists and tables (CSV).',
      });
    parsed.push(readDocument({ value, lineOf }, where));
  }
  if (parsed.length === 0) throw invalid(`${where} is empty`);
  return parsed;
}

/** @throws QuorateError `invalid-config` with `where`, the line and the problem. */
export function readDocument({ value, lineOf }: YamlDocument, where: string): EntityDocument {
  const result = documentSchema.safeParse(value, plainWords);
  if (result.success) return Object.assign(typedFields(result.data), { line: lineOf() });
  const [issue] = result.error.issues;
  const unknownKey = issue?.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [];
  const line = lineOf([...(issue?.path.map(String) ?? []), ...unknownKey]);
  const known = issue?.path[0] === 'kind' ? ` (${Object.keys(specFields).join(', ')})` : '';
  throw invalid(`${where}:${line}: ${firstProblem(result.error, 'the document')}${known}`);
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

export function entityYaml(entity: Entity): string {
  const { createdAt, updatedAt, ...rest } = entity;
  // The timestamps are not quoted, because it is correct for a YAML parser to read them as timestamps.
  return `${toYaml(rest)}createdAt: ${new Date(createdAt).toISOString()}\nupdatedAt: ${new Date(updatedAt).toISOString()}\n`;
}

/**
 * The patch that turns `entity` into `document`. Keys that the document lacks are deleted.
 * @throws QuorateError `invalid-config` if the document belongs to another entity.
 */
export function patchOf(entity: Entity, document: EntityDocument): EntityPatch {
  if ((document.id ?? entity.id) !== entity.id || (document.kind ?? entity.kind) !== entity.kind) {
    throw new QuorateError('invalid-config', 'kind and id of an entity cannot be changed', {
      remedy: 'Create a new entity, and delete this one.',
    });
  }
  const { name = entity.name, tags = {}, spec = {} } = document;
  return patchBetween(entity, { name, tags: merge({}, tags), spec: merge({}, spec) });
}
