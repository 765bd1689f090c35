/** Entities with a typed `spec`. The types are derived from the schemas with which the controllers validate. */
import type * as z from 'zod';
import type { Entity } from '../schemas/model.js';
import { findKind, type KnownDefinition } from './index.js';

/** The kinds that this version knows. A newer controller may send others. */
export type KnownKind = KnownDefinition['kind'];

type FieldsOf<Kind extends KnownKind> = NonNullable<Extract<KnownDefinition, { kind: Kind }>['shape']>;

/** An entity of the given kind, or by default the union of all known kinds. Other fields of `spec` are `unknown`. */
export type KnownEntity<Kind extends KnownKind = KnownKind> = {
  [Each in Kind]: Omit<Entity, 'kind' | 'spec'> & {
    kind: Each;
    spec: z.output<z.ZodObject<FieldsOf<Each>>> & Entity['spec'];
  };
}[Kind];

/**
 * Whether the entity is of the given kind or, without `kind`, of any known kind. The spec is not checked, because the
 * controllers have validated it.
 */
export function isKnownEntity<Kind extends KnownKind>(
  entity: Entity | undefined,
  kind: Kind,
): entity is KnownEntity<Kind>;
export function isKnownEntity(entity: Entity | undefined): entity is KnownEntity;
export function isKnownEntity(entity: Entity | undefined, kind?: unknown): boolean {
  if (entity === undefined) return false;
  // `Array.filter` passes an index as the second argument.
  return typeof kind === 'string' ? entity.kind === kind : findKind(entity.kind) !== undefined;
}
