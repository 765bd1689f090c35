/**
 * The rules for a write that depend on the rest of the model. The state machine applies them to each command, and the
 * command line applies them to a copy of the model before it sends the first write of a file.
 *
 * Every member records a refusal in its journal, so the order of the checks and their messages must not differ between
 * versions that can run in one cluster.
 */

import type { ErrorCode } from '../../wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../wire/kinds/config.js';
import { findKind } from '../../wire/kinds/index.js';
import type { EntityReference, Spec } from '../../wire/kinds/kind.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';
import type { Entity } from '../../wire/schemas/model.js';
import { tagsMax } from './labels.js';

export interface ModelLookup {
  get(kind: string, id: string): Entity | undefined;
  /** Id of the entity with this name; names are unique in their kind. */
  idOfName(kind: string, name: string): string | undefined;
  /** Entities that refer to this one; at most `limit`. */
  referrers(kind: string, id: string, limit: number): readonly EntityReference[];
}

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  /** The field of the entity that is at fault, if the rule concerns only one. */
  readonly field?: string;
}

const referrersNamedMax = 3;

/** The entities that a valid spec refers to by id. These entities must exist. */
export function referencesOf(kind: string, spec: Spec): readonly EntityReference[] {
  return findKind(kind)?.references(spec) ?? [];
}

/** Checks that the id and the name of a new entity are free. */
export function checkUnique(model: ModelLookup, entity: Entity): Refusal | undefined {
  const { kind, id } = entity;
  if (model.get(kind, id) === undefined) return checkNameFree(model, entity);
  return { code: 'already-exists', message: `there is already a ${kind} with the id ${id}` };
}

/** Checks the entities that a new entity refers to. */
export function checkReferences(
  model: ModelLookup,
  entity: Entity,
  references: readonly EntityReference[],
): Refusal | undefined {
  return checkExisting(model, entity, references) ?? checkConfigTypes(model, entity);
}

/** @param version the version that the write expects, or null to accept any version */
export function checkVersion(entity: Entity, version: number | null): Refusal | undefined {
  if (version === null || version === entity.version) return undefined;
  const message = `the ${entity.kind} ${entity.name} has version ${entity.version}, not ${version}`;
  return { code: 'version-mismatch', message, field: 'version' };
}

/** @param references the references of `after` */
export function checkUpdate(
  model: ModelLookup,
  before: Entity,
  after: Entity,
  references: readonly EntityReference[],
): Refusal | undefined {
  return (
    (after.name === before.name ? undefined : checkNameFree(model, after)) ??
    (Object.keys(after.tags).length > tagsMax ? invalid(after, 'tags', `has more than ${tagsMax} tags`) : undefined) ??
    checkExisting(model, after, references) ??
    checkFixedFields(before, after) ??
    checkConfigTypes(model, after)
  );
}

export function checkDeletion(model: ModelLookup, { kind, id, name }: Entity): Refusal | undefined {
  const referrers = model.referrers(kind, id, referrersNamedMax);
  if (referrers.length === 0) return undefined;
  const names = referrers.map((each) => `${each.kind} ${model.get(each.kind, each.id)?.name ?? each.id}`).join(', ');
  const others = referrers.length === referrersNamedMax ? ' and perhaps others' : '';
  return { code: 'still-referenced', message: `the ${kind} ${name} is used by ${names}${others}` };
}

function checkNameFree(model: ModelLookup, { kind, name }: Entity): Refusal | undefined {
  const holder = model.idOfName(kind, name);
  if (holder === undefined) return undefined;
  return { code: 'name-taken', message: `there is already a ${kind} called ${name}, with the id ${holder}` };
}

function checkExisting(
  model: ModelLookup,
  { kind, name }: Entity,
  references: readonly EntityReference[],
): Refusal | undefined {
  const missing = references.find((each) => model.get(each.kind, each.id) === undefined);
  if (missing === undefined) return undefined;
  const message = `the ${kind} ${name} refers to the ${missing.kind} ${missing.id}, which does not exist`;
  return { code: 'reference-missing', message };
}

function checkFixedFields(before: Entity, after: Entity): Refusal | undefined {
  const textOf = (entity: Entity, field: string) => canonicalJson(field === 'name' ? entity.name : entity.spec[field]);
  const field = findKind(after.kind)?.fixed.find((each) => textOf(before, each) !== textOf(after, each));
  if (field === undefined) return undefined;
  return invalid(after, field, `cannot be changed; create another ${after.kind} instead`);
}

/** Checks that a router or service has at most one config of each type. */
function checkConfigTypes(model: ModelLookup, holder: Entity): Refusal | undefined {
  const ids = configIdsOf(holder);
  if (ids.length < 2) return undefined;
  const idByType = new Map<string, string>();
  for (const id of ids) {
    const config = model.get('config', id);
    if (config === undefined) continue;
    const type = typeOfConfig(config);
    const other = idByType.get(type);
    if (other !== undefined) {
      const problem = `${other} and ${id} are both of the type ${type}, and only one of each type is allowed`;
      return invalid(holder, 'configs', problem);
    }
    idByType.set(type, id);
  }
  return undefined;
}

function invalid({ kind }: Entity, field: string, problem: string): Refusal {
  return { code: 'invalid-entity', message: `${kind}: ${field}: ${problem}`, field };
}
