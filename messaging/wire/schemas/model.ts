/** Entities of the model on the wire. The controllers check what a kind's `spec` must contain. */
import * as z from 'zod';
import { historyLinkSchema } from '../history-mark.js';
import { positionSchema } from '../position.js';

export const entityKindSchema = z.string().regex(/^[a-z][a-zA-Z]{0,31}$/, 'is not a kind of entity');

export const entityIdSchema = z
  .string()
  .regex(/^[A-Za-z0-9_.-]{1,128}$/, 'must be 1 to 128 of the characters A-Z a-z 0-9 _ . -');
export const entityNameSchema = z.string().min(1).max(256);

export const entitySchema = z.object({
  kind: entityKindSchema,
  id: entityIdSchema,
  name: entityNameSchema,
  /** Starts at 1, and increases with each change of the entity. Used for compare-and-set. */
  version: z.int().min(1),
  /** Time of creation, in milliseconds since 1970, by the clock of the leader. */
  createdAt: z.number(),
  updatedAt: z.number(),
  tags: z.record(z.string(), z.string()),
  spec: z.record(z.string(), z.unknown()),
});
export type Entity = z.infer<typeof entitySchema>;

/** An entity to create. If it has no id, the leader assigns one. */
export const entityDraftSchema = z.object({
  kind: entityKindSchema,
  id: entityIdSchema.optional(),
  name: entityNameSchema,
  tags: z.record(z.string(), z.string()).default({}),
  spec: z.record(z.string(), z.unknown()).default({}),
});
export type EntityDraft = z.input<typeof entityDraftSchema>;

/** Changes to an entity. `spec` and `tags` are merged by key; null deletes a key. */
export const entityPatchSchema = z.object({
  name: entityNameSchema.optional(),
  tags: z.record(z.string(), z.string().nullable()).optional(),
  spec: z.record(z.string(), z.unknown()).optional(),
});
export type EntityPatch = z.infer<typeof entityPatchSchema>;

export type SpecFieldType = 'text' | 'texts' | 'number' | 'boolean';

/**
 * Types of the fields in a spec, for converting text (YAML, a spreadsheet, a flag) to values. Controllers decide which values are
 * allowed. A field has the same type in every kind. Fields with nested JSON are in {@link documentFields}.
 */
export const specFields: Readonly<Record<string, Readonly<Record<string, SpecFieldType>>>> = {
  router: {
    roleAttributes: 'texts',
    disabled: 'boolean',
    cost: 'number',
    noTraversal: 'boolean',
    configs: 'texts',
    window: 'text',
  },
  service: { roleAttributes: 'texts', encryptionRequired: 'boolean', terminatorStrategy: 'text', configs: 'texts' },
  identity: { type: 'text', roleAttributes: 'texts', externalId: 'text', disabled: 'boolean' },
  policy: { type: 'text', semantic: 'text', identityRoles: 'texts', serviceRoles: 'texts', routerRoles: 'texts' },
  config: { type: 'text' },
  configType: {},
};

/** The field of a kind's spec that holds nested JSON. */
export const documentFields: Readonly<Record<string, string>> = { config: 'data', configType: 'schema' };

/** Name of each kind in events (`entityType`). The names follow OpenZiti. */
export const entityTypeOfKind: Readonly<Record<string, string>> = {
  router: 'routers',
  service: 'services',
  identity: 'identities',
  policy: 'policies',
  config: 'configs',
  configType: 'configTypes',
};

/** A change of the model, as stored in the journal and sent to routers. */
export const modelChangeSchema = z.object({
  position: positionSchema,
  /** Index of the previous change in the same timeline, or 0 if there is none. */
  previousIndex: z.int().min(0),
  type: z.enum(['created', 'updated', 'deleted']),
  /** The entity after the change; for a deletion, its last state. */
  entity: entitySchema,
  /** Time of the change. `at` and `by` appear only in answers to `model.changes`. */
  at: z.number().optional(),
  by: z.string().optional(),
  ...historyLinkSchema.shape,
});
export type ModelChange = z.infer<typeof modelChangeSchema>;
