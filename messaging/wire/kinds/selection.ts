/**
 * Decides which entities the role lists of a policy select. A role selects an entity by id (`@id`), all entities (`#all`), or by
 * attribute: the entity needs any of the named attributes (`AnyOf`) or all of them (`AllOf`). An empty list selects nothing, so
 * that an unfinished policy grants no access. Controllers and routers share this code, because their results must agree.
 */
import type { Entity } from '../schemas/model.js';

/** Maps each role list of a policy to the kind of entity that it selects. */
export const policySides = { identityRoles: 'identity', serviceRoles: 'service', routerRoles: 'router' } as const;
export type PolicySide = keyof typeof policySides;

export type Semantic = 'AnyOf' | 'AllOf';

export interface Selection {
  readonly all: boolean;
  readonly ids: ReadonlySet<string>;
  readonly attributes: readonly string[];
  readonly semantic: Semantic;
}

const allRole = '#all';

/** Parses one role list of a policy into a selection. */
export function selectionOf(policy: Entity, side: PolicySide): Selection {
  const roles = stringsIn(policy.spec[side]);
  return {
    all: roles.includes(allRole),
    ids: new Set(roles.filter((role) => role.startsWith('@')).map((role) => role.slice(1))),
    attributes: roles.filter((role) => role.startsWith('#') && role !== allRole).map((role) => role.slice(1)),
    semantic: policy.spec['semantic'] === 'AllOf' ? 'AllOf' : 'AnyOf',
  };
}

export function selects(selection: Selection, entity: Entity): boolean {
  if (selection.all || selection.ids.has(entity.id)) return true;
  if (selection.attributes.length === 0) return false;
  const has = new Set(attributesOf(entity));
  return selection.semantic === 'AllOf'
    ? selection.attributes.every((attribute) => has.has(attribute))
    : selection.attributes.some((attribute) => has.has(attribute));
}

export function attributesOf(entity: Entity): readonly string[] {
  return stringsIn(entity.spec['roleAttributes']);
}

function stringsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}
