/** The rules that controllers apply to each entity, so that a whole file can be checked before its first entity is written. */

import { expandData, schemaView } from '../../messaging/contents/expand.js';
import { invalidData, invalidSchema } from '../../messaging/rules/model/config-refusal.js';
import type { SchemaChecker } from '../../messaging/rules/model/json-schema.js';
import { checkLabels, checkPatchedLabels } from '../../messaging/rules/model/labels.js';
import { readsTexts } from '../../messaging/rules/model/schema-reach.js';
import { compiled } from '../../messaging/util/compiled-schema.js';
import { softwareVersion } from '../../messaging/version.js';
import { QuorateError, validate } from '../../messaging/wire/errors.js';
import { isJsonMap } from '../../messaging/wire/kinds/document.js';
import { findKind, kindNamed, type Spec } from '../../messaging/wire/kinds/index.js';
import { type Entity, type EntityPatch, entityDraftSchema } from '../../messaging/wire/schemas/model.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { hasAllFiles, knownBlocks } from '../contents/known.js';

/** An entity to create. If it has no id, the leader assigns one. */
export interface Draft {
  readonly kind: string;
  readonly id?: string | undefined;
  readonly name: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly spec: Spec;
  /** An entity from an export keeps its version. */
  readonly version?: number | undefined;
}

/** Each function throws the error with which a controller would refuse the request. */
export interface EntityRules {
  /** Returns the spec with its defaults. */
  checkNew(draft: Draft): Spec;
  /** Returns the patch of the spec, with each null replaced by the field's default. */
  checkPatch(kind: string, patch: EntityPatch): Spec;
  /** @param stored data that a cluster already holds, whose values are not judged by newer checks */
  checkData(type: Pick<Entity, 'name' | 'spec'>, data: unknown, stored?: unknown): void;
}

/** The JSON Schema validator is slow to load, so it is loaded only by commands that handle a config. */
export async function loadSchemaChecker(): Promise<SchemaChecker> {
  return new (await import('../../messaging/rules/model/json-schema.js')).SchemaChecker();
}

/**
 * Creates the rules for this leader. A leader of another version may know more kinds and fields, which are left to the
 * leader to check.
 * @param kinds the kinds of the entities that will be checked
 */
export async function entityRules(leader: Pick<NodeStatus, 'version'>, kinds: Iterable<string>): Promise<EntityRules> {
  const schemas = [...kinds].some((kind) => kind.startsWith('config')) ? await loadSchemaChecker() : null;
  const parsed = (kind: string, spec: Spec, how: 'parseSpec' | 'parsePatch'): Spec => {
    if (leader.version === softwareVersion) return kindNamed(kind)[how](spec);
    const definition = findKind(kind);
    if (definition === undefined) return spec;
    const known = Object.entries(spec).filter(([field]) => Object.hasOwn(definition.fields, field));
    return Object.assign({}, spec, definition[how](Object.fromEntries(known)));
  };
  return {
    checkNew(draft) {
      const { kind, name, tags, spec } = draft;
      validate(compiled(entityDraftSchema), { kind, name, tags, spec }, 'invalid-entity', kind);
      checkLabels(draft);
      const whole = parsed(kind, spec, 'parseSpec');
      const { schema } = whole;
      const problem = kind === 'configType' && isJsonMap(schema) ? schemas?.checkSchema(schema) : null;
      if (problem != null) throw invalidSchema(problem);
      return whole;
    },
    checkPatch(kind, patch) {
      checkPatchedLabels(kind, patch);
      return parsed(kind, patch.spec ?? {}, 'parsePatch');
    },
    checkData({ name, spec: { schema } }, data, stored) {
      // If this process lacks some of the files, only the leader validates the data.
      if (!isJsonMap(schema) || !hasAllFiles(data)) return;
      const files = expandData(data, knownBlocks, schemaView, (path) => readsTexts(schema, path));
      const problem = schemas?.checkData(schema, files, stored);
      if (problem != null) throw invalidData(name, problem);
    },
  };
}

/** Adds the location in the file to an error, and a note that nothing was changed. */
export function atPlace(place: string, { code, message, remedy, details }: QuorateError): QuorateError {
  return QuorateError.fromWire({ code, message: `${place}: ${message}; nothing was changed`, remedy, details });
}
